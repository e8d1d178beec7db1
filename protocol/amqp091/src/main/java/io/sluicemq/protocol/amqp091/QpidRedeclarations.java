package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Handles the declarations and bindings that Qpid JMS repeats whenever it creates a consumer. */
record QpidRedeclarations(Amqp091Channel channel, Amqp091Connection connection) {

    /** Resolves a failed queue.declare and returns true, or returns false if the error stands. */
    boolean onDeclareFailed(QueueSpec spec, BrokerError error, Consumer<QueueStatus> done) {
        if (!connection.peer().qpidJms() || !(error instanceof BrokerError.Inequivalent mismatch)) {
            return false;
        }
        String property = mismatch.property();
        if (!spec.arguments().containsKey(property) && !List.of("durable", "auto_delete").contains(property)) {
            // The client does not know the arguments that the queue was created with.
            connection.session().topology().findQueue(spec.name(), channel.request(MethodId.QUEUE_DECLARE, done));
            return true;
        }
        if (property.equals("no-local") && connection.peer().isOwnSubscription(spec.name())) {
            recreate(spec, MethodId.QUEUE_DECLARE, done);
            return true;
        }
        return false;
    }

    /**
     * Runs {@code bind}, after replacing the durable subscription if its selector changes (JMS 1.1 §6.11.1). Before
     * AMQP 0-10 the client cannot query the old selector, so it leaves this to the broker.
     */
    void beforeBind(BindingSpec binding, Runnable bind) {
        String selector = selectorOf(binding);
        if (selector == null || !connection.peer().isOwnSubscription(binding.destination())) {
            bind.run();
            return;
        }
        int method = MethodId.QUEUE_BIND;
        connection.session().topology().findBindings(binding, channel.request(method, found -> {
            if (found.size() == 1 && selectorOf(found.getFirst()) instanceof String old && !old.equals(selector)) {
                connection.session().topology().describeQueue(
                        binding.destination(),
                        channel.request(method, spec -> recreate(spec, method, _ -> bind.run())));
            } else {
                bind.run();
            }
        }));
    }

    /** Fails if the subscription has a consumer. */
    private void recreate(QueueSpec spec, int method, Consumer<QueueStatus> done) {
        BrokerSession session = connection.session();
        session.topology().deleteQueue(spec.name(), true, false,
                channel.request(method, _ -> session.topology().declareQueue(spec, channel.request(method, done))));
    }

    private static @Nullable String selectorOf(BindingSpec binding) {
        return binding.arguments().get(ConsumerArguments.SELECTOR) instanceof String text ? text.strip() : null;
    }
}
