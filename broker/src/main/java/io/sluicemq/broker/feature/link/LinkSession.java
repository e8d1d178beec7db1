package io.sluicemq.broker.feature.link;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.ProducerOperations;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.QueueOperation;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.AdmissionController;
import io.sluicemq.broker.flow.MulticastAccounts;
import io.sluicemq.broker.host.QueueOwner;
import io.sluicemq.broker.host.VirtualHost;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The session state and services that link operations use. */
public interface LinkSession extends BrokerSession, QueueOwner {

    VirtualHost host();

    @Override
    Producers producers();

    String user();

    /** Returns null if the user may read the queue. */
    BrokerError.@Nullable AccessRefused checkRead(String queue);

    /** Returns why the user cannot perform an operation on a queue, or null. */
    @Nullable
    BrokerError check(QueueOperation operation, String queue);

    /** The steps of a publish, which a link runs separately. */
    interface Producers extends ProducerOperations {

        AdmissionController admission();

        /** Returns whether a message is addressed to a temporary destination, which need not be on this broker. */
        boolean isReply(Message message);

        /** Authorizes and routes a message; returns a {@link RoutingResult} or a refusal. */
        PublishResult route(Message message);

        /** Returns the queues that any of a message's copies reaches, or a refusal if every copy is refused. */
        PublishResult routeAll(List<Message> copies);

        /** Publishes an authorized message; {@code multicast} is the account of its topic or exchange, or null. */
        void publishRouted(
                Message message,
                RoutingResult route,
                @Nullable MulticastAccounts multicast,
                Completion completion,
                Producer producer,
                boolean onCredit);
    }
}
