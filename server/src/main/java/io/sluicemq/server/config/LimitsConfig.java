package io.sluicemq.server.config;

import static java.util.Comparator.comparing;
import static java.util.stream.Collectors.joining;

import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import java.time.Duration;
import java.util.List;

/**
 * The values of {@link LimitConfigKeys#LIMITS}. Sizes are in bytes.
 *
 * @param maxLoginFailures per minute and client address
 * @param heartbeat whole seconds; zero disables heartbeats
 * @param transactionTimeout zero disables the timeout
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
        long messageMemory,
        long topologyMemory,
        long connectionMemory) {

    /** Reports memory limits that fit into the heap one by one, but not together. */
    private static void checkMemory(ConfigValues limits, List<ConfigProblem> problems) {
        long heapBytes = LimitConfigKeys.maxHeap();
        List<Option<Long>> options = List.of(
                LimitConfigKeys.MESSAGE_MEMORY, LimitConfigKeys.TOPOLOGY_MEMORY, LimitConfigKeys.CONNECTION_MEMORY);
        long totalBytes = options.stream().mapToLong(limits::get).sum();
        if (totalBytes <= heapBytes) {
            return;
        }
        // The defaults fit, so at least one of the limits is set.
        Option<Long> largest = options.stream().filter(limits::has).max(comparing(limits::get)).orElseThrow();
        String key = LimitConfigKeys.LIMITS.key() + "." + largest.key();
        String parts = options.stream()
                .map(each -> each.key() + " " + Math.round(100.0 * limits.get(each) / heapBytes) + "%"
                        + (limits.has(each) ? "" : " by default"))
                .collect(joining(", "));
        problems.add(ConfigProblem.of(limits.location(largest), key,
                key + " is too large: expected the memory limits to total at most 100% of the heap of "
                        + (heapBytes >> 20) + " MiB, but they are " + parts));
    }

    static LimitsConfig of(ConfigValues limits, List<ConfigProblem> problems) {
        checkMemory(limits, problems);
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
                limits.get(LimitConfigKeys.MESSAGE_MEMORY),
                limits.get(LimitConfigKeys.TOPOLOGY_MEMORY),
                limits.get(LimitConfigKeys.CONNECTION_MEMORY));
    }
}
