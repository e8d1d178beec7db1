package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.Callback;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.DeleteOnClose;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinks;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinksOrMessages;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoMessages;
import org.apache.qpid.protonj2.types.messaging.LifetimePolicy;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.jspecify.annotations.Nullable;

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

    void create(DestinationKind kind, @Nullable Map<Symbol, Object> properties, LinkKey creator,
            TerminusCallback<TemporaryDestination> callback) {
        Object requested = properties == null ? null : properties.get(LIFETIME_POLICY);
        Amqp10Error refusal = switch (requested) {
            case null -> null;
            case DeleteOnClose _,DeleteOnNoLinks _ -> null;
            case DeleteOnNoMessages _ -> unsupported("delete-on-no-messages");
            case DeleteOnNoLinksOrMessages _ -> unsupported("delete-on-no-links-or-messages");
            default -> Amqp10Error.invalid("the lifetime policy '" + requested + "' is unknown");
        };
        if (refusal != null) {
            callback.onFailure(refusal);
            return;
        }
        LifetimePolicy lifetime = requested instanceof LifetimePolicy policy ? policy : DeleteOnClose.getInstance();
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

    private static Amqp10Error unsupported(String policy) {
        return new Amqp10Error(
                AmqpError.NOT_IMPLEMENTED,
                "the lifetime policy " + policy + " is not supported; use delete-on-close or delete-on-no-links");
    }

    /** Adds a reference to the named node; returns null if it is not a dynamic node of this connection. */
    TemporaryDestination.@Nullable LinkRef link(String name, LinkKey key, TerminusExpiryPolicy expiry) {
        TemporaryDestination node = nodes.get(name);
        return node == null ? null : node.link(key, expiry);
    }

    /** Deletes the node if its lifetime ends with this link, then completes the callback. */
    void onLinkEnded(TemporaryDestination.@Nullable LinkRef link, LinkEndCause cause,
            TerminusCallback<@Nullable Void> callback) {
        if (link == null || !link.expires(cause) || !nodes.remove(link.node().name(), link.node())) {
            callback.onSuccess(null);
            return;
        }
        addresses.deleteTemporary(link.node().name(), callback.after(callback::onSuccess));
    }
}
