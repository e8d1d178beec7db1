package io.sluicemq.broker.session;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.topology.QueueOperation;
import io.sluicemq.api.topology.TopologyOperations.QueueLocks;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The queues that one channel has asked to lock. Owned by the session's loop; each queue records its own holder. */
@LoopOwned
final class QueueLockHolder implements QueueLocks {

    /** Covers a set entry and a name of the maximum length. */
    private static final long ENTRY_BYTES = 640;

    private final ServerSession session;
    private final Authorizer authorizer;
    private final Set<String> names = new HashSet<>(0);
    private int reservedEntries;

    QueueLockHolder(ServerSession session, Authorizer authorizer) {
        this.session = session;
        this.authorizer = authorizer;
    }

    /** May be called on any loop. */
    boolean belongsTo(ServerSession client) {
        return session == client;
    }

    @Override
    public void lock(String name, Callback<@Nullable Void> callback) {
        BrokerError error = authorizer.check(QueueOperation.SUSPEND, name) instanceof BrokerError refused
                ? refused
                : reserveEntry();
        if (error != null) {
            callback.onFailure(error);
        } else if (session.topology().accessibleQueue(name, callback) instanceof QueueProxy proxy) {
            names.add(name);
            session.runOn(proxy, callback, (queue, response) -> {
                if (session.topology().checkLock(queue) instanceof BrokerError locked) {
                    response.failed(queue.loop(), locked);
                } else {
                    queue.lockHolder(this);
                    response.done(queue.loop(), null);
                }
            });
        }
    }

    /** Forgets deleted queues whenever the reserved entries run out. */
    private @Nullable BrokerError reserveEntry() {
        if (names.size() < reservedEntries || names.removeIf(name -> session.host().table().queue(name) == null)) {
            return null;
        }
        int more = Math.max(1, reservedEntries / 2);
        BrokerError error = session.connectionMemory().reserve(more * ENTRY_BYTES);
        reservedEntries += error == null ? more : 0;
        return error;
    }

    @Override
    public void release(Runnable done) {
        Completion released = Completion.of(session.loop(), _ -> done.run());
        for (String name : names) {
            if (session.host().table().queue(name) instanceof QueueProxy proxy) {
                released.addPending();
                proxy.run(session.loop(), () -> {
                    if (proxy.queue().lockHolder() == this) {
                        proxy.queue().lockHolder(null);
                    }
                    released.succeed(proxy.queue().loop());
                });
            }
        }
        names.clear();
        session.connectionMemory().adjust(-reservedEntries * ENTRY_BYTES);
        reservedEntries = 0;
        released.seal();
    }
}
