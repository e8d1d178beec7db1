package io.sluicemq.broker.flow;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.AddressScope;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.api.topology.ServiceNames;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.Charges;
import io.sluicemq.broker.routing.Divert;
import io.sluicemq.broker.routing.MessageRouter;
import io.sluicemq.broker.routing.RouteStep;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The accounts of topics and exchanges that a message counts against. Each queue's copy belongs to at most one.
 *
 * @param own the account of the queues that are not in {@code copies}, or null
 * @param copies the account, or null, of each queue that only a divert reaches
 */
public record MulticastAccounts(@Nullable CapacityAccount own, Map<Queue, @Nullable CapacityAccount> copies) {

    /** Returns null if no limited topic or exchange receives the message. */
    public static @Nullable MulticastAccounts of(RoutingView host, Message message) {
        if (!host.mayLimitMulticastAddresses()) {
            return null;
        }
        CapacityAccount own = host.multicastAccount(message.exchange(), message.routingKey());
        // No consumer would release the capacity that a retained copy used in its topic.
        QueueProxy retained =
                message.scope() == AddressScope.RETAINED ? host.table().queue(ServiceNames.RETAINED_QUEUE) : null;
        if (!host.rules().mayDivert(message) && (retained == null || own == null)) {
            return of(own);
        }
        Map<Queue, @Nullable CapacityAccount> byQueue = new LinkedHashMap<>();
        for (RouteStep<QueueProxy> step : trace(host, message).reversed()) {
            CapacityAccount account = step.divert() == null ? own : host.multicastAccount(step.exchange(), step.key());
            step.queues().forEach(target -> byQueue.put(target.queue(), target.equals(retained) ? null : account));
        }
        if (new HashSet<>(byQueue.values()).size() == 1) {
            return of(byQueue.values().iterator().next());
        }
        byQueue.values().removeIf(account -> account == own);
        return byQueue.isEmpty() ? of(own) : new MulticastAccounts(own, byQueue);
    }

    public static @Nullable MulticastAccounts of(@Nullable CapacityAccount account) {
        return account == null ? null : new MulticastAccounts(account, Map.of());
    }

    private static List<RouteStep<QueueProxy>> trace(RoutingView host, Message message) {
        return MessageRouter.trace(host.table(), host.rules(), message, message.format() == RouteProbe.FORMAT);
    }

    /** Returns the divert through which a message reaches an account; null if its own address reaches it too. */
    public static @Nullable Divert divertTo(CapacityAccount account, RoutingView host, Message message) {
        if (host.rules().mayDivert(message)) {
            for (RouteStep<QueueProxy> step : trace(host, message)) {
                if (host.multicastAccount(step.exchange(), step.key()) == account
                        || step.queues().stream().anyMatch(target -> target.queue().account() == account)) {
                    return step.divert();
                }
            }
        }
        return null;
    }

    public @Nullable CapacityAccount accountOf(Queue queue) {
        return copies.isEmpty() ? own : copies.getOrDefault(queue, own);
    }

    /** Returns the distinct accounts. */
    public List<CapacityAccount> all() {
        return copies.isEmpty()
                ? List.of(requireNonNull(own))
                : Stream.concat(Stream.ofNullable(own), copies.values().stream().filter(Objects::nonNull))
                        .distinct()
                        .toList();
    }

    /** Returns the number of targets whose copies count against the account. */
    public int queuesIn(CapacityAccount account, QueueProxy[] targets) {
        if (copies.isEmpty()) {
            return account == own ? targets.length : 0;
        }
        return (int) Arrays.stream(targets).filter(target -> accountOf(target.queue()) == account).count();
    }

    /** Returns the targets whose copies do not count against the account. */
    public QueueProxy[] without(CapacityAccount account, QueueProxy[] targets) {
        return Arrays.stream(targets).filter(target -> accountOf(target.queue()) != account).toArray(QueueProxy[]::new);
    }

    /** Returns the charge of a message whose capacity is reserved for these targets, of which there is at least one. */
    public MessageCapacityCharge charge(int sizeBytes, int memoryBytes, QueueProxy[] targets) {
        if (copies.isEmpty()) {
            return Charges.ofAdmitted(requireNonNull(own), sizeBytes, memoryBytes, targets.length);
        }
        Map<CapacityAccount, MessageCapacityCharge> byTopic = new HashMap<>();
        Map<CapacityAccount, MessageCapacityCharge> byQueue = new HashMap<>();
        for (QueueProxy target : targets) {
            if (accountOf(target.queue()) instanceof CapacityAccount topic) {
                byQueue.put(target.queue().account(), byTopic.computeIfAbsent(
                        topic, _ -> Charges.ofAdmitted(topic, sizeBytes, memoryBytes, queuesIn(topic, targets))));
            }
        }
        return Charges.perQueue(byQueue);
    }
}
