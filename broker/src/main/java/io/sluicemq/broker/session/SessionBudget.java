package io.sluicemq.broker.session;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.ConnectionMemory;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.SharedBudget.Share;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.routing.HeapSizeEstimator;
import org.jspecify.annotations.Nullable;

/**
 * Charges a session's state to connection memory, and its routing to the loop's matching work.
 *
 * <p>As its virtual host's share fills, the large holders are refused first (at seven eighths), then new connections
 * (at fifteen sixteenths). A client that leaks consumers or connections thus leaves capacity for the others.
 */
@LoopOwned
final class SessionBudget implements ConnectionMemory {

    static final long CHANNEL_BYTES = 1024;

    private static final long CONNECTION_BYTES = 6144;
    private static final long CONSUMER_BYTES = 512;
    private static final long SMALL_HOLDER_BYTES = 64 * 1024;

    private final SessionRegistry registry;
    private final SessionSpec spec;
    private final Share memory;
    private long usedBytes;
    private long fanOutCost;
    private boolean yielding;
    private boolean closed;

    SessionBudget(SessionRegistry registry, SessionSpec spec, Share memory) {
        this.registry = registry;
        this.spec = spec;
        this.memory = memory;
    }

    static long bytesOf(ConsumerSpec consumer) {
        return CONSUMER_BYTES + HeapSizeEstimator.ofValue(consumer.tag()) + HeapSizeEstimator.ofValue(consumer.queue())
                + HeapSizeEstimator.ofValue(consumer.arguments()) + HeapSizeEstimator.ofSelector(consumer.filter());
    }

    /** Charges the connection itself; returns the error, or null. An operator's action is never refused. */
    @Nullable
    BrokerError open() {
        return spec.listener() instanceof ServerSession.AdminListener
                ? null
                : reserve(CONNECTION_BYTES, memory.limit() / 16);
    }

    /** Charges the client's properties, which the size of a handshake frame bounds. */
    void onOpened() {
        adjust(HeapSizeEstimator.ofValue(spec.listener().details().properties()) / 2); // they are never copied
    }

    @Override
    public @Nullable BrokerError reserve(long bytes) {
        return reserve(bytes, usedBytes + bytes <= SMALL_HOLDER_BYTES ? 0 : memory.limit() / 8);
    }

    private @Nullable BrokerError reserve(long bytes, long headroom) {
        if (closed || memory.tryAcquire(bytes, headroom)) {
            usedBytes += bytes;
            return null;
        }
        return registry.limitReached("bytes of connection memory", spec.user().name(), spec.virtualHost(),
                memory.limit(), spec.name() + ", which holds " + usedBytes + " bytes,");
    }

    @Override
    public void adjust(long deltaBytes) {
        if (!closed) {
            usedBytes += deltaBytes;
            memory.acquire(deltaBytes);
        }
    }

    /** Pauses the connection's input until its next turn if the loop's slice of matching work is exhausted. */
    void chargeWork(long cost) {
        if (cost <= MessageFilter.INLINE_COST || yielding || registry.context.matching.tryCharge(cost)) {
            return;
        }
        yielding = true;
        spec.listener().onYield(true);
        registry.context.matching.defer(cost, () -> {
            yielding = false;
            spec.listener().onYield(false);
        });
    }

    /** Charges a publish to several queues, whose work the size of a socket read does not bound. */
    void chargeFanOut(int queues) {
        fanOutCost += queues * WorkScheduler.ENQUEUE_COST;
        if (fanOutCost > MessageFilter.INLINE_COST) {
            chargeWork(fanOutCost);
            fanOutCost = 0;
        }
    }

    void close() {
        adjust(-usedBytes);
        closed = true;
    }
}
