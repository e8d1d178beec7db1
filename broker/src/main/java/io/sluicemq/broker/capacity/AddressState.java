package io.sluicemq.broker.capacity;

import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of an address: its usage, blocked producers and consumers.
 *
 * @param kind {@code queue}, {@code exchange}, {@code topic} or {@code virtual host}
 * @param limits the limits without temporary slow-consumer overrides
 * @param usedBytes stored plus reserved, like {@code usedMessages}
 * @param peakBytes peak usage since the address first had a limit
 * @param creditBytes the part reserved for unused producer credit, like {@code creditMessages}
 * @param droppedMessages messages dropped by the full policy
 * @param refusedMessages messages rejected by the full policy
 * @param waiting the blocked producers, in service order
 * @param queues the queues that hold the address's messages
 * @param deferredMessages confirmed messages that wait outside the address for capacity
 */
public record AddressState(
        String virtualHost,
        String address,
        String kind,
        AddressLimits limits,
        long usedBytes,
        long usedMessages,
        long peakBytes,
        long creditBytes,
        long creditMessages,
        long droppedMessages,
        long refusedMessages,
        List<BlockedProducer> waiting,
        List<QueueState> queues,
        long deferredMessages) {

    /**
     * A producer waiting for capacity.
     *
     * @param producer for example {@code channel 1}
     * @param limit the cause: a limit such as {@code max-size-bytes 1000000}, or a slow consumer
     * @param waitingMillis how long the oldest publish has been blocked
     * @param position one-based position at the gate
     * @param parkedMessages blocked publishes; 0 if the producer is only waiting for credit
     * @param awaitsResumeThreshold whether its message would fit, but usage must first fall to the resume threshold
     */
    public record BlockedProducer(
            String connection,
            String client,
            String producer,
            String limit,
            long waitingMillis,
            int position,
            int parkedMessages,
            long parkedBytes,
            boolean awaitsResumeThreshold) {}

    /**
     * A queue of the address and its consumers.
     *
     * @param delayedMessages messages scheduled for later delivery
     * @param consumerRule the slow-consumer settings, or null
     * @param paused whether an operator has paused delivery
     * @param subscription describes a subscription; null for another queue
     */
    public record QueueState(
            String name, long readyMessages, long delayedMessages, long unsettledMessages,
            @Nullable SlowConsumerSettings consumerRule,
            List<ConsumerState> consumers, boolean paused, @Nullable String subscription) {}

    /**
     * A consumer of a queue.
     *
     * @param settledPerSecond the acknowledgement rate during the sampling interval
     * @param measure null if the queue has no slow-consumer settings
     */
    public record ConsumerState(
            String connection, String client, String tag, long unsettledMessages, double settledPerSecond,
            @Nullable ConsumerLag measure) {}

    /**
     * The values compared with the slow-consumer thresholds.
     *
     * @param messages ready and unacknowledged messages, whose total size is {@code bytes}
     * @param oldestMillis age of the oldest message; 0 if no age threshold is set
     * @param perSecond the consumption rate since the last check; negative if unknown
     * @param slowMillis how long the consumer has been slow; negative if it is not
     */
    public record ConsumerLag(
            long messages, long bytes, long oldestMillis, double perSecond, long slowMillis) {}
}
