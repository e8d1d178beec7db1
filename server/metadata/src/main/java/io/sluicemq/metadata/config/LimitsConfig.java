package io.sluicemq.metadata.config;

import static java.util.Comparator.comparing;

import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The values of {@link LimitConfigKeys#LIMITS}. Sizes are in bytes.
 *
 * @param maxLoginFailures per minute and client address
 * @param heartbeat whole seconds; zero disables heartbeats
 * @param transactionTimeout zero disables the timeout
 * @param absentPeerTimeout zero disables the timeout
 * @param drainTimeout zero disables the wait
 */
public record LimitsConfig(
        int maxConnections,
        int maxUnauthenticatedConnections,
        Duration handshakeTimeout,
        int maxLoginFailures,
        int channelMax,
        int frameMax,
        Duration heartbeat,
        int maxMessageSize,
        long maxTransactionSize,
        Duration transactionTimeout,
        long blockedPublishDisk,
        long messageMemory,
        long topologyMemory,
        long connectionMemory,
        Duration absentPeerTimeout,
        Duration drainTimeout,
        int producerWindowSize) {

    /** Completes the memory limits, and reports those that fit into the heap one by one, but not together. */
    private static HeapPlan planHeap(ConfigValues limits, List<ConfigProblem> problems) {
        HeapPlan plan = heapPlan(limits);
        if (plan.fits()) {
            return plan;
        }
        Option<Long> largest = Stream
                .of(LimitConfigKeys.MESSAGE_MEMORY, LimitConfigKeys.TOPOLOGY_MEMORY, LimitConfigKeys.CONNECTION_MEMORY)
                .filter(limits::has).max(comparing(limits::get)).orElse(LimitConfigKeys.MESSAGE_MEMORY);
        String key = LimitConfigKeys.LIMITS.key() + "." + largest.key();
        problems.add(ConfigProblem.of(limits.location(largest), key, String.format(Locale.ROOT,
                "%s is too large: expected the memory limits to fit the heap of %d MiB, but they need %d MiB:"
                        + " message-memory %d, topology-memory %d, connection-memory %d, derived budgets %d, reserve %d",
                key, plan.heapBytes() >> 20, Math.ceilDiv(plan.worstCaseBytes(), 1 << 20), plan.messageBytes() >> 20,
                plan.topologyBytes() >> 20, plan.connectionBytes() >> 20, plan.derivedBytes() >> 20,
                plan.reserveBytes() >> 20)));
        return plan;
    }

    private static HeapPlan heapPlan(ConfigValues limits) {
        return HeapPlan.of(LimitConfigKeys.maxHeap(), configured(limits, LimitConfigKeys.MESSAGE_MEMORY),
                configured(limits, LimitConfigKeys.TOPOLOGY_MEMORY),
                configured(limits, LimitConfigKeys.CONNECTION_MEMORY));
    }

    /** Like {@link ConfigValues#find}, but includes the defaults that depend on the other memory limits. */
    @SuppressWarnings("unchecked") // both options are sizes
    static <T> Optional<T> effective(ConfigValues settings, Option<T> option) {
        if (option.equals(LimitConfigKeys.TOPOLOGY_MEMORY)) {
            return (Optional<T>) Optional.of(heapPlan(settings).topologyBytes());
        }
        return option.equals(LimitConfigKeys.CONNECTION_MEMORY)
                ? (Optional<T>) Optional.of(heapPlan(settings).connectionBytes())
                : settings.find(option);
    }

    private static @Nullable Long configured(ConfigValues limits, Option<Long> option) {
        return limits.has(option) ? limits.get(option) : null;
    }

    static LimitsConfig of(ConfigValues limits, List<ConfigProblem> problems) {
        HeapPlan plan = planHeap(limits, problems);
        return new LimitsConfig(
                limits.get(LimitConfigKeys.MAX_CONNECTIONS),
                limits.get(LimitConfigKeys.MAX_UNAUTHENTICATED_CONNECTIONS),
                limits.get(LimitConfigKeys.HANDSHAKE_TIMEOUT),
                limits.get(LimitConfigKeys.MAX_LOGIN_FAILURES),
                limits.get(LimitConfigKeys.CHANNEL_MAX),
                Math.toIntExact(limits.get(LimitConfigKeys.FRAME_MAX)),
                limits.get(LimitConfigKeys.HEARTBEAT),
                Math.toIntExact(limits.get(LimitConfigKeys.MAX_MESSAGE_SIZE)),
                limits.get(LimitConfigKeys.MAX_TRANSACTION_SIZE),
                limits.get(LimitConfigKeys.TRANSACTION_TIMEOUT),
                limits.get(LimitConfigKeys.BLOCKED_PUBLISH_DISK),
                plan.messageBytes(),
                plan.topologyBytes(),
                plan.connectionBytes(),
                limits.get(LimitConfigKeys.ABSENT_PEER_TIMEOUT),
                limits.get(LimitConfigKeys.DRAIN_TIMEOUT),
                Math.toIntExact(limits.get(LimitConfigKeys.PRODUCER_WINDOW_SIZE)));
    }
}
