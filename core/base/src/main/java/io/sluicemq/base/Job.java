package io.sluicemq.base;

import java.util.Iterator;
import java.util.function.Consumer;

/**
 * Work that grows with the number of messages, queues, bindings, policies or connections. It is submitted to the
 * {@link Jobs} of its holder. Any other work of the loop can run between two steps.
 */
@FunctionalInterface
public interface Job {

    /**
     * Performs one small step, such as the removal of one message, or continues while {@link Jobs#hasTime} allows it. A step
     * never waits: a job that needs an event ends, and the event submits it again. A job that throws has ended.
     *
     * @return whether more work remains
     */
    boolean step();

    /** Returns a job that visits one item in each step, and then runs {@code done}. The items must not change meanwhile. */
    static <T> Job forEach(Iterable<? extends T> items, Consumer<T> action, Runnable done) {
        Iterator<? extends T> remaining = items.iterator();
        return () -> {
            if (remaining.hasNext()) {
                action.accept(remaining.next());
            }
            if (remaining.hasNext()) {
                return true;
            }
            done.run();
            return false;
        };
    }
}
