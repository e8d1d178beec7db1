package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.AddressOperations;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.TopologyOperations;
import io.sluicemq.api.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.TemporaryDestination.Lifetime;
import io.sluicemq.protocol.amqp10.terminus.TemporaryDestination.LinkKey;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.DeleteOnClose;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinks;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinksOrMessages;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoMessages;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/**
 * Creates and deletes a connection's dynamic nodes. A temporary queue is exclusive: any connection can publish to it,
 * but only its owner can consume. A temporary topic is a fanout exchange.
 */
@LoopOwned
final class TemporaryDestinationRegistry {

    static final Symbol LIFETIME_POLICY = Symbol.valueOf("lifetime-policy");

    private final TopologyOperations client;
    private final Supplier<String> names;
    private final Map<String, TemporaryDestination> nodes = new HashMap<>();

    TemporaryDestinationRegistry(TopologyOperations client, Supplier<String> names) {
        this.client = client;
        this.names = names;
    }

    void create(DestinationKind kind, Map<Symbol, Object> properties, LinkKey creator,
            TerminusCallback<TemporaryDestination> callback) {
        Lifetime lifetime;
        try {
            lifetime = lifetime(properties == null ? null : properties.get(LIFETIME_POLICY));
        } catch (InvalidTerminusException e) {
            callback.onFailure(e.error());
            return;
        }
        if (kind.isTopic()) {
            String name = TopologyOperations.TEMPORARY_TOPIC_PREFIX + names.get();
            client.declareExchange(
                    new ExchangeSpec(name, "fanout", false, false, false, Map.of()),
                    BrokerCallbackAdapter.chain(callback, declared -> callback
                            .onSuccess(register(new TemporaryDestination(name, true, lifetime, creator)))));
        } else {
            client.declareQueue(
                    new QueueSpec("", false, true, false, AddressOperations.WITH_PRIORITIES),
                    BrokerCallbackAdapter.chain(callback, status -> callback.onSuccess(
                            register(new TemporaryDestination(status.name(), false, lifetime, creator)))));
        }
    }

    private TemporaryDestination register(TemporaryDestination node) {
        nodes.put(node.name(), node);
        return node;
    }

    private static Lifetime lifetime(Object policy) throws InvalidTerminusException {
        return switch (policy) {
            case null -> Lifetime.CREATING_LINK;
            case DeleteOnClose close -> Lifetime.CREATING_LINK;
            case DeleteOnNoLinks links -> Lifetime.ANY_LINK;
            case DeleteOnNoMessages messages ->
                throw new InvalidTerminusException(unsupported("delete-on-no-messages"));
            case DeleteOnNoLinksOrMessages either ->
                throw new InvalidTerminusException(unsupported("delete-on-no-links-or-messages"));
            default -> throw new InvalidTerminusException(
                    Amqp10Error.invalid("the lifetime policy '" + policy + "' is unknown"));
        };
    }

    private static Amqp10Error unsupported(String policy) {
        return new Amqp10Error(
                AmqpError.NOT_IMPLEMENTED,
                "the lifetime policy " + policy + " is not supported; use delete-on-close or delete-on-no-links");
    }

    /** Adds a reference to the named node; returns null if it is not a dynamic node of this connection. */
    TemporaryDestination.LinkRef link(String name, LinkKey key, TerminusExpiryPolicy expiry) {
        TemporaryDestination node = nodes.get(name);
        return node == null ? null : node.link(key, expiry);
    }

    /** Deletes the node if its lifetime ends with this link, then completes the callback. */
    void onLinkEnded(TemporaryDestination.LinkRef link, LinkEndCause cause, TerminusCallback<Void> callback) {
        if (link == null || !link.expires(cause) || !nodes.remove(link.node().name(), link.node())) {
            callback.onSuccess(null);
            return;
        }
        delete(link.node(), callback);
    }

    private void delete(TemporaryDestination node, TerminusCallback<Void> callback) {
        if (node.isTopic()) {
            client.deleteExchange(node.name(), false,
                    new BrokerCallbackAdapter<>(callback::onSuccess, error -> onDeleteFailed(error, callback)));
        } else {
            client.deleteQueue(
                    node.name(), false, false, new BrokerCallbackAdapter<>(count -> callback.onSuccess(null),
                            error -> onDeleteFailed(error, callback)));
        }
    }

    private static void onDeleteFailed(BrokerError error, TerminusCallback<Void> callback) {
        if (error instanceof BrokerError.NotFound) {
            callback.onSuccess(null);
        } else {
            callback.onFailure(Amqp10Error.of(error));
        }
    }

    /** Deletes the temporary topics on connection close. The broker session deletes the exclusive queues. */
    void clear() {
        for (TemporaryDestination node : List.copyOf(nodes.values())) {
            if (node.isTopic()) {
                client.deleteExchange(node.name(), false, BrokerCallbackAdapter.ignore());
            }
        }
        nodes.clear();
    }
}
