package io.sluicemq.simulation;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Producer;
import io.sluicemq.broker.engine.EngineView.Waiting;
import io.sluicemq.broker.flow.Ticket;
import io.sluicemq.testkit.ManualLoop;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** A producer, like a channel, that tracks its blocked publishes. Owned by the client's loop. */
final class Outlet extends Producer {

    private final String name;
    private final Statistics statistics;
    private final boolean mayBeRefused;
    /** Parked publishes without a confirm yet, in order. */
    private final Map<Sent, Ticket.Holder> parked = new LinkedHashMap<>();
    private boolean held;
    private long refusedUnconfirmed;
    private int seenParked;

    Outlet(ManualLoop loop, String name, Statistics statistics, boolean mayBeRefused) {
        super(loop);
        this.name = name;
        this.statistics = statistics;
        this.mayBeRefused = mayBeRefused;
    }

    boolean isHeld() {
        return held;
    }

    /** Records a parked publish and its blocked request. */
    void waits(Sent sent, Ticket.Holder holder) {
        parked.put(sent, holder);
    }

    boolean isKnown(Ticket.Holder holder) {
        return parked.containsValue(holder);
    }

    void answered(Sent sent) {
        parked.remove(sent);
    }

    /** May include admitted publishes that requested no confirm. */
    Set<Sent> parked() {
        return parked.keySet();
    }

    /** Matches parked publishes with the broker's at quiescence. Only those that requested no confirm may be absent. */
    Map<Sent, Waiting> found(List<Waiting> waiting) {
        Map<Ticket.Holder, Waiting> left = new IdentityHashMap<>();
        waiting.forEach(each -> left.put(each.holder(), each));
        Map<Sent, Waiting> found = new HashMap<>();
        parked.forEach((sent, holder) -> {
            Waiting each = left.remove(holder);
            Broken.unless(each != null || !sent.confirmed, "%s was parked and not answered, but does not wait", sent);
            if (each != null) {
                Broken.unless(each.bytes() == sent.bytes && sent.addresses().containsAll(each.queues()),
                        "%s of %d bytes waits for %s with %d bytes", sent, sent.bytes, each.queues(), each.bytes());
                found.put(sent, each);
            }
        });
        Broken.unless(left.isEmpty(), "%s waits for %s that it does not know of", name, left.values());
        parked.keySet().retainAll(found.keySet());
        return found;
    }

    long refusedUnconfirmed() {
        return refusedUnconfirmed;
    }

    @Override
    protected void paced(boolean hold) {
        held = hold;
    }

    @Override
    public String description() {
        return name;
    }

    @Override
    protected void parkedChanged() {
        Broken.unless(loop().isCurrent(), "%s was notified of parked publishes on the wrong loop", name);
        Broken.unless(parkedMessages() >= 0 && parkedBytes() >= 0, "%s has %d parked messages of %d bytes", name,
                parkedMessages(), parkedBytes());
        Broken.unless(parkedMessages() > 0 == (latestHold() != null), "%s has %d parked messages, and %s", name,
                parkedMessages(), latestHold());
        if (parkedMessages() > seenParked) {
            statistics.waits();
        } else {
            statistics.unparked();
        }
        seenParked = parkedMessages();
        if (seenParked == 0) {
            parked.keySet().removeIf(sent -> !sent.confirmed);
        }
    }

    @Override
    public void refused(BrokerError error) {
        Broken.unless(mayBeRefused && error instanceof BrokerError.AddressFull, "a publish was refused: %s", error);
        Broken.unless(loop().isCurrent(), "%s was notified of a rejection on the wrong loop", name);
        refusedUnconfirmed++;
        statistics.refused();
    }

    @Override
    public String toString() {
        return name;
    }
}
