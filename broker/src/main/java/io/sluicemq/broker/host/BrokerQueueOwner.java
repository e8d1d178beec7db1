package io.sluicemq.broker.host;

import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.QueueProxy;

/**
 * Declares resources on the broker's behalf, without a session.
 *
 * @param origin names the source of the declarations in log lines
 */
public record BrokerQueueOwner(VirtualHost host, String origin) implements QueueOwner {

    public static final String USER = "(broker)";

    private static final UserPrincipal PRINCIPAL = UserPrincipal.named(USER, UserAccess.ALL);

    @Override
    public UserPrincipal principal() {
        return PRINCIPAL;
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
