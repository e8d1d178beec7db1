package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.api.admin.ResourceHolderView;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An active alarm; see {@link ResourceAlarmView}.
 *
 * @param memory only in the overview, as is {@code disk}
 * @param holders the largest holders of the resource; only in {@link WhyReport}
 */
public record AlarmInfo(
        String reason, long sinceMillis, String blocked, @Omitted @Nullable Boolean memory,
        @Omitted @Nullable Boolean disk,
        @Omitted @Nullable List<AlarmHolder> holders, @Omitted @Nullable String shard) {

    /** See {@link ResourceHolderView}. */
    public record AlarmHolder(String vhost, long bytes, String description) {}

    public static AlarmInfo of(ResourceAlarmView alarm) {
        return new AlarmInfo(
                alarm.reason(), alarm.sinceMillis(), alarm.blocked(), alarm.memory(), alarm.disk(), null, null);
    }

    public static AlarmInfo of(ResourceAlarmView alarm, List<ResourceHolderView> holders) {
        return new AlarmInfo(alarm.reason(), alarm.sinceMillis(), alarm.blocked(), null, null,
                holders.stream().map(each -> new AlarmHolder(each.virtualHost(), each.bytes(), each.description()))
                        .toList(),
                null);
    }

    public boolean blocksAllProducers() {
        return blocked.equals(ResourceAlarmView.ALL_PRODUCERS);
    }
}
