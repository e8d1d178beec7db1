package io.sluicemq.broker.vhost;

import static io.sluicemq.api.topology.AddressOperations.TOPIC_EXCHANGE;
import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.RoutingArguments;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Maintains what the routing rules need: the bindings of virtual topics and the target queues of diverts. */
@LoopOwned
final class RoutingRuleApplier {

    /** Tells these bindings from those of clients, so that they are removed with their rule. */
    private static final RoutingArguments DERIVED = RoutingArguments.of(Map.of("x-virtual-topic", true));

    private final VirtualHost host;
    private final DeadLetterQueueCreator queues;

    RoutingRuleApplier(VirtualHost host, DeadLetterQueueCreator queues) {
        this.host = host;
        this.queues = queues;
    }

    /** Returns the binding that a queue has because of its name, or null. */
    @Nullable
    Binding bindingOf(String queue) {
        return host.rules().virtualTopicOf(queue) instanceof String key
                ? Binding.toQueue(TOPIC_EXCHANGE, queue, key, DERIVED)
                : null;
    }

    /** Brings the topology in line with the rules, after recovery or a reload. */
    void apply() {
        for (QueueProxy queue : host.table().queues()) {
            if (bindingOf(queue.queue().name()) instanceof Binding binding) {
                host.topology().bindUnlimited(binding);
            }
        }
        for (Binding binding : requireNonNull(host.table().exchange(TOPIC_EXCHANGE)).bindings()) {
            if (binding.arguments().equals(DERIVED) && !binding.equals(bindingOf(binding.destination()))) {
                host.topology().publishRemoval(host.table().unbind(binding));
            }
        }
        createTargetQueues();
    }

    void createTargetQueues() {
        host.rules().targetQueues().filter(name -> !host.table().hasDefaultRoute(name)).forEach(queues::create);
    }

    /** Creates a divert's target again after a client has deleted it. */
    void onQueueRemoved(String name) {
        if (host.rules().targetQueues().anyMatch(name::equals)) {
            host.home().loop.execute(this::createTargetQueues);
        }
    }
}
