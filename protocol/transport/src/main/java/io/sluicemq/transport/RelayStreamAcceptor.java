package io.sluicemq.transport;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import io.sluicemq.base.resource.ConnectionTable;
import io.sluicemq.base.resource.Holder;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Admits the streams of one {@link RelayTrunk} to the {@link SocketBudget} in order, as a listener admits sockets. */
@LoopOwned
final class RelayStreamAcceptor implements Consumer<RelayStream> {

    private final NettyLoop loop;
    private final SocketBudget budget;
    private final String source;
    private final int backlog;
    private final BiConsumer<RelayStream, SocketAccount> service;
    private final SequencedSet<RelayStream> waiting = new LinkedHashSet<>();
    private final Runnable onAvailable = this::admitLater;
    private final OneShotTimer retry;
    private final AtomicInteger saturatedTrunks;
    private boolean saturated;
    private boolean admitting;

    /**
     * @param source the address of the follower
     * @param backlog the number of streams that may wait; further ones are closed
     * @param saturatedTrunks includes this trunk while one of its streams waits
     */
    RelayStreamAcceptor(NettyLoop loop, SocketBudget budget, String source, int backlog, AtomicInteger saturatedTrunks,
            BiConsumer<RelayStream, SocketAccount> service) {
        this.loop = loop;
        this.budget = budget;
        this.source = source;
        this.backlog = backlog;
        this.saturatedTrunks = saturatedTrunks;
        this.service = service;
        this.retry = new OneShotTimer(loop);
    }

    @Override
    public void accept(RelayStream stream) {
        if (waiting.size() < backlog) {
            waiting.add(stream);
            admitWaiting();
        } else {
            stream.unsafe().closeForcibly();
        }
    }

    private void admitWaiting() {
        if (!admitting) {
            admitting = true;
            loop.jobs(Holder.CLUSTER).run(this::admitNext);
        }
    }

    private boolean admitNext() {
        boolean full = false;
        if (!waiting.isEmpty()) {
            if (!waiting.getFirst().isOpen()) {
                waiting.removeFirst();
            } else if (budget.admitOrWait(source, false, true, onAvailable) instanceof SocketAccount account) {
                loop.failures().runGuarded(() -> service.accept(waiting.removeFirst(), account));
            } else {
                retry.start(ConnectionTable.RETRY_NANOS, this::admitWaiting);
                full = true;
            }
        }
        admitting = !full && !waiting.isEmpty();
        if (!admitting && saturated != full) {
            saturated = full;
            saturatedTrunks.addAndGet(saturated ? 1 : -1);
        }
        return admitting;
    }

    /** May be called on any thread. */
    private void admitLater() {
        try {
            loop.execute(this::admitWaiting);
        } catch (RejectedExecutionException e) {
            // The loop has stopped, and has closed the trunk.
        }
    }
}
