package io.sluicemq.broker.host;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.function.Consumer;

/**
 * Declares resources on the broker's behalf, without a session.
 *
 * @param origin names the source of the declarations in log lines
 */
public record BrokerQueueOwner(VirtualHost host, String origin) implements QueueOwner {

    public static final String USER = "(broker)";

    private static final UserPrincipal PRINCIPAL = UserPrincipal.named(USER, UserAccess.ALL);

    /** Declares a queue that the address settings require. Call on the host's home loop. */
    public static void declareForSettings(VirtualHost host, QueueSpec spec, Ownership ownership,
            Consumer<BrokerError> onFailure) {
        try {
            host.topology().declareQueue(new BrokerQueueOwner(host, "address-settings"), spec, ownership,
                    QueueOptions.parse(spec, host.name()), null,
                    new CrossLoopCallback<>(host.home().loop(), Callback.of(_ -> {}, onFailure)));
        } catch (QueueOptions.InvalidQueueArgumentException e) {
            throw new IllegalStateException("invalid arguments for queue '" + spec.name() + "'", e);
        }
    }

    @Override
    public UserPrincipal principal() {
        return PRINCIPAL;
    }

    @Override
    public Holder application() {
        return holder();
    }

    @Override
    public Holder holder() {
        return host.holder().user(USER);
    }

    @Override
    public LoopContext context() {
        return host.home();
    }

    @Override
    public void addOwnedQueue(QueueProxy queue) {
        throw new IllegalStateException("the broker declares no exclusive queues");
    }

    @Override
    public void removeOwnedQueue(QueueProxy queue) {
        throw new IllegalStateException("the broker declares no exclusive queues");
    }

    @Override
    public String toString() {
        return origin;
    }
}
