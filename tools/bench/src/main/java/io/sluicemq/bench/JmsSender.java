package io.sluicemq.bench;

import jakarta.jms.BytesMessage;
import jakarta.jms.CompletionListener;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Sends over one JMS session, using each client's own mechanism for asynchronous confirms. */
final class JmsSender implements LoadGeneratorClient.Sender {
    private final Session session;
    private final MessageProducer[] producers;
    private final @Nullable ConfirmWindow confirms;
    private final int window;
    /** Qpid JMS 0-x has no send callback, so one {@code execution.sync} confirms each window. Otherwise null. */
    private final @Nullable Method sync;
    /** ActiveMQ's send with an {@code AsyncCallback}; otherwise null. */
    private final @Nullable Method sendWithCallback;

    private long sent;

    JmsSender(
            BenchmarkProtocol protocol, Session session, MessageProducer[] producers, @Nullable ConfirmWindow confirms,
            int window)
            throws JMSException {
        this.session = session;
        this.producers = producers;
        this.confirms = confirms;
        this.window = window;
        this.sync = protocol == BenchmarkProtocol.AMQP010 ? method(session, "sync") : null;
        this.sendWithCallback = protocol == BenchmarkProtocol.OPENWIRE
                ? method(producers[0], "send", "Message", "AsyncCallback")
                : null;
    }

    private static Method method(Object bridged, String name, String... parameterTypes) throws JMSException {
        return Arrays.stream(JmsBridge.unwrap(bridged).getClass().getMethods())
                .filter(each -> each.getName().equals(name))
                .filter(each -> Arrays.equals(
                        parameterTypes, Arrays.stream(each.getParameterTypes()).map(Class::getSimpleName).toArray()))
                .findFirst()
                .orElseThrow(() -> new JMSException("unsupported client version: no suitable method " + name));
    }

    @Override
    public void send(int target, byte[] body) throws IOException {
        try {
            BytesMessage message = session.createBytesMessage();
            message.writeBytes(body);
            sent++;
            if (confirms == null || sync != null) {
                producers[target].send(message);
            } else if (sendWithCallback == null) {
                producers[target].send(message, new ConfirmHandler(confirms, sent));
            } else {
                Class<?> type = sendWithCallback.getParameterTypes()[1];
                JmsBridge.call(sendWithCallback, JmsBridge.unwrap(producers[target]), JmsBridge.unwrap(message),
                        Proxy.newProxyInstance(
                                type.getClassLoader(), new Class<?>[] {type}, new ConfirmHandler(confirms, sent)));
            }
        } catch (JMSException e) {
            throw new IOException(e);
        }
        if (confirms != null && sent % window == 0) {
            flush();
        }
    }

    @Override
    public void flush() throws IOException {
        if (sync != null && confirms != null) {
            try {
                JmsBridge.call(sync, JmsBridge.unwrap(session));
            } catch (JMSException e) {
                throw new IOException(e);
            }
            confirms.ack(sent, true, System.nanoTime());
        }
    }

    /** A client may call back on several threads, but the window allows only one at a time. */
    private record ConfirmHandler(ConfirmWindow confirms, long tag) implements CompletionListener, InvocationHandler {
        @Override
        public void onCompletion(@Nullable Message message) {
            synchronized (confirms) {
                confirms.ack(tag, false, System.nanoTime());
            }
        }

        @Override
        public void onException(@Nullable Message message, Exception error) {
            synchronized (confirms) {
                confirms.nack(tag, false, System.nanoTime());
            }
        }

        @Override
        public @Nullable Object invoke(Object proxy, Method method, Object[] arguments)
                throws ReflectiveOperationException {
            switch (method.getName()) {
                case "onSuccess" -> onCompletion(null);
                case "onException" -> onException(null, (Exception) arguments[0]);
                default -> {
                    return method.invoke(this, arguments);
                }
            }
            return null;
        }
    }
}
