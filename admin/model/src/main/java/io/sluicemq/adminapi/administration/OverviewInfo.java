package io.sluicemq.adminapi.administration;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.sluicemq.adminapi.Merge;
import io.sluicemq.adminapi.MissingShard;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.flow.AlarmInfo;
import io.sluicemq.adminapi.resource.MessageStats;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The broker's statistics.
 *
 * @param started in epoch milliseconds
 * @param uptime in milliseconds
 * @param incidents the number of unhealthy flows in the caller's virtual hosts
 * @param counters by the key of a {@link io.sluicemq.api.admin.Counter}
 */
@Merge(Merge.Rule.FIRST)
public record OverviewInfo(
        String productName, String productVersion, String rabbitmqVersion, String erlangVersion,
        String erlangFullVersion, String ratesMode, boolean disableStats, String defaultQueueType,
        String managementVersion, String clusterName, @Merge(Merge.Rule.ANY) boolean clustered, String node,
        long started, long uptime, ObjectTotals objectTotals, QueueTotals queueTotals, MessageStats messageStats,
        MessageMemory memory, MemoryPlanInfo memoryPlan,
        @Merge(Merge.Rule.PER_SHARD) @Nullable AlarmInfo resourceAlarm,
        @Merge(Merge.Rule.SUM) int blockedLinks, @Merge(Merge.Rule.SUM) int incidents,
        @Omitted @Nullable StandbyInfo standby,
        @Merge(Merge.Rule.SUM) Map<String, Long> counters, @Merge(Merge.Rule.FIRST) List<LoopInfo> loops,
        @Merge(Merge.Rule.FIRST) List<ListenerInfo> listeners, List<ExchangeTypeInfo> exchangeTypes,
        @Merge(Merge.Rule.MISSING) @Omitted @Nullable List<MissingShard> partial) {

    @Merge(Merge.Rule.SUM)
    public record ObjectTotals(long connections, long channels, long queues, long exchanges, long consumers) {}

    @Merge(Merge.Rule.SUM)
    public record QueueTotals(long messages, long messagesReady, long messagesUnacknowledged, long messagesDelayed) {}

    @Merge(Merge.Rule.SUM)
    public record MessageMemory(long messageBytes, long messageLimitBytes) {}

    /**
     * The division of the memory of the responding broker's container or machine.
     *
     * @param kernelBytes what the process leaves for socket buffers and the page cache
     * @param processors the processors by which the thread pools are sized
     */
    @Merge(Merge.Rule.FIRST)
    public record MemoryPlanInfo(long totalBytes, long heapBytes, long directBytes, long threadBytes,
            long replicationBytes, long jvmBytes, long kernelBytes, int processors, int loops) {}

    public record StandbyInfo(
            @Merge(Merge.Rule.ANY) boolean fenced, @Merge(Merge.Rule.ANY) boolean missing,
            @Merge(Merge.Rule.MAX) long recoveryPointAgeMillis, @Merge(Merge.Rule.ANY) boolean superseded,
            @Merge(Merge.Rule.ANY) boolean configurationDiffers) {}

    /** @param lagNanos the time that the event loop took to respond */
    public record LoopInfo(int index, long queues, long connections, @JsonProperty("lagNanos") long lagNanos) {}

    public record ListenerInfo(String node, String name, String protocol, String ipAddress, int port,
            List<String> protocols) {}

    public record ExchangeTypeInfo(String name, boolean enabled) {}
}
