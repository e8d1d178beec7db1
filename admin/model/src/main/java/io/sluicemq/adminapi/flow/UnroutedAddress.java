package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Merge;

/** An address at which persistent messages have reached no queue. {@code lastAt} is in epoch milliseconds. */
@Merge(Merge.Rule.FIRST)
public record UnroutedAddress(
        @Merge(Merge.Rule.KEY) String vhost, @Merge(Merge.Rule.KEY) String kind, @Merge(Merge.Rule.KEY) String address,
        long messages, long lastAt) {}
