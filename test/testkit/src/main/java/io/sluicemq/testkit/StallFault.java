package io.sluicemq.testkit;

import static io.sluicemq.testkit.PagingFault.field;
import static io.sluicemq.testkit.PagingFault.get;

import io.sluicemq.base.Loop;
import java.lang.reflect.Field;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;

/** Stalls threads of a running {@code SluiceMQ} until it is closed, as a hung disk or an overloaded CPU would. */
public final class StallFault implements AutoCloseable {

    private final CountDownLatch ended = new CountDownLatch(1);
    private final Object[] contexts;

    public StallFault(Object broker) {
        contexts = (Object[]) get(get(get(get(broker, "runtime"), "serving"), "engine"), "contexts");
    }

    /** Stops the journal's writer and readers before their next step. */
    public void stallDisk() throws IllegalAccessException {
        Object journal = get(get(get(contexts[0], "storage"), "journal"), "journal");
        stall(get(journal, "writerWorker"));
        for (Object reader : (List<?>) get(journal, "readerWorkers")) {
            stall(reader);
        }
    }

    private void stall(Object worker) throws IllegalAccessException {
        Field field = field(worker, "step");
        Object step = field.get(worker);
        Class<?> type = field.getType();
        field.set(worker,
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (_, method, arguments) -> {
                    ended.await();
                    return method.invoke(step, arguments);
                }));
    }

    /** Makes each iteration of an event loop take this much longer. */
    public void slowDownLoop(int index, Duration delay) {
        Loop loop = (Loop) get(contexts[index], "loop");
        loop.execute(() -> delay(loop, delay));
    }

    private void delay(Loop loop, Duration delay) {
        if (ended.getCount() > 0) {
            LockSupport.parkNanos(delay.toNanos());
            loop.schedule(Duration.ofMillis(1).toNanos(), () -> delay(loop, delay));
        }
    }

    @Override
    public void close() {
        ended.countDown();
    }
}
