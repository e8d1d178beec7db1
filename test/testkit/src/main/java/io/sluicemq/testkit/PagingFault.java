package io.sluicemq.testkit;

import io.sluicemq.base.Loop;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Makes the journal refuse the transient messages and the index blocks that a queue pages out, so that they can
 * sustain a memory alarm. Clients achieve that only with a slow disk, or a full one, which raises the disk alarm too.
 * Persistent messages, large bodies, transactions and blocked publishes still go to the journal.
 *
 * <p>It uses reflection, so that the broker needs no setting that turns paging off.
 */
public final class PagingFault {
    private final List<Runnable> repairs = new ArrayList<>();

    private volatile boolean cleared;

    private PagingFault() {}

    /**
     * @param broker a running {@code SluiceMQ}, or a {@code BrokerEngine} on real or manual loops
     * @param queues the names of existing queues; none for all existing queues
     */
    public static PagingFault inject(Object broker, String... queues) {
        Object engine = broker.getClass().getSimpleName().equals("InternalBroker")
                ? get(get(get(broker, "runtime"), "serving"), "engine")
                : broker;
        PagingFault fault = new PagingFault();
        for (Object context : (Object[]) get(engine, "contexts")) {
            Loop loop = (Loop) get(context, "loop");
            runOn(loop, () -> {
                for (Object queue : (Collection<?>) get(get(context, "queues"), "existing")) {
                    Object state = get(queue, "parts");
                    if (queues.length == 0 || List.of(queues).contains((String) get(state, "name"))) {
                        Object journal = get(state, "journal");
                        setJournal(state, fault.refusing(field(state, "journal").getType(), journal));
                        fault.repairs.add(() -> runOn(loop, () -> setJournal(state, journal)));
                    }
                }
            });
        }
        if (fault.repairs.size() < Math.max(1, queues.length)) {
            throw new AssertionError("a queue does not exist: " + List.of(queues));
        }
        return fault;
    }

    /** Lets the queues page out again, beginning with their excess. */
    public void clear() {
        cleared = true;
        repairs.forEach(Runnable::run);
    }

    private Object refusing(Class<?> type, Object journal) {
        return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (_, method, arguments) -> {
            try {
                if (method.getName().equals("indexBlocks")) {
                    return refusing(method.getReturnType(), method.invoke(journal));
                }
                if (method.getName().equals("write") && !cleared) {
                    return null;
                }
                return method.getName().startsWith("writeTransient")
                        ? type.getField("TOO_LARGE").get(null)
                        : method.invoke(journal, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
    }

    private static void setJournal(Object state, Object journal) {
        try {
            field(state, "journal").set(state, journal);
            Object pager = get(state, "pager");
            pager.getClass().getMethod("trim").invoke(pager);
            pager.getClass().getMethod("trimUnacked").invoke(pager);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    static void runOn(Loop loop, Runnable task) {
        if (loop instanceof ManualLoop manual) {
            manual.run(task);
        } else {
            CompletableFuture.runAsync(task, loop::execute).join();
        }
    }

    static Object get(Object owner, String name) {
        try {
            return field(owner, name).get(owner);
        } catch (IllegalAccessException e) {
            throw new IllegalStateException(e);
        }
    }

    static Field field(Object owner, String name) {
        for (Class<?> type = owner.getClass(); type != null; type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (field.getName().equals(name)) {
                    field.setAccessible(true);
                    return field;
                }
            }
        }
        throw new AssertionError(owner.getClass() + " has no field " + name);
    }
}
