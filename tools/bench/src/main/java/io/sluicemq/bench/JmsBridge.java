package io.sluicemq.bench;

import jakarta.jms.BytesMessage;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Presents the objects of a JMS client in another class loader through this loader's {@code jakarta.jms} interfaces,
 * and listeners in the opposite direction. The client may use {@code javax.jms}. Every message is a bytes message.
 */
final class JmsBridge {
    private final Class<?> foreignApi;
    private final Map<Method, Method> methods = new ConcurrentHashMap<>();

    /** Creates a bridge to the JMS API that contains the given interface. */
    JmsBridge(Class<?> foreignApi) {
        this.foreignApi = foreignApi;
    }

    /** Returns the original of a bridged object, and any other object itself. */
    static Object unwrap(Object value) {
        return value instanceof Proxy && Proxy.getInvocationHandler(value) instanceof Forwarder forwarder
                ? forwarder.target
                : value;
    }

    /** Calls a method of the client, reporting any failure as this loader's {@link JMSException}. */
    static Object call(Method method, Object target, Object... arguments) throws JMSException {
        try {
            return method.invoke(target, arguments);
        } catch (ReflectiveOperationException e) {
            throw toJmsException(e instanceof InvocationTargetException ? Objects.requireNonNull(e.getCause()) : e);
        }
    }

    private static JMSException toJmsException(Throwable cause) {
        JMSException error = new JMSException(cause.getMessage());
        error.initCause(cause);
        return error;
    }

    /** Converts a value from the other side to {@code type}. */
    Object convert(Object value, Class<?> type) {
        if (value == null || !isJms(type)) {
            return value;
        }
        if (value instanceof Throwable error) {
            return toJmsException(error);
        }
        if (type.isInstance(unwrap(value))) {
            return unwrap(value);
        }
        Class<?>[] interfaces = {type == Message.class ? BytesMessage.class : type};
        return Proxy.newProxyInstance(type.getClassLoader(), interfaces, new Forwarder(value));
    }

    private static boolean isJms(Class<?> type) {
        return type.getPackageName().endsWith(".jms");
    }

    private Class<?> counterpart(Class<?> type) throws ClassNotFoundException {
        Class<?> api = Message.class.getPackage().equals(type.getPackage()) ? foreignApi : Message.class;
        return isJms(type) ? api.getClassLoader().loadClass(api.getPackageName() + "." + type.getSimpleName()) : type;
    }

    private Method counterpart(Method method) {
        try {
            Class<?>[] parameters = method.getParameterTypes();
            for (int i = 0; i < parameters.length; i++) {
                parameters[i] = counterpart(parameters[i]);
            }
            return counterpart(method.getDeclaringClass()).getMethod(method.getName(), parameters);
        } catch (ReflectiveOperationException e) {
            throw new UnsupportedOperationException("the client library does not support " + method, e);
        }
    }

    private final class Forwarder implements InvocationHandler {
        private final Object target;

        Forwarder(Object target) {
            this.target = target;
        }

        @Override
        public Object invoke(Object proxy, Method method, Object[] arguments) throws JMSException {
            Method other = methods.computeIfAbsent(method, JmsBridge.this::counterpart);
            Class<?>[] parameters = other.getParameterTypes();
            for (int i = 0; i < parameters.length; i++) {
                arguments[i] = convert(arguments[i], parameters[i]);
            }
            return convert(call(other, target, arguments), method.getReturnType());
        }
    }
}
