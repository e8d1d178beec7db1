package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.Callback;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.TemporaryDestination.Lifetime;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.DeleteOnClose;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinks;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinksOrMessages;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoMessages;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/** Ties the lifetime of a connection's temporary destinations (dynamic nodes) to its links. */
@LoopOwned
final class TemporaryDestinationRegistry {

    static final Symbol LIFETIME_POLICY = Symbol.valueOf("lifetime-policy");

    private final AddressOperations addresses;
    private final Supplier<String> names;
    private final Map<String, TemporaryDestination> nodes = new HashMap<>();

    TemporaryDestinationRegistry(AddressOperations addresses, Supplier<String> names) {
        this.addresses = addresses;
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
        Callback<String> created = callback.after(name -> {
            TemporaryDestination node = new TemporaryDestination(name, kind.isTopic(), lifetime, creator);
            nodes.put(name, node);
            callback.onSuccess(node);
        });
        if (kind.isTopic()) {
            addresses.createTemporaryTopic(names.get(), created);
        } else {
            addresses.createTemporaryQueue(created);
        }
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
        addresses.deleteTemporary(link.node().name(), callback.after(callback::onSuccess));
    }
}
