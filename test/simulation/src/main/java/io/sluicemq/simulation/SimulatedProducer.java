package io.sluicemq.simulation;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.broker.engine.EngineInspector.BlockedRequestView;
import io.sluicemq.broker.flow.AdmissionRequest;
import io.sluicemq.testkit.ManualLoop;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** A producer, like a channel, that tracks its blocked publishes. Owned by the client's loop. */
final class SimulatedProducer extends Producer {

    private final String name;
    private final SimulationStatistics statistics;
    private final boolean mayBeRefused;
    /** Parked publishes without a confirm yet, in order. */
    private final Map<PublishedMessageModel, AdmissionRequest> parked = new LinkedHashMap<>();
    private boolean throttled;
    private int seenParked;

    SimulatedProducer(ManualLoop loop, String name, SimulationStatistics statistics, boolean mayBeRefused) {
        super(loop);
        this.name = name;
        this.statistics = statistics;
        this.mayBeRefused = mayBeRefused;
    }

    boolean isThrottled() {
        return throttled;
    }

    /** Records a parked publish and its blocked request. */
    void waits(PublishedMessageModel sent, AdmissionRequest holder) {
        parked.put(sent, holder);
    }

    boolean isKnown(AdmissionRequest holder) {
        return parked.containsValue(holder);
    }

    void onResponse(PublishedMessageModel sent) {
        parked.remove(sent);
    }

    /** May include admitted publishes that requested no confirm. */
    Set<PublishedMessageModel> parked() {
        return parked.keySet();
    }

    /** Matches parked publishes with the broker's at quiescence. Only those that requested no confirm may be absent. */
    Map<PublishedMessageModel, BlockedRequestView> found(List<BlockedRequestView> waiting) {
        Map<AdmissionRequest, BlockedRequestView> left = new IdentityHashMap<>();
        waiting.forEach(each -> left.put(each.holder(), each));
        Map<PublishedMessageModel, BlockedRequestView> found = new HashMap<>();
        parked.forEach((sent, holder) -> {
            BlockedRequestView each = left.remove(holder);
            InvariantViolationError.unless(each != null || !sent.confirmed,
                    "%s is parked and unconfirmed, but not blocked", sent);
            if (each != null) {
                InvariantViolationError.unless(
                        each.bytes() == sent.bytes && sent.addresses().containsAll(each.queues()),
                        "%s of %d bytes waits for %s with %d bytes", sent, sent.bytes, each.queues(), each.bytes());
                found.put(sent, each);
            }
        });
        InvariantViolationError.unless(left.isEmpty(), "%s has unexpected blocked requests: %s", name, left.values());
        parked.keySet().retainAll(found.keySet());
        return found;
    }

    @Override
    protected void onThrottleChanged(boolean hold) {
        throttled = hold;
    }

    @Override
    public String description() {
        return name;
    }

    @Override
    protected void onParkedChanged() {
        InvariantViolationError.unless(loop().isCurrent(), "%s was notified of parked publishes on the wrong loop",
                name);
        InvariantViolationError.unless(parkedMessages() >= 0 && parkedBytes() >= 0,
                "%s has %d parked messages of %d bytes", name,
                parkedMessages(), parkedBytes());
        InvariantViolationError.unless(parkedMessages() > 0 == (blockedReason() != null),
                "%s has %d parked messages, and %s", name,
                parkedMessages(), blockedReason());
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
    public void onRejected(BrokerError error) {
        InvariantViolationError.unless(mayBeRefused && error instanceof BrokerError.AddressFull,
                "a publish was rejected: %s", error);
        InvariantViolationError.unless(loop().isCurrent(), "%s was notified of a rejection on the wrong loop", name);
        statistics.refused();
    }

    @Override
    public boolean reportsQueueOverflow() {
        return false;
    }

    @Override
    public String toString() {
        return name;
    }
}
