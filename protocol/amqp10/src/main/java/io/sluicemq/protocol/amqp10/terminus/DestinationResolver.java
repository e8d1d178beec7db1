package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.Callback;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.QualifiedQueueName;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.address.AddressResolver;
import io.sluicemq.protocol.common.address.PublishDestination;
import io.sluicemq.protocol.common.address.PublishDestination.UnroutableOutcome;
import org.jspecify.annotations.Nullable;

/** Applies the AMQP 1.0 address syntax on top of the {@link AddressResolver}. */
@LoopOwned
final class DestinationResolver {

    private final AddressResolver resolver;
    private final AddressOperations addresses;

    DestinationResolver(BrokerSession client, boolean autoCreateQueues) {
        this.resolver = new AddressResolver(client, autoCreateQueues);
        this.addresses = client.addresses();
    }

    /** Returns null unless the address is a fully qualified queue name. */
    @Nullable
    QualifiedQueueName qualifiedName(LinkAddress address) {
        return switch (address) {
            case LinkAddress.Name name -> addresses.qualifiedName(name.name(), false);
            case LinkAddress.Queue queue when queue.create() -> addresses.qualifiedName(queue.name(), false);
            case LinkAddress.Topic topic when !topic.exchangeOnly() -> addresses.qualifiedName(topic.name(), true);
            default -> null;
        };
    }

    AddressResolver resolver() {
        return resolver;
    }

    void resolve(String address, DestinationKind kind, TerminusCallback<PublishDestination> callback) {
        Callback<PublishDestination> resolved = Callback.of(callback::onSuccess, callback::onBrokerError);
        LinkAddress parsed = LinkAddress.parse(address, kind);
        QualifiedQueueName qualified = qualifiedName(parsed);
        if (qualified != null) {
            resolver.qualifiedQueue(qualified, resolved);
            return;
        }
        switch (parsed) {
            case LinkAddress.Invalid invalid -> callback.onFailure(Amqp10Error.invalid(invalid.reason()));
            case LinkAddress.Name name when isExchangeOnly(name.name()) -> resolver.topic(name.name(), true, resolved);
            case LinkAddress.Name name -> resolver.queue(name.name(), true, resolved);
            case LinkAddress.Queue queue -> resolver.queue(queue.name(), queue.create(), resolved);
            case LinkAddress.Topic topic -> resolver.topic(topic.name(), topic.exchangeOnly(), resolved);
            case LinkAddress.Exchange exchange -> {
                UnroutableOutcome outcome = exchange.rabbit() ? UnroutableOutcome.RELEASED : UnroutableOutcome.ACCEPTED;
                resolver.exchange(new PublishDestination(exchange.name(), exchange.key(), outcome), resolved);
            }
        }
    }

    /** Returns whether the name belongs to an exchange and not also to a queue. */
    boolean isExchangeOnly(String name) {
        return resolver.exchangeExists(name) && !addresses.queueExists(name);
    }
}
