package io.sluicemq.broker.engine;

/** One loop's share of the {@link BrokerCounters}, owned by that loop. A share may be negative; the sum is not. */
final class LoopCounters {

    long connections;
    long channels;
    long queues;
    long exchanges;
    long bindings;
    long consumers;
    long readyMessages;
    long unsettledMessages;
    long delayedMessages;
    long messageBytes;
    long replyAddresses;
    long published;
    long delivered;
    // The counters from here to pagedInBytes are exported as metrics but are not in BrokerCounters.
    long acknowledged;
    long redelivered;
    /** Also counted in {@code droppedByPolicy}. */
    long droppedByRing;
    long pagedOut;
    long pagedOutBytes;
    long pagedIn;
    long pagedInBytes;
    long droppedByLimit;
    long droppedByExpiry;
    long droppedByRejection;
    long deadLettered;
    long droppedInCycles;
    long droppedReplies;
    long parkedMessages;
    long parkedBytes;
    long droppedByPolicy;
    long refusedByPolicy;
    long droppedUnconfirmed;
    long slowConsumers;
    long slowConsumersFound;
    long consumersDisconnected;
    long failedChecks;
    long suspendedLinks;
    long suspendedDeliveries;
    long refusedAccesses;
    long refusedByUserLimit;

    void add(LoopCounters other) {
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
        acknowledged += other.acknowledged;
        redelivered += other.redelivered;
        droppedByRing += other.droppedByRing;
        pagedOut += other.pagedOut;
        pagedOutBytes += other.pagedOutBytes;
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
        slowConsumers += other.slowConsumers;
        slowConsumersFound += other.slowConsumersFound;
        consumersDisconnected += other.consumersDisconnected;
        failedChecks += other.failedChecks;
        suspendedLinks += other.suspendedLinks;
        suspendedDeliveries += other.suspendedDeliveries;
        refusedAccesses += other.refusedAccesses;
        refusedByUserLimit += other.refusedByUserLimit;
    }

    BrokerCounters toCounters() {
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
                droppedByPolicy,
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
