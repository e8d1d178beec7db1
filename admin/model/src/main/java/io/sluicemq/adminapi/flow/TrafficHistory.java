package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Merge;
import io.sluicemq.adminapi.MissingShard;
import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Samples of the message rates per second and of the backlog, oldest first. Times are epoch milliseconds. */
@Merge(Merge.Rule.FIRST)
public record TrafficHistory(
        long now, long intervalMillis, @Merge(Merge.Rule.FROM_LATEST) List<TrafficPoint> samples,
        @Merge(Merge.Rule.MISSING) @Omitted @Nullable List<MissingShard> partial) {

    /** @param messagesBlocked null unless the sample covers the whole broker */
    @Merge(Merge.Rule.SUM)
    public record TrafficPoint(
            @Merge(Merge.Rule.FIRST) long at, double publishRate, double deliverRate, double ackRate,
            long messagesReady,
            long messagesUnacknowledged, @Nullable Long messagesBlocked) {}
}
