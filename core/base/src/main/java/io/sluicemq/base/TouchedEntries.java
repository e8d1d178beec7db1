package io.sluicemq.base;

import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets a simulated loop observe how many entries the data structures touch. It derives its {@link Loop#workNanos} from them,
 * and fails an iteration that touches too many, which reveals work that should be a {@link Job}. In production, a call only
 * tests a flag.
 */
public final class TouchedEntries {
    /** Examining or copying so many bytes takes about as long as touching an entry. */
    public static final int BYTES_PER_ENTRY = 512;

    /** An operation on a queue or connection as a whole, such as describing it, counts as so many entries. */
    public static final int PER_OBJECT = 8;

    private static final ThreadLocal<@Nullable IntConsumer> OBSERVER = new ThreadLocal<>();

    /** Needs no synchronization, because it matters only to a thread that has set it itself. */
    private static boolean observed;

    private TouchedEntries() {}

    /** Reports that a data structure has added, removed or visited {@code count} entries. */
    public static void add(int count) {
        if (observed && OBSERVER.get() instanceof IntConsumer observer) {
            observer.accept(count);
        }
    }

    /** Reports work whose duration depends on a number of bytes. */
    public static void addBytes(long bytes) {
        add((int) (bytes / BYTES_PER_ENTRY));
    }

    /** Sets or removes the observer of the calling thread, and returns the previous one. */
    public static @Nullable IntConsumer observe(@Nullable IntConsumer observer) {
        observed = true;
        IntConsumer previous = OBSERVER.get();
        OBSERVER.set(observer);
        return previous;
    }
}
