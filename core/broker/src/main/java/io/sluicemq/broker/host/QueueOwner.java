package io.sluicemq.broker.host;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.QueueProxy;

/** A session that declares queues. It owns those that are exclusive or are deleted with its connection. */
public interface QueueOwner extends ConnectionIdentity {

    UserPrincipal principal();

    @Override
    Holder holder();

    /** Returns the holder below which its queues and definitions are charged. May be called on any loop. */
    Holder application();

    /** The session's loop, which hosts its owned queues and on which the methods below are called. */
    LoopContext context();

    void addOwnedQueue(QueueProxy queue);

    void removeOwnedQueue(QueueProxy queue);
}
