package io.sluicemq.broker.session;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.MulticastAccounts;
import io.sluicemq.broker.flow.PublishDeferrer;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.container.PublisherCharges;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A message on its way from routing to its queues.
 *
 * @param multicast the accounts of the message's topics or exchanges; null if none of them has a limit
 * @param completion null if the publish needs no confirm
 * @param producer null if there is no client to slow down
 * @param routed the targets, and those that the drop policy has removed
 */
@SuppressWarnings("ArrayRecordComponent") // shared with the route
record RoutedPublish(
        Message message,
        RoutingResult route,
        @Nullable MulticastAccounts multicast,
        @Nullable Completion completion,
        @Nullable Producer producer,
        QueueProxy[] routed) {

    RoutedPublish(Message message, RoutingResult route, @Nullable MulticastAccounts multicast,
            @Nullable Completion completion, @Nullable Producer producer) {
        this(message, route, multicast, completion, producer, route.targets());
    }

    RoutedPublish withTargets(QueueProxy[] targets, QueueProxy[] all) {
        return targets == route.targets()
                ? this
                : new RoutedPublish(message, RoutingResult.of(targets), multicast, completion, producer, all);
    }

    /** Call after admission, for a publish that has waited since. The added queues have no reserved capacity. */
    RoutedPublish withLateSubscribers(RoutingView host) {
        return withTargets(route.plus(host.lateSubscribers(message, routed)).targets(), routed);
    }

    RoutedPublish withCompletion(Completion other) {
        return new RoutedPublish(message, route, multicast, other, producer, routed);
    }

    /** A deferred message does not count against its topics yet. */
    RoutedPublish deferredTo(RoutingResult deferralQueue) {
        return new RoutedPublish(message, deferralQueue, null, completion, producer);
    }

    boolean isJournaled() {
        return route.isJournaled(message.durable());
    }

    /**
     * Returns the keys under which a producer's blocked publishes stay in order: the target queues, or the topic if the
     * producer orders per topic. Such a publish also follows those that wait for the same accounts, so that a thousand
     * topics with one slow subscriber form one line instead of a thousand.
     */
    Object[] orderKeys() {
        if (producer == null || !producer.ordersPerTopic()) {
            return route.targets();
        } else if (route.publisherCharges() instanceof PublisherCharges charges
                && charges.mayExceedLimit(message.routingKey(), message, route.size() > 1)) {
            return new Object[] {message.routingKey()};
        }
        Set<CapacityAccount> blocking = Stream.concat(
                PublishDeferrer.accounts(route, multicast).filter(account -> account.blocks(message.sizeBytes())),
                route.queues().stream()
                        .filter(this::isBlockedByAlarm)
                        .map(Queue::account))
                .collect(Collectors.toUnmodifiableSet());
        return blocking.isEmpty() ? new Object[] {message.routingKey()} : new Object[] {message.routingKey(), blocking};
    }

    private boolean isBlockedByAlarm(Queue queue) {
        return queue.alarm().blocksProducers() || queue.disk().blocks(message.durable())
                || (queue.publisherCharges() instanceof PublisherCharges charges
                        && message.retainedBy() instanceof String user
                        && charges.limits(user));
    }

    /** Delays the confirm until {@link #endStep} or {@link #failStep}. */
    void beginStep() {
        if (completion != null) {
            completion.addPending();
        }
    }

    void endStep(Loop here) {
        if (completion != null) {
            completion.succeed(here);
        }
    }

    /** Rejects the publish. Without a confirm, the producer reports the error. */
    void failStep(Loop here, BrokerError error) {
        if (completion != null) {
            completion.fail(here, error);
        } else if (producer != null) {
            producer.onRejected(error);
        }
    }
}
