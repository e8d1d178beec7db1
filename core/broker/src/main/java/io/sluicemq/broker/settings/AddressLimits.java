package io.sluicemq.broker.settings;

import io.sluicemq.api.producer.UncooperativeProducerAction;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The size limits of an address and the policy applied when it is full. Any limit may be {@link #NONE}.
 *
 * @param maxBytes includes headers and {@link io.sluicemq.api.message.Message#OVERHEAD_BYTES}; with {@link AddressFullPolicy#PAGE},
 *     this and {@code maxMessages} count only messages in memory
 * @param resumeThresholdPercent blocked producers resume when usage falls to this percentage of the limit
 * @param pageLimitBytes with {@link AddressFullPolicy#PAGE}, the size in memory and on disk at which producers block
 * @param blockTimeoutNanos how long a publish may be blocked before it is rejected
 * @param uncooperativeProducers applies to a blocked producer that exceeds the limit on parked publishes
 */
public record AddressLimits(
        long maxBytes,
        long maxMessages,
        AddressFullPolicy policy,
        int resumeThresholdPercent,
        long pageLimitBytes,
        long blockTimeoutNanos,
        UncooperativeProducerAction uncooperativeProducers) {

    /** No limit. */
    public static final long NONE = -1;

    /** Whether a matching topic or exchange needs an account. */
    public boolean hasLimit() {
        return hasMaxSize() || policy == AddressFullPolicy.PAGE && pageLimitBytes != NONE;
    }

    /** Whether {@link #maxBytes} or {@link #maxMessages} limits the messages in memory. */
    public boolean limitsMemory() {
        return policy == AddressFullPolicy.PAGE && hasMaxSize();
    }

    /** Whether a limit covers the messages that are paged out. */
    public boolean countsPagedMessages() {
        return policy == AddressFullPolicy.PAGE ? pageLimitBytes != NONE : hasMaxSize();
    }

    /** Whether the oldest messages make room for new ones. */
    public boolean isRing() {
        return policy == AddressFullPolicy.RING && hasMaxSize();
    }

    private boolean hasMaxSize() {
        return maxBytes != NONE || maxMessages != NONE;
    }

    private static final long MIN_WAITING_BYTES = 1 << 20;

    public static final int DEFAULT_RESUME_THRESHOLD_PERCENT = 80;

    /** The default for addresses without settings. */
    public static final AddressLimits UNLIMITED =
            new AddressLimits(NONE, NONE, AddressFullPolicy.PAGE, DEFAULT_RESUME_THRESHOLD_PERCENT, NONE, NONE,
                    UncooperativeProducerAction.PAUSE);

    /** Qpid's queue arguments for producer flow control, in bytes. */
    public static final String CAPACITY = "x-qpid-capacity";

    public static final String RESUME_CAPACITY = "x-qpid-flow-resume-capacity";

    /** Returns the limits of a queue with these arguments. A {@link #CAPACITY} can only lower the configured limit. */
    public AddressLimits withCapacityOf(Map<String, @Nullable Object> arguments) {
        long capacity = arguments.get(CAPACITY) instanceof Number bytes ? bytes.longValue() : 0;
        boolean pages = policy == AddressFullPolicy.PAGE;
        long configured = pages ? pageLimitBytes : maxBytes;
        if (capacity <= 0 || configured != NONE && configured < capacity) {
            return this;
        }
        int percent = arguments.get(RESUME_CAPACITY) instanceof Number bytes && bytes.longValue() > 0
                ? Math.clamp((long) (100 * bytes.doubleValue() / capacity), 1, 100)
                : resumeThresholdPercent;
        return new AddressLimits(capacity, pages ? NONE : maxMessages, AddressFullPolicy.BLOCK, percent, NONE,
                blockTimeoutNanos, uncooperativeProducers);
    }

    /**
     * Returns how much a virtual host with these limits may store of the messages that wait for capacity, or
     * {@link #NONE}. They cannot count against the limit itself, because they would then wait for each other.
     */
    public long maxWaitingBytes() {
        return maxBytes == NONE ? NONE : Math.max(MIN_WAITING_BYTES, maxBytes / 8);
    }

    /** Returns blocking limits on the total of all addresses in a virtual host. */
    public static AddressLimits ofVirtualHost(long maxBytes, long maxMessages) {
        return new AddressLimits(
                maxBytes, maxMessages, AddressFullPolicy.BLOCK, DEFAULT_RESUME_THRESHOLD_PERCENT, NONE, NONE,
                UncooperativeProducerAction.PAUSE);
    }
}
