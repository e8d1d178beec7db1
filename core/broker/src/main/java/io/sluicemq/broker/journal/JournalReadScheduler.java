package io.sluicemq.broker.journal;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.store.JournalClient;
import io.sluicemq.store.JournalOptions;
import io.sluicemq.store.JournalReadCallback;
import io.sluicemq.store.OmittedRange;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Starts all journal reads of one loop. Virtual hosts take turns, and so do the readers of each, such as its queues.
 * A virtual host has at most two full batches in flight, so a read waits no longer for another host, however many
 * readers that has. Reads near the journal's tail have a lane of their own, and do not wait for cold reads.
 *
 * <p>A read reserves message memory before it starts. It waits only for other reads and never for a client, because
 * consumers need reads in order to free memory. Reads may complete in any order.
 */
@LoopOwned
public final class JournalReadScheduler {

    /** Starts a read when its turn has come, so that it can use the current positions of its records. */
    @FunctionalInterface
    public interface Starter {
        /** Calls {@link Turn#read} once, or not at all if nothing is left to read. */
        void start(Turn turn);
    }

    private static final class Host {
        private final String name;
        private final SequencedMap<Object, ArrayDeque<Turn>> waiting = new LinkedHashMap<>();
        private long costInFlight;

        Host(String name) {
            this.name = name;
        }
    }

    private final JournalClient client;
    private final JournalOptions options;
    private final LoopMemoryTracker memory;
    private final Lane tail = new Lane();
    private final Lane cold = new Lane();
    private boolean starting;

    public JournalReadScheduler(BrokerJournal journal, LoopMemoryTracker memory) {
        this.client = journal.client();
        this.options = client.options();
        this.memory = memory;
    }

    /**
     * Reads records asynchronously. The callback runs on this loop, in a later task.
     *
     * @param reader identifies whose turn it is within the virtual host; compared with {@code equals}
     * @param memoryBytes the message memory that is reserved until just before {@link JournalReadCallback#onComplete}
     */
    public void read(String virtualHost, Object reader, long[] positions, int count, long memoryBytes,
            JournalReadCallback callback) {
        Lane lane = client.isNearTail(positions, 0, count) ? tail : cold;
        enqueue(reader, new Turn(lane, virtualHost, memoryBytes, memoryBytes, client.seekCost(positions, 0, count),
                turn -> turn.read(positions, count, callback)));
    }

    /**
     * Like {@link #read}, for consecutive records that begin at about this position. Their bytes count toward the limit
     * of the reads in flight, but the caller charges them to message memory when they arrive.
     */
    public void request(String virtualHost, Object reader, long position, long bytes, Starter starter) {
        long[] first = {position};
        Lane lane = client.isNearTail(first, 0, 1) ? tail : cold;
        enqueue(reader, new Turn(lane, virtualHost, bytes, 0, client.seekCost(first, 0, 1), starter));
    }

    /** Discards the reader's requests that have not started. */
    public void cancel(String virtualHost, Object reader) {
        tail.cancel(virtualHost, reader);
        cold.cancel(virtualHost, reader);
        startReads();
    }

    private void enqueue(Object reader, Turn turn) {
        turn.host.waiting.computeIfAbsent(reader, _ -> new ArrayDeque<>(1)).add(turn);
        turn.lane.update(turn.host);
        startReads();
    }

    private int halfBatchBytes() {
        return Math.ceilDiv(options.readBatchBytes(), 2);
    }

    private void startReads() {
        if (starting) {
            return;
        }
        starting = true;
        try {
            boolean started;
            do {
                started = tail.tryStart();
                started |= cold.tryStart();
            } while (started);
        } finally {
            starting = false;
        }
    }

    private final class Lane {
        /** The hosts that have waiting reads or reads in flight. */
        private final Map<String, Host> hosts = new HashMap<>();
        /** The hosts that may start a read, in the order of their turns. */
        private final SequencedMap<String, Host> ready = new LinkedHashMap<>();
        private int inFlight;
        private long reservedBytes;

        void update(Host host) {
            if (!host.waiting.isEmpty() && host.costInFlight <= halfBatchBytes()) {
                ready.putIfAbsent(host.name, host);
                return;
            }
            ready.remove(host.name);
            if (host.waiting.isEmpty() && host.costInFlight == 0) {
                hosts.remove(host.name);
            }
        }

        void cancel(String virtualHost, Object reader) {
            if (hosts.get(virtualHost) instanceof Host host && host.waiting.remove(reader) != null) {
                update(host);
            }
        }

        boolean tryStart() {
            // Each lane leaves a quarter of the loop's reads to the other.
            int maxReads = options.readsPerLoop();
            if (ready.isEmpty() || inFlight >= maxReads - maxReads / 4 || tail.inFlight + cold.inFlight >= maxReads) {
                return false;
            }
            Host host = ready.firstEntry().getValue();
            Map.Entry<Object, ArrayDeque<Turn>> reader = host.waiting.firstEntry();
            Turn turn = reader.getValue().element();
            if (reservedBytes > 0
                    && tail.reservedBytes + cold.reservedBytes + turn.memoryBytes > memory.maxJournalReadBytes()) {
                return false;
            }
            reader.getValue().remove();
            host.waiting.remove(reader.getKey());
            if (!reader.getValue().isEmpty()) {
                host.waiting.put(reader.getKey(), reader.getValue());
            }
            ready.remove(host.name);
            turn.start();
            return true;
        }
    }

    /** The permission for one read. */
    public final class Turn implements JournalReadCallback {
        private final Lane lane;
        private final Host host;
        private final long memoryBytes;
        private final long chargedBytes;
        private final long cost;
        private final Starter starter;
        private @Nullable JournalReadCallback callback;

        private Turn(Lane lane, String virtualHost, long memoryBytes, long chargedBytes, long seekCost,
                Starter starter) {
            this.lane = lane;
            this.host = lane.hosts.computeIfAbsent(virtualHost, Host::new);
            this.chargedBytes = chargedBytes;
            this.memoryBytes = memoryBytes;
            // No single read uses up its host's allowance, because the host's other readers need a turn too.
            this.cost = Math.min(Math.max(memoryBytes, seekCost), halfBatchBytes());
            this.starter = starter;
        }

        private void start() {
            count(1);
            memory.charge(chargedBytes);
            starter.start(this);
            if (callback == null) {
                end();
            }
        }

        private void end() {
            count(-1);
            memory.release(chargedBytes);
        }

        private void count(int sign) {
            lane.inFlight += sign;
            lane.reservedBytes += sign * memoryBytes;
            host.costInFlight += sign * cost;
            lane.update(host);
        }

        /** See {@link JournalClient#read}. */
        public void read(long[] positions, int count, JournalReadCallback receiver) {
            callback = receiver;
            if (!client.read(positions, 0, count, this)) {
                throw new IllegalStateException("the loop has more journal reads in flight than it has started");
            }
        }

        @Override
        public int retainedBytes() {
            return requireNonNull(callback).retainedBytes();
        }

        @Override
        public @Nullable OmittedRange omittedRange() {
            return requireNonNull(callback).omittedRange();
        }

        @Override
        public boolean isMirrored() {
            return requireNonNull(callback).isMirrored();
        }

        @Override
        public void onRecord(long position, int type, ByteBuffer payload) {
            try {
                requireNonNull(callback).onRecord(position, type, payload);
            } catch (RuntimeException e) {
                end(); // no completion follows, and the host's other readers need the turn
                startReads();
                throw e;
            }
        }

        @Override
        public void onComplete(int records, @Nullable IOException failure) {
            end();
            startReads();
            requireNonNull(callback).onComplete(records, failure);
        }
    }
}
