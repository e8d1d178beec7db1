package io.sluicemq.protocol.common.address;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.Route;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/** Translates a connection's JMS destinations to the broker's, which {@link AddressOperations} resolves. */
@LoopOwned
public final class JmsDestinations {

    private final BrokerSession session;
    private final AddressOperations addresses;
    private final boolean autoCreateQueues;

    public JmsDestinations(BrokerSession session, boolean autoCreateQueues) {
        this.session = session;
        this.addresses = session.addresses();
        this.autoCreateQueues = autoCreateQueues;
    }

    /** Returns a producer's route after checking its permission; see {@link AddressOperations#openRoute}. */
    public void resolve(JmsDestination destination, Callback<Route> callback) {
        addresses.openRoute(toDestination(destination), autoCreateQueues, callback);
    }

    /** Returns a consumer's queue, or null for a topic; see {@link AddressOperations#openSource}. */
    void openSource(JmsDestination destination, Callback<@Nullable String> callback) {
        addresses.openSource(toDestination(destination), autoCreateQueues, callback);
    }

    public Destination toDestination(JmsDestination destination) {
        RoutingType type = destination.topic() ? RoutingType.MULTICAST : RoutingType.ANYCAST;
        return destination.temporary()
                ? Destination.exact(brokerName(destination), type)
                : Destination.address(destination.name(), type);
    }

    private boolean failIfInvalid(JmsDestination destination, Callback<?> callback) {
        String name = brokerName(destination);
        if (!name.isEmpty() && PublishDestination.fits(name)) {
            return false;
        }
        callback.onFailure(new BrokerError.InvalidArgument(
                destination.topic() ? BrokerError.Kind.EXCHANGE : BrokerError.Kind.QUEUE,
                name.substring(0, Math.min(name.length(), PublishDestination.MAX_KEY_BYTES)),
                session.virtualHost(),
                "name",
                "must have 1 to " + PublishDestination.MAX_KEY_BYTES + " bytes"));
        return true;
    }

    /** Returns the name that other protocols use. It differs only for a temporary topic that its client named. */
    public String brokerName(JmsDestination destination) {
        String name = destination.name();
        return destination.topic() && destination.temporary()
                && !name.startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX)
                        ? addresses.temporaryTopicName(name)
                        : name;
    }

    /** Creates a temporary destination from an ID that the client chose, and returns its name in the broker. */
    public void createTemporary(JmsDestination destination, Callback<String> callback) {
        if (failIfInvalid(destination, callback)) {
            return;
        }
        if (!destination.topic()) {
            session.topology().declareTemporaryQueue(destination.name(), AddressOperations.WITH_PRIORITIES,
                    Callback.of(status -> callback.onSuccess(status.name()), callback::onFailure));
        } else {
            addresses.createTemporaryTopic(destination.name(), callback);
        }
    }

    public boolean exchangeExists(String exchange) {
        return session.producers().checkExchange(exchange) != PublishRefusal.NO_EXCHANGE;
    }
}
