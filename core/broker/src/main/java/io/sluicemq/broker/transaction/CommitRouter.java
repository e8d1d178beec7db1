package io.sluicemq.broker.transaction;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.UnroutableHandler;
import io.sluicemq.base.Job;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.NewRoute;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.store.JournalReadCallback;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Routes the messages of a waiting commit again, one at a time, and reads those that are paged out. It fails the commit
 * where a message would otherwise miss a queue that its producer relies on. Owned by the session's loop.
 */
@LoopOwned
final class CommitRouter implements Job, JournalReadCallback {

    private final CommitRequest commit;
    private final LocalTransaction.Owner session;
    private final LoopStorage storage;
    private final Runnable done;
    private int index;
    private @Nullable Message read;

    CommitRouter(CommitRequest commit, Runnable done) {
        this.commit = commit;
        this.session = commit.transaction().session();
        this.storage = commit.transaction().here().storage();
        this.done = done;
    }

    @Override
    public boolean step() {
        if (!commit.isWaiting() || index == commit.all().size()) {
            done.run();
            return false;
        }
        PendingPublish publish = commit.all().get(index);
        if (!publish.hasOutdatedRoute(session.host().routeChanges())) {
            index++;
            return true;
        }
        if (publish.message() instanceof Message message) {
            route(message);
        } else {
            storage.reads().read(session.host().name(), this, new long[] {publish.recordPosition()}, 1,
                    publish.memoryBytes(), this);
        }
        return false;
    }

    @Override
    public void onRecord(long position, int type, ByteBuffer payload) {
        try {
            read = MessageRecord.decode(payload, session.host().config()::format, storage.journal().chunks()::find);
        } catch (MalformedRecordException e) {
            fail("a message cannot be decoded: " + e.getMessage());
        }
    }

    @Override
    public void onComplete(int records, @Nullable IOException failure) {
        Message message = read;
        read = null;
        if (message != null && commit.isWaiting()) {
            route(message);
        } else {
            fail("a message cannot be read: " + failure);
            done.run();
        }
    }

    private void route(Message message) {
        PendingPublish publish = commit.all().get(index);
        session.flow().routeFinder().find(message, requireNonNull(publish.terms()), publish.route().targets(),
                Callback.of(found -> {
                    if (commit.isWaiting()) {
                        follow(publish, message, found);
                    }
                    index++;
                    session.admission().jobs().submit(this);
                }, error -> {
                    session.admission().reject(commit, error);
                    done.run();
                }));
    }

    private void follow(PendingPublish publish, Message message, NewRoute current) {
        QueueProxy[] before = publish.route().targets();
        Set<QueueProxy> kept = Set.of(before);
        NewRoute found = current.without(queue -> commit.wasDroppedBy(queue) && !kept.contains(queue));
        boolean unroutable = current.route().size() == 0;
        if (unroutable && (session.isAdmin() || Arrays.stream(before).anyMatch(TransactionBuffer::outlivesConsumers))) {
            fail("'" + message.address() + "' has lost its last queue");
        } else if (publish.hasRecord() && found.addsQueuesTo(before)) {
            fail("a message that is paged out cannot follow '" + message.address() + "' to a new queue");
        } else {
            session.host().observer(storage.loop()).onRoutedAgain(publish.historyId(), before, found.route().targets());
            commit.buffer().follow(index, found);
            if (unroutable) {
                session.flow().onUnrouted(message, UnroutableHandler.CONFIRM);
            }
        }
    }

    /** Has no effect once the commit has ended. */
    private void fail(String reason) {
        session.admission().reject(commit,
                new BrokerError.Unavailable("the routes changed while the commit was blocked, and " + reason));
    }
}
