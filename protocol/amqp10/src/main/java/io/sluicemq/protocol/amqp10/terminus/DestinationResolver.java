package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.Callback;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.PublishDestination.UnroutableOutcome;
import io.sluicemq.api.topology.Route;
import io.sluicemq.base.LoopOwned;

/** Parses a target address and passes it to the broker's resolver. */
@LoopOwned
final class DestinationResolver {

    private final AddressOperations addresses;
    private final boolean autoCreateQueues;

    DestinationResolver(BrokerSession client, boolean autoCreateQueues) {
        this.addresses = client.addresses();
        this.autoCreateQueues = autoCreateQueues;
    }

    void resolve(String address, DestinationKind kind, TerminusCallback<Route> callback) {
        Callback<Route> resolved = callback.after(callback::onSuccess);
        switch (LinkAddress.parse(address, kind)) {
            case LinkAddress.Invalid invalid -> callback.onFailure(Amqp10Error.invalid(invalid.reason()));
            case LinkAddress.Named named -> addresses.openRoute(named.destination(), autoCreateQueues, resolved);
            case LinkAddress.Exchange exchange -> {
                UnroutableOutcome outcome = exchange.rabbit() ? UnroutableOutcome.RELEASED : UnroutableOutcome.ACCEPTED;
                addresses.openRoute(new PublishDestination(exchange.name(), exchange.key(), outcome), resolved);
            }
        }
    }
}
