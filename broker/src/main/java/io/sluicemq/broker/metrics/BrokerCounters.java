package io.sluicemq.broker.metrics;

/**
 * Broker statistics summed over all event loops. Components up to {@code replyAddresses} are gauges that return to zero
 * once all clients and queues are gone. The rest count since start-up unless marked as gauges. The component names are
 * keys in the HTTP API.
 *
 * @param connections open connections
 * @param channels open protocol channels
 * @param queues queues in all virtual hosts
 * @param exchanges exchanges declared by clients
 * @param bindings bindings created by clients
 * @param consumers consumers of all queues
 * @param readyMessages messages ready for dispatch, counted once per queue
 * @param unsettledMessages unacknowledged messages, counted once per queue
 * @param delayedMessages messages scheduled for later delivery, counted once per queue
 * @param messageBytes message memory in use, counted once per message
 * @param replyAddresses open direct reply-to addresses
 * @param published messages accepted from clients, including unroutable ones
 * @param delivered messages dispatched to consumers
 * @param droppedByLimit messages dropped or rejected by a queue length limit and not dead-lettered
 * @param droppedByExpiry messages that expired and were not dead-lettered
 * @param droppedByRejection messages rejected by a consumer or over the delivery limit, and not dead-lettered
 * @param deadLettered messages republished through a dead-letter exchange
 * @param droppedInCycles messages dropped to break a dead-letter cycle
 * @param droppedReplies direct replies dropped because the receiver was too slow or disconnected
 * @param parkedMessages gauge: messages waiting for address capacity
 * @param parkedBytes gauge: the size of those messages
 * @param droppedByPolicy messages dropped by the drop or ring policy
 * @param refusedByPolicy messages rejected by the fail policy or block timeout, or larger than the address limit
 * @param droppedUnconfirmed blocked messages dropped because their connection closed
 * @param slowConsumers gauge: slow consumers and offline subscriptions over a threshold
 * @param slowConsumersFound slow consumer detections
 * @param consumersCut slow consumers disconnected
 * @param failedChecks periodic checks that failed with an internal error
 * @param keptLinks gauge: suspended links, retained until they resume or time out
 * @param keptDeliveries gauge: deliveries of suspended links; outgoing ones also count as unacknowledged
 * @param refusedAccesses requests denied for lack of permission
 * @param refusedByUserLimit requests rejected by a user, virtual host, topology, connection or matching limit
 */
public record BrokerCounters(
        long connections,
        long channels,
        long queues,
        long exchanges,
        long bindings,
        long consumers,
        long readyMessages,
        long unsettledMessages,
        long delayedMessages,
        long messageBytes,
        long replyAddresses,
        long published,
        long delivered,
        long droppedByLimit,
        long droppedByExpiry,
        long droppedByRejection,
        long deadLettered,
        long droppedInCycles,
        long droppedReplies,
        long parkedMessages,
        long parkedBytes,
        long droppedByPolicy,
        long refusedByPolicy,
        long droppedUnconfirmed,
        long slowConsumers,
        long slowConsumersFound,
        long consumersCut,
        long failedChecks,
        long keptLinks,
        long keptDeliveries,
        long refusedAccesses,
        long refusedByUserLimit) {}
