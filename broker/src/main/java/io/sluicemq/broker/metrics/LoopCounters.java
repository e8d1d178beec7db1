package io.sluicemq.broker.metrics;

import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.broker.queue.pending.RemovalCounts;

/** One loop's share of the {@link BrokerCounters}, owned by that loop. A share may be negative; the sum is not. */
public final class LoopCounters {

    public long connections;
    public long channels;
    public long queues;
    public long exchanges;
    public long bindings;
    public long consumers;
    public long readyMessages;
    public long unsettledMessages;
    public long delayedMessages;
    public long messageBytes;
    public long replyAddresses;
    public long published;
    public long delivered;
    // The counters from here to pagedInBytes are exported as metrics but are not in BrokerCounters.
    public final RemovalCounts removals = new RemovalCounts();
    public long redelivered;
    public long trafficHistoryBytes;
    public long blockingHistoryBytes;
    public long evictedEpisodes;
    public long quarantined;

    public long xaBranches;
    public long xaPrepared;
    public long xaBytes;
    public long xaTimeouts;
    public long xaHeuristics;
    public long pagedOut;
    public long pagedOutBytes;
    public long unsentBytes;
    public long waitingReads;
    public long stalledConnectionsClosed;
    public long unackedLimitsReached;
    public long pagedIn;
    public long pagedInBytes;
    public long droppedByLimit;
    public long droppedByExpiry;
    public long droppedByRejection;
    public long deadLettered;
    public long droppedInCycles;
    public long droppedReplies;
    public long parkedMessages;
    public long parkedBytes;
    public long droppedByPolicy;
    public long refusedByPolicy;
    public long droppedUnconfirmed;
    public long duplicates;
    public long slowConsumers;
    public long slowConsumersFound;
    public long consumersDisconnected;
    public long failedChecks;
    public long suspendedLinks;
    public long suspendedDeliveries;
    public long refusedAccesses;
    public long refusedByUserLimit;

    public void add(LoopCounters other) {
        connections += other.connections;
        channels += other.channels;
        queues += other.queues;
        exchanges += other.exchanges;
        bindings += other.bindings;
        consumers += other.consumers;
        readyMessages += other.readyMessages;
        unsettledMessages += other.unsettledMessages;
        delayedMessages += other.delayedMessages;
        messageBytes += other.messageBytes;
        replyAddresses += other.replyAddresses;
        published += other.published;
        delivered += other.delivered;
        removals.add(other.removals);
        redelivered += other.redelivered;
        trafficHistoryBytes += other.trafficHistoryBytes;
        blockingHistoryBytes += other.blockingHistoryBytes;
        evictedEpisodes += other.evictedEpisodes;
        quarantined += other.quarantined;
        xaBranches += other.xaBranches;
        xaPrepared += other.xaPrepared;
        xaBytes += other.xaBytes;
        xaTimeouts += other.xaTimeouts;
        xaHeuristics += other.xaHeuristics;
        pagedOut += other.pagedOut;
        pagedOutBytes += other.pagedOutBytes;
        unsentBytes += other.unsentBytes;
        waitingReads += other.waitingReads;
        stalledConnectionsClosed += other.stalledConnectionsClosed;
        unackedLimitsReached += other.unackedLimitsReached;
        pagedIn += other.pagedIn;
        pagedInBytes += other.pagedInBytes;
        droppedByLimit += other.droppedByLimit;
        droppedByExpiry += other.droppedByExpiry;
        droppedByRejection += other.droppedByRejection;
        deadLettered += other.deadLettered;
        droppedInCycles += other.droppedInCycles;
        droppedReplies += other.droppedReplies;
        parkedMessages += other.parkedMessages;
        parkedBytes += other.parkedBytes;
        droppedByPolicy += other.droppedByPolicy;
        refusedByPolicy += other.refusedByPolicy;
        droppedUnconfirmed += other.droppedUnconfirmed;
        duplicates += other.duplicates;
        slowConsumers += other.slowConsumers;
        slowConsumersFound += other.slowConsumersFound;
        consumersDisconnected += other.consumersDisconnected;
        failedChecks += other.failedChecks;
        suspendedLinks += other.suspendedLinks;
        suspendedDeliveries += other.suspendedDeliveries;
        refusedAccesses += other.refusedAccesses;
        refusedByUserLimit += other.refusedByUserLimit;
    }

    public BrokerCounters toCounters() {
        return new BrokerCounters(
                connections,
                channels,
                queues,
                exchanges,
                bindings,
                consumers,
                readyMessages,
                unsettledMessages,
                delayedMessages,
                messageBytes,
                replyAddresses,
                published,
                delivered,
                droppedByLimit,
                droppedByExpiry,
                droppedByRejection,
                deadLettered,
                droppedInCycles,
                droppedReplies,
                parkedMessages,
                parkedBytes,
                droppedByPolicy + removals.get(RemovalReason.RING),
                refusedByPolicy,
                droppedUnconfirmed,
                slowConsumers,
                slowConsumersFound,
                consumersDisconnected,
                failedChecks,
                suspendedLinks,
                suspendedDeliveries,
                refusedAccesses,
                refusedByUserLimit);
    }
}
