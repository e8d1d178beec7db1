package io.sluicemq.broker.queue.bridge;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.ArrayList;
import java.util.List;

/** One end of a session between a home queue and a shard. It sends the commands of an iteration as one batch. */
@LoopOwned
final class HomeSession {

    final ShardChannel channel;
    final long id;

    private final QueueState queue;
    private List<HomeCommand> unsent = new ArrayList<>();
    private boolean suspended;
    private boolean closed;

    HomeSession(QueueState queue, ShardChannel channel, long id) {
        this.queue = queue;
        this.channel = channel;
        this.id = id;
    }

    void send(HomeCommand command) {
        if (unsent.isEmpty()) {
            queue.loop().atIterationEnd(this::flush);
        }
        unsent.add(command);
    }

    /** Sends nothing until the queue's changes so far are durable. */
    void awaitJournal() {
        suspended = true;
        queue.journal.whenDurable(() -> {
            suspended = false;
            queue.loop().atIterationEnd(this::flush);
        });
    }

    void flush() {
        if (!suspended && !unsent.isEmpty()) {
            HomeCommand.Batch batch = new HomeCommand.Batch(id, unsent);
            unsent = new ArrayList<>();
            if (!closed) {
                channel.send(queue.loop(), queue.name(), batch);
            }
        }
    }

    void close() {
        closed = true;
    }
}
