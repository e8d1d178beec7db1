package io.sluicemq.server;

import io.sluicemq.api.admin.ClusterUnavailableException;
import java.lang.reflect.InvocationHandler;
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
final class EngineProxy implements InvocationHandler {

    private final BrokerRuntime runtime;
    private final Function<EngineRuntime, ?> target;

    private EngineProxy(BrokerRuntime runtime, Function<EngineRuntime, ?> target) {
        this.runtime = runtime;
        this.target = target;
    }

    static <T> T of(Class<T> type, BrokerRuntime runtime, Function<EngineRuntime, T> target) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, new EngineProxy(runtime, target)));
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        EngineRuntime engine = runtime.requireServing();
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
