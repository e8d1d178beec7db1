package io.sluicemq.server;

import io.sluicemq.api.admin.ClusterUnavailableException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;

/**
 * Implements an admin interface by calling whichever engine a cluster node is running. Calls and their futures fail
 * with {@link ClusterUnavailableException} if there is no engine, or as soon as the node loses leadership.
 */
final class EngineProxy {

    private EngineProxy() {}

    static <T> T of(Class<T> type, BrokerRuntime runtime, Function<EngineRuntime, T> target) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type},
                        (_, method, arguments) -> invoke(runtime.requireServing(), target, method, arguments)));
    }

    private static Object invoke(EngineRuntime engine, Function<EngineRuntime, ?> target, Method method,
            Object[] arguments) throws Throwable {
        try {
            Object result = method.invoke(target.apply(engine), arguments);
            return result instanceof CompletableFuture<?> future ? engine.guard(future) : result;
        } catch (InvocationTargetException e) {
            throw e.getCause() instanceof RejectedExecutionException
                    ? new ClusterUnavailableException("this node lost leadership", e.getCause())
                    : e.getCause();
        }
    }
}
