package io.sluicemq.harness;

import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Enumeration;
import java.util.LinkedHashSet;
import java.util.Set;

/** Presents a {@code javax.jms} connection from any class loader as a {@code jakarta.jms} connection. */
public final class JavaxJmsAdapter implements InvocationHandler {

    /** One of the two JMS APIs. */
    private record Api(String packageName, ClassLoader loader) {

        boolean owns(Class<?> type) {
            return type.getPackageName().equals(packageName);
        }

        Class<?> counterpart(Class<?> type) throws ClassNotFoundException {
            return Class.forName(packageName + "." + type.getSimpleName(), false, loader);
        }
    }

    private final Object target;
    private final Api targetApi;
    private final Api callerApi;

    private JavaxJmsAdapter(Object target, Api targetApi, Api callerApi) {
        this.target = target;
        this.targetApi = targetApi;
        this.callerApi = callerApi;
    }

    public static Connection adapt(Object connection) throws ReflectiveOperationException {
        Api javax = new Api("javax.jms", connection.getClass().getClassLoader());
        return (Connection) convert(connection, javax, new Api("jakarta.jms", Connection.class.getClassLoader()));
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        Class<?>[] types = method.getParameterTypes();
        Object[] converted = new Object[types.length];
        for (int i = 0; i < types.length; i++) {
            types[i] = targetType(types[i]);
            converted[i] = convert(arguments[i], callerApi, targetApi);
        }
        Method counterpart = targetType(method.getDeclaringClass()).getMethod(method.getName(), types);
        try {
            return convert(counterpart.invoke(target, converted), targetApi, callerApi);
        } catch (InvocationTargetException e) {
            throw (Throwable) convert(e.getCause(), targetApi, callerApi);
        }
    }

    private Class<?> targetType(Class<?> type) throws ClassNotFoundException {
        return callerApi.owns(type) ? targetApi.counterpart(type) : type;
    }

    private static Object convert(Object value, Api from, Api to) throws ReflectiveOperationException {
        if (value == null) {
            return null;
        }
        if (value instanceof Proxy && Proxy.getInvocationHandler(value) instanceof JavaxJmsAdapter adapter) {
            return adapter.target;
        }
        Set<Class<?>> types = new LinkedHashSet<>();
        collectCounterparts(value.getClass(), from, to, types);
        if (types.isEmpty()) {
            return value;
        }
        if (value instanceof Exception error) {
            return convertException(error, types.iterator().next(), from.counterpart(JMSException.class));
        }
        return Proxy.newProxyInstance(
                to.loader(), types.toArray(Class<?>[]::new), new JavaxJmsAdapter(value, from, to));
    }

    /** Collects the counterparts of a type's JMS supertypes, most specific first. */
    private static void collectCounterparts(Class<?> type, Api from, Api to, Set<Class<?>> found)
            throws ClassNotFoundException {
        for (Class<?> each = type; each != null; each = each.getSuperclass()) {
            if (from.owns(each)) {
                found.add(to.counterpart(each));
            } else if (each == Enumeration.class) {
                found.add(each); // a browser enumerates messages
            }
            for (Class<?> implemented : each.getInterfaces()) {
                collectCounterparts(implemented, from, to, found);
            }
        }
    }

    private static Exception convertException(Exception error, Class<?> type, Class<?> javaxException)
            throws ReflectiveOperationException {
        if (!javaxException.isInstance(error)) {
            return error;
        }
        JMSException converted = (JMSException) type.getConstructor(String.class, String.class)
                .newInstance(error.getMessage(), javaxException.getMethod("getErrorCode").invoke(error));
        converted.setLinkedException((Exception) javaxException.getMethod("getLinkedException").invoke(error));
        converted.initCause(error);
        return converted;
    }
}
