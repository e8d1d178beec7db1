package io.sluicemq.server;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.SymbolLookup;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a task on a signal. The JDK has no supported signal API, so this uses {@code sun.misc} by reflection: on a JDK
 * without it, only the signal is unavailable.
 */
public final class SignalHandler {

    private static final Logger LOG = LoggerFactory.getLogger(SignalHandler.class);

    private SignalHandler() {}

    /** @param task runs on a new thread for each SIGHUP */
    public static void onHangup(Runnable task) {
        install("HUP", task);
    }

    /** Replaces the JVM's handlers of SIGTERM and SIGINT. Call only after one of them has started the shutdown. */
    static void onTermination(Runnable task) {
        install("TERM", task);
        install("INT", task);
    }

    private static void install(String name, Runnable task) {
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
            Object handled = signal.getConstructor(String.class).newInstance(name);
            Method handle = signal.getMethod("handle", signal, handler);
            // The JVM installs no handler for a signal that its parent ignored, as nohup does.
            if (handler.getField("SIG_IGN").get(null).equals(handle.invoke(null, handled, toTask))) {
                stopIgnoring((int) signal.getMethod("getNumber").invoke(handled));
                handle.invoke(null, handled, toTask);
            }
        } catch (ReflectiveOperationException e) {
            // The platform lacks the signal, or the JVM was started with -Xrs.
            LOG.debug("Cannot install the handler of SIG{}", name, e);
        }
    }

    /** Installs a function without effect, because the default action would end the process if the signal came now. */
    @SuppressWarnings("restricted")
    private static void stopIgnoring(int signalNumber) throws InvocationTargetException {
        try {
            Linker linker = Linker.nativeLinker();
            SymbolLookup libc = linker.defaultLookup();
            linker.downcallHandle(libc.findOrThrow("signal"), FunctionDescriptor.of(ADDRESS, JAVA_INT, ADDRESS))
                    .invoke(signalNumber, libc.findOrThrow("getpid"));
        } catch (Throwable e) {
            throw new InvocationTargetException(e);
        }
    }
}
