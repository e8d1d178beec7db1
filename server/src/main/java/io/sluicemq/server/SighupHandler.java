package io.sluicemq.server;

import java.lang.reflect.Proxy;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a task on SIGHUP. The JDK has no supported signal API, so this uses {@code sun.misc} by reflection: on a JDK
 * without it, only the signal is unavailable.
 */
final class SighupHandler {

    private static final Logger LOG = LoggerFactory.getLogger(SighupHandler.class);

    private SighupHandler() {}

    /** @param task runs on a new thread for each signal */
    static void install(Runnable task) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            Object toTask = Proxy.newProxyInstance(
                    handler.getClassLoader(), new Class<?>[] {handler}, (proxy, method, arguments) -> {
                        if (method.getDeclaringClass() == Object.class) {
                            return method.invoke(task, arguments);
                        }
                        task.run();
                        return null;
                    });
            signal.getMethod("handle", signal, handler)
                    .invoke(null, signal.getConstructor(String.class).newInstance("HUP"), toTask);
        } catch (ReflectiveOperationException e) {
            // The platform has no SIGHUP, or the JVM was started with -Xrs.
            LOG.debug("Cannot install the SIGHUP handler", e);
        }
    }
}
