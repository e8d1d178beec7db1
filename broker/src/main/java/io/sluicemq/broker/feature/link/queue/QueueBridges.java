package io.sluicemq.broker.feature.link.queue;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.bridge.BridgeConsumerSpec;
import io.sluicemq.api.bridge.InDoubtMessages;
import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.BridgeRecord;
import io.sluicemq.broker.queue.checkpoint.RecoveredTransfers;
import io.sluicemq.broker.queue.dispatch.Dispatcher;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.paging.QueuePager;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** A queue's outbound streams and demand watches. A queue that no link uses has no instance. */
@LoopOwned
public final class QueueBridges {

    private final QueueState queue;
    private final Dispatcher dispatcher;

    /** The streams that have a consumer or in-doubt messages, by link. */
    private final Map<String, OutboundStream> streams = new LinkedHashMap<>(2);

    /** The last sequence number. All streams share it, so an idle stream needs no state. */
    private long lastNumber;

    private final DemandTracker demand;

    public QueueBridges(QueueState queue, Dispatcher dispatcher) {
        this.queue = queue;
        this.dispatcher = dispatcher;
        this.demand = new DemandTracker(this);
    }

    QueueState queue() {
        return queue;
    }

    Dispatcher dispatcher() {
        return dispatcher;
    }

    Map<String, OutboundStream> streams() {
        return streams;
    }

    long lastNumber() {
        return lastNumber;
    }

    void setLastNumber(long lastNumber) {
        this.lastNumber = lastNumber;
    }

    long nextNumber() {
        return ++lastNumber;
    }

    public DemandTracker demand() {
        return demand;
    }

    /** Creates a link's consumer and cancels its predecessor. The caller subscribes it to the queue. */
    public BridgeConsumer open(BridgeConsumerSpec spec, BridgeConsumer.Client client) {
        OutboundStream previous = streams.get(spec.link());
        if (previous != null && previous.consumer() != null) {
            previous.consumer().revoke("a newer connection of the link took over queue '" + queue.name() + "'");
        }
        OutboundStream stream = stream(spec.link(), spec.peerNode());
        BridgeConsumer consumer = new BridgeConsumer(this, stream, spec, client);
        stream.setConsumer(consumer);
        return consumer;
    }

    private OutboundStream stream(String link, String peerNode) {
        return streams.computeIfAbsent(link, name -> new OutboundStream(this, name, peerNode));
    }

    /** Offers links the messages that were kept for a consumer which may no longer take them. */
    public void rescan() {
        for (OutboundStream stream : streams.values()) {
            if (stream.consumer() != null) {
                stream.consumer().rescan();
            }
        }
        if (!queue.isRemoved()) {
            dispatcher.dispatch();
        }
    }

    /** Reports the in-doubt messages, and requeues those that {@code release} selects. */
    public void inDoubt(Predicate<InDoubtMessages> release, Consumer<InDoubtMessages> out) {
        for (OutboundStream stream : List.copyOf(streams.values())) {
            if (stream.hasInDoubt()) {
                InDoubtMessages messages = stream.describe();
                out.accept(messages);
                if (release.test(messages)) {
                    stream.releaseInDoubt();
                }
            }
        }
    }

    /** Called after the queue was deleted and its consumers were cancelled. */
    public void onRemoved() {
        List.copyOf(streams.values()).forEach(OutboundStream::releaseInDoubt);
        demand.onRemoved();
    }

    /** Reports the numbered messages for a checkpoint. */
    public void snapshot(Consumer<BridgeRecord.Transfers> out) {
        streams.values().forEach(stream -> stream.snapshot(out));
    }

    /** Turns the recovered in-doubt messages into unacknowledged ones, without reading them. */
    public void restore(RecoveredTransfers transfers, QueuePager pager) {
        lastNumber = transfers.lastNumber();
        QueueConsumer holder = new QueueLoopTarget(entry -> hold(transfers, entry), reason -> {})
                .newConsumer(queue, "in-doubt", null, ConnectionIdentity.named("link"));
        holder.end();
        for (int level = 0; level < queue.ready().levels() && !transfers.isEmpty(); level++) {
            for (var each : queue.ready().findRecovered(level, position -> transfers.at(position) != null).entrySet()) {
                dispatcher.deliverPaged(pager.extract(level, each.getKey(), each.getValue()), holder);
            }
        }
    }

    private void hold(RecoveredTransfers transfers, QueueEntry entry) {
        RecoveredTransfers.InDoubt transfer = requireNonNull(transfers.at(entry.position()));
        stream(transfer.link(), transfer.peerNode()).addInDoubt(transfer.number(), entry);
    }
}
