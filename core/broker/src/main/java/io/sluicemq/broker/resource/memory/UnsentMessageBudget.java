package io.sluicemq.broker.resource.memory;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory of large deliveries that have not reached their sockets, which paging cannot free. Owned by the
 * first loop; its public methods may be called on any loop.
 *
 * <p>A journal read of large messages waits until it fits into its size class, or the class is empty. There are two
 * classes, so that one huge message does not delay moderate ones. While a read or a publisher waits, connections that
 * hold memory of that class and do not read are closed, so the wait always ends.
 *
 * <p>Readers that are merely slow stay connected, so the queues of other applications must not wait for them. Applications
 * take turns, and one that holds nothing may exceed the moderate class by a quarter.
 */
@LoopOwned
public final class UnsentMessageBudget {

    private static final long CHECK_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** The number of checks for which a huge read waits for page-outs. */
    private static final int MAX_PAGE_OUT_CHECKS = 5;

    /** The connection for which content is held. */
    public interface Receiver {

        /**
         * Closes the connection if it has stalled. May be called on any loop.
         *
         * @param continued whether it has held the same content, with others waiting, since the previous call
         */
        void checkProgress(boolean continued);
    }

    /** A read that waits for its memory. */
    public final class PendingRead {
        private final Holder application;
        private final long bytes;
        private final Runnable start;

        private PendingRead(Holder holder, long bytes, Runnable start) {
            this.application = holder.enclosing(Holder.Kind.APPLICATION);
            this.bytes = bytes;
            this.start = start;
        }

        /** Starts the read out of turn, for a caller that will complete it without reading. Call on any loop. */
        public void abandon() {
            home.execute(() -> {
                SizeClass size = sizeClass(bytes);
                if (size.waiting.get(application) instanceof Set<PendingRead> reads && reads.remove(this)) {
                    if (reads.isEmpty()) {
                        size.waiting.remove(application);
                    }
                    start(size);
                }
            });
        }

        private void start(SizeClass size) {
            size.addUses(application, 1);
            counters.decrement(Counter.WAITING_READS);
            size.usedBytes += bytes;
            start.run();
        }
    }

    private static final class SizeClass {
        final long maxBytes;
        final SequencedMap<Holder, SequencedSet<PendingRead>> waiting = new LinkedHashMap<>();
        /** The number of reads and holds of each application's queues. */
        final Map<Holder, Integer> uses = new HashMap<>();
        long usedBytes;
        int checksWithoutRead;

        SizeClass(long maxBytes) {
            this.maxBytes = maxBytes;
        }

        void addUses(Holder holder, int delta) {
            uses.merge(holder.enclosing(Holder.Kind.APPLICATION), delta, (a, b) -> a + b == 0 ? null : a + b);
        }
    }

    /** One array, which any number of connections may hold. */
    private static final class HeldContent {
        final long bytes;
        int holds;
        /** Holds for which a queue counts the message; without any, it is charged to message memory here. */
        int retainedHolds;

        HeldContent(long bytes) {
            this.bytes = bytes;
        }

        long chargedBytes() {
            return holds > 0 && retainedHolds == 0 ? bytes : 0;
        }
    }

    private final LoopMemoryTracker memory;
    private final LoopCounters counters;
    private final Loop home;
    private final SizeClass moderate;
    private final SizeClass huge;
    private final Map<byte[], HeldContent> contents = new IdentityHashMap<>();
    private final Set<Hold> holds = new LinkedHashSet<>();
    private final OneShotTimer timer;

    UnsentMessageBudget(LoopMemoryTracker memory, LoopCounters counters) {
        this.memory = memory;
        this.counters = counters;
        this.home = memory.loop();
        this.timer = new OneShotTimer(home);
        this.moderate = new SizeClass(memory.budget().limits().unsentModerateBytes());
        this.huge = new SizeClass(memory.budget().limits().unsentHugeBytes());
    }

    private SizeClass sizeClass(long bytes) {
        return bytes > MemoryBudget.LARGE_BYTES ? huge : moderate;
    }

    /**
     * Accounts for unsent content. Neither this call nor the release re-enters the caller.
     *
     * @param receiver null if the hold ends without a client's help
     * @param retained whether a queue counts the message in message memory meanwhile
     */
    public OutputHold hold(Holder holder, @Nullable Receiver receiver, byte[] content, long bytes, boolean retained) {
        return bytes < OutputHold.MIN_BYTES
                ? OutputHold.NONE
                : add(holder, new Hold(receiver, content, bytes, retained));
    }

    /** Like {@link #hold}, for content of any size that no queue counts and no consumer's window limits. */
    public OutputHold holdWithoutWindow(Holder holder, Receiver receiver, byte[] content, long bytes) {
        return add(holder, new Hold(receiver, content, bytes, false));
    }

    private OutputHold add(Holder holder, Hold hold) {
        home.execute(() -> hold.count(holder, 1));
        return () -> home.execute(() -> hold.count(holder, -1));
    }

    private final class Hold {
        final @Nullable Receiver receiver;
        final byte[] array;
        final long bytes;
        final boolean retained;
        boolean sampled;

        Hold(@Nullable Receiver receiver, byte[] array, long bytes, boolean retained) {
            this.receiver = receiver;
            this.array = array;
            this.bytes = bytes;
            this.retained = retained;
        }

        void count(Holder holder, int delta) {
            sizeClass(bytes).addUses(holder, delta);
            HeldContent content = contents.computeIfAbsent(array, key -> new HeldContent(bytes));
            long before = content.chargedBytes();
            if (content.holds == 0 || content.holds + delta == 0) {
                sizeClass(content.bytes).usedBytes += delta * content.bytes;
                counters.add(Counter.UNSENT_BYTES, delta * content.bytes);
            }
            content.holds += delta;
            content.retainedHolds += retained ? delta : 0;
            if (content.holds == 0) {
                contents.remove(array);
            }
            if (delta < 0) {
                holds.remove(this);
            } else if (receiver != null) {
                holds.add(this);
            }
            long after = content.chargedBytes();
            memory.adjust(after - before, MemoryBudget.largePart(after) - MemoryBudget.largePart(before));
            startReads();
        }
    }

    /** Runs {@code start} on {@code here} when the read is admitted. {@link #onReadCompleted} must follow. */
    public PendingRead admitRead(Loop here, Holder holder, long bytes, Runnable start) {
        PendingRead read = new PendingRead(holder, bytes, () -> here.execute(start));
        home.execute(() -> {
            sizeClass(bytes).waiting.computeIfAbsent(read.application, _ -> new LinkedHashSet<>(2)).add(read);
            counters.increment(Counter.WAITING_READS);
            startReads();
        });
        return read;
    }

    /** Call after dispatching the messages that were read, so that their holds are counted first. */
    public void onReadCompleted(Holder queue, long bytes) {
        home.execute(() -> {
            sizeClass(bytes).usedBytes -= bytes;
            sizeClass(bytes).addUses(queue, -1);
            startReads();
        });
    }

    /** Admits the reads that fit, and starts the stall timeout if anyone waits. */
    void startReads() {
        startReads(moderate);
        if (!memory.budget().isExceededByLargeMessages()) {
            startReads(huge);
        }
        if (!timer.isPending() && (isContended(moderate) || isContended(huge))) {
            timer.start(CHECK_INTERVAL_NANOS, this::onTimeout);
        }
    }

    private void startReads(SizeClass size) {
        while (nextReader(size) instanceof Holder application) {
            SequencedSet<PendingRead> reads = requireNonNull(size.waiting.remove(application));
            PendingRead next = reads.removeFirst();
            if (!reads.isEmpty()) {
                size.waiting.put(application, reads);
            }
            size.checksWithoutRead = 0;
            next.start(size);
        }
    }

    private @Nullable Holder nextReader(SizeClass size) {
        boolean first = true;
        for (Map.Entry<Holder, SequencedSet<PendingRead>> each : size.waiting.entrySet()) {
            long excess = size.usedBytes + each.getValue().getFirst().bytes - size.maxBytes;
            if (first && (size.usedBytes == 0 || excess <= 0)) {
                return each.getKey();
            } else if (!size.uses.containsKey(each.getKey())) {
                return size == moderate && excess <= size.maxBytes / 4 ? each.getKey() : null;
            }
            first = false;
        }
        return null;
    }

    private boolean isContended(SizeClass size) {
        return !size.waiting.isEmpty() || size.usedBytes > size.maxBytes && memory.budget().delaysPublishers();
    }

    private void onTimeout() {
        checkReceivers();
        if (!huge.waiting.isEmpty() && ++huge.checksWithoutRead >= MAX_PAGE_OUT_CHECKS) {
            startReads(huge); // on a full disk, only consumption frees memory
        }
        startReads();
    }

    private void checkReceivers() {
        Map<Receiver, Boolean> continued = new LinkedHashMap<>();
        for (Hold hold : holds) {
            boolean contended = isContended(sizeClass(requireNonNull(contents.get(hold.array)).bytes));
            if (contended) {
                continued.merge(hold.receiver, hold.sampled, Boolean::logicalOr);
            }
            hold.sampled = contended;
        }
        continued.forEach(Receiver::checkProgress);
    }
}
