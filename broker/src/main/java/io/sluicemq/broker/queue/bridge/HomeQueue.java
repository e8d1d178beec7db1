package io.sluicemq.broker.queue.bridge;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.bridge.BridgeConsumerSpec;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.BridgeRecord;
import io.sluicemq.broker.journal.StreamSequence;
import io.sluicemq.broker.queue.checkpoint.RecoveredTransfers;
import io.sluicemq.broker.queue.dispatch.AckHandler;
import io.sluicemq.broker.queue.entry.CopyListener;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A queue's part in serving the consumers of one shard from a home on another. At the home, a {@link LoanStream} for
 * each shard lends messages. On such a shard, a {@link CopyStream} stores their copies. Both outlive a change of the
 * setting until their messages are settled.
 *
 * <p>A consumer may have just left another shard with prefetched messages. A new consumer therefore waits behind a
 * <em>barrier</em> until each shard that may hold messages has answered a probe, which follows its returns.
 */
@LoopOwned
public final class HomeQueue implements CopyListener {

    /** How long a request waits for the barrier before it is answered. A new consumer then waits without it. */
    static final long RESPONSE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** The home dispatches the messages, and does not know the connections that published them on other shards. */
    private static final String NO_LOCAL_REFUSAL = "a no-local consumer must connect to the queue's home shard";

    private final class Barrier {
        final long probe = ++probes;
        final QueueConsumer consumer;
        /** The consumer's own shard, whose commands are in order anyway; null for a local consumer. */
        final @Nullable LoanStream own;
        /** Receives whether the barrier was passed; null once it has run. */
        @Nullable
        Consumer<Boolean> response;
        Loop.@Nullable Timer timer;

        Barrier(QueueConsumer consumer, @Nullable LoanStream own, @Nullable Consumer<Boolean> response) {
            this.consumer = consumer;
            this.own = own;
            this.response = response;
        }

        Stream<LoanStream> awaited() {
            return lenders.values().stream().filter(each -> each != own && each.delays(probe));
        }

        void respond(boolean passed) {
            if (timer != null) {
                timer.cancel();
            }
            if (response instanceof Consumer<Boolean> pending) {
                response = null;
                pending.accept(passed);
            }
        }
    }

    final QueueBridges links;
    final QueueState queue;
    final AckHandler acks;
    final ShardChannels channels;

    /** The value of the latest probe. */
    long probes;

    private final Map<String, LoanStream> lenders = new LinkedHashMap<>(2);
    private final Map<Long, CopyStream> borrowers = new LinkedHashMap<>(2);
    private final Set<Barrier> barriers = new LinkedHashSet<>(0);
    /** The stream from the home; null if this shard is the home or the queue is partitioned. */
    private @Nullable CopyStream remote;

    HomeQueue(QueueBridges links, AckHandler acks, ShardChannels channels) {
        this.links = links;
        this.queue = links.queue;
        this.acks = acks;
        this.channels = channels;
        channels.queues.add(this);
        queue.copies = this;
    }

    /** Makes the consumers receive from another shard, or from this queue if {@code shard} is null. */
    public void setRemoteHome(@Nullable String shard) {
        CopyStream next = shard == null ? null : borrower(StreamSequence.idOfCopies(shard));
        if (next != remote && !queue.isRemoved()) {
            links.dispatcher.dispatchAfter(() -> {
                CopyStream previous = remote;
                remote = next;
                if (previous != null) {
                    previous.closeRelays();
                }
                List.copyOf(queue.consumers.all()).forEach(this::onSubscribed);
                if (shard != null && channels.find(shard) instanceof ShardChannel channel) {
                    onOpened(channel);
                }
            });
        }
    }

    /** Takes over the copies of homes that are no longer shards. */
    public void onListChanged(ShardList list) {
        List<Long> ids = list.shards().stream().map(each -> StreamSequence.idOfCopies(each.name())).toList();
        borrowers.forEach((id, stream) -> {
            if (!ids.contains(id)) {
                stream.onHomeRemoved();
            }
        });
    }

    private CopyStream borrower(long id) {
        return borrowers.computeIfAbsent(id, _ -> new CopyStream(this, id));
    }

    private LoanStream lender(String shard) {
        return lenders.computeIfAbsent(shard, _ -> new LoanStream(this, shard));
    }

    // ---- local consumers

    /** Subscribes a client's consumer; {@code response} receives the error, or null. */
    public void subscribe(QueueConsumer consumer, Consumer<@Nullable BrokerError> response) {
        if (remote != null && !consumer.spec().noLocal()) {
            remote.relay(consumer).subscribe(response);
        } else {
            admit(consumer, null, response);
        }
    }

    /** Makes a subscribed consumer receive from the home, if that is another shard. */
    void onSubscribed(QueueConsumer consumer) {
        if (remote != null && consumer.spec().noLocal()) {
            queue.cancel(consumer);
            consumer.send(queue.loop(), () -> consumer.sink().onCancelled(NO_LOCAL_REFUSAL));
        } else if (remote != null && consumer.isClient() && !consumer.isAdmin() && remote.find(consumer) == null) {
            remote.relay(consumer).subscribe(null);
        }
    }

    public void onEnded(QueueConsumer consumer) {
        if (remote != null && remote.find(consumer) instanceof ConsumerRelay relay) {
            relay.close();
        }
    }

    /** Returns false if the queue must drain the consumer itself. */
    public boolean drain(QueueConsumer consumer, Runnable callback) {
        if (remote != null && remote.find(consumer) instanceof ConsumerRelay relay) {
            relay.drain(callback);
            return true;
        }
        return false;
    }

    public void get(QueueConsumer receiver, Runnable ifEmpty) {
        if (remote != null) {
            remote.relay(receiver).get(ifEmpty);
        } else {
            get(receiver, null, ifEmpty);
        }
    }

    /** Called whenever a consumer's credit may have changed. */
    public void onDemandChanged() {
        if (remote != null) {
            remote.onDemandChanged();
        }
    }

    @Override
    public boolean onSettled(QueueEntry entry, Outcome outcome) {
        for (CopyStream each : borrowers.values()) {
            if (each.holds(entry)) {
                return each.onSettled(entry, outcome);
            }
        }
        return false;
    }

    // ---- the barrier

    void admit(QueueConsumer consumer, @Nullable LoanStream own, Consumer<@Nullable BrokerError> response) {
        await(new Barrier(consumer, own, _ -> finishSubscribe(consumer, response)));
    }

    /** The consumer may have been cancelled, and the setting changed, while it waited. */
    void finishSubscribe(QueueConsumer consumer, Consumer<@Nullable BrokerError> response) {
        BrokerError error;
        if (consumer.hasEnded()) {
            error = new BrokerError.Unavailable("the consumer was cancelled");
        } else if (remote != null && consumer.spec().noLocal()) {
            error = new BrokerError.InvalidArgument(
                    BrokerError.Kind.QUEUE, queue.name(), queue.account().virtualHost(), "no-local", NO_LOCAL_REFUSAL);
        } else {
            error = queue.subscribe(consumer);
        }
        if (error == null) {
            onSubscribed(consumer);
        } else {
            consumer.end();
            onEnded(consumer);
        }
        response.accept(error);
    }

    void get(QueueConsumer receiver, @Nullable LoanStream own, Runnable ifEmpty) {
        await(new Barrier(receiver, own, passed -> {
            if (passed && !queue.isPaused()) {
                links.dispatcher.get(receiver, ifEmpty);
            } else {
                ifEmpty.run();
            }
        }));
    }

    /** Keeps the standby consumers from taking over while the active one's messages are in doubt. */
    void withholdStandby() {
        for (QueueConsumer each : List.copyOf(queue.consumers.all())) {
            if (queue.consumers.isStandby(each)) {
                await(new Barrier(each, null, null));
            }
        }
    }

    private void await(Barrier barrier) {
        barrier.consumer.withheld++;
        barriers.add(barrier);
        checkBarriers();
        if (barrier.response != null) {
            barrier.timer = queue.loop().schedule(RESPONSE_NANOS, () -> barrier.respond(false));
        }
    }

    void checkBarriers() {
        for (Barrier each : List.copyOf(barriers)) {
            // A shard can begin to delay a barrier later, with its first consumer or a new session.
            each.awaited().forEach(LoanStream::probe);
            boolean passed = each.consumer.browses() || queue.isRemoved() || each.awaited().findAny().isEmpty();
            if (passed || each.awaited().anyMatch(LoanStream::hasInDoubt)) {
                each.respond(passed);
            }
            if ((passed || each.response == null && each.consumer.hasEnded()) && barriers.remove(each)) {
                each.consumer.withheld--;
                links.dispatcher.reoffer(each.consumer);
            }
        }
    }

    // ---- connections

    void onOpened(ShardChannel channel) {
        if (lenders.get(channel.shard()) instanceof LoanStream lender) {
            lender.solicit();
        }
        if (borrowers.get(StreamSequence.idOfCopies(channel.shard())) instanceof CopyStream borrower) {
            borrower.onOpened(channel);
        }
    }

    void onClosed(ShardChannel channel) {
        if (lenders.get(channel.shard()) instanceof LoanStream lender) {
            lender.detach();
        }
        if (borrowers.get(StreamSequence.idOfCopies(channel.shard())) instanceof CopyStream borrower) {
            borrower.onClosed();
        }
    }

    public void onCommands(ShardChannel channel, HomeCommand.Batch batch) {
        if (batch.isForHome()) {
            lender(channel.shard()).onCommands(channel, batch);
        } else {
            borrower(StreamSequence.idOfCopies(channel.shard())).onCommands(channel, batch);
        }
    }

    /** Retains the copy's body if it needs it. */
    public void onCopy(ShardChannel channel, CopyHeader header, Message copy) {
        borrower(StreamSequence.idOfCopies(channel.shard())).onCopy(header, copy);
    }

    /** Returns the unacknowledged messages that a connected shard also counts, as copies. */
    public List<QueueEntry> lent() {
        return lenders.values().stream().flatMap(each -> each.attachedLoans().stream()).toList();
    }

    // ---- storage

    Collection<LoanStream> lenders() {
        return List.copyOf(lenders.values());
    }

    void snapshot(Consumer<BridgeRecord.Transfers> out) {
        lenders.values().forEach(each -> each.snapshot(out));
        borrowers.values().forEach(each -> each.snapshot(out));
    }

    /** Returns whether a recovered link belongs to this class. */
    static boolean ownsLink(String link) {
        return StreamSequence.isCopyLink(link) || BridgeConsumerSpec.isLoanLink(link);
    }

    void restoreMark(String link, long mark) {
        borrower(StreamSequence.idOfLink(link)).restoreMark(mark);
    }

    /** @param prepared whether an XA branch has consumed the message */
    void restore(RecoveredTransfers.InDoubt transfer, QueueEntry entry, boolean prepared) {
        if (StreamSequence.isCopyLink(transfer.link())) {
            borrower(StreamSequence.idOfLink(transfer.link())).restore(transfer.number(), entry, prepared);
        } else {
            lender(transfer.peerNode()).restore(transfer.number(), entry);
        }
    }

    void onRemoved() {
        channels.queues.remove(this);
        lenders().forEach(LoanStream::onRemoved);
        List.copyOf(borrowers.values()).forEach(CopyStream::onRemoved);
        checkBarriers();
    }
}
