package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.messaging.Modified;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Transfer;

/**
 * The deliveries that a consumer link inherits on resume (part 2, §2.6.13). Each is resent, or has its outcome
 * confirmed, in the original order.
 *
 * <p>Invariant: an entry with an outcome is settled in its queue at the latest when the link subscribes or ends. The
 * caller that removes any other entry must settle it.
 */
@LoopOwned
final class OutgoingResumeState {

    /** Estimated size of the attach response, excluding the link name. */
    private static final int ATTACH_BYTES = 400;

    private static final int UNSETTLED_ENTRY_BYTES = 24;

    private final ConsumerLink link;
    private final ArrayDeque<Entry> due = new ArrayDeque<>(0);
    private final List<UndeliverableHere> undeliverable = new ArrayList<>(0);
    private int total;
    private int epoch;

    /** @param outcome the receiver's outcome; null if the delivery must be resent */
    private record Entry(
            SuspendedLinkState.Outgoing suspended, CrossConnectionDelivery delivery, DeliveryState outcome) {}

    /** Requeued only once the new consumer exists, so that the queue can exclude that consumer. */
    private record UndeliverableHere(Delivery delivery, Outcome outcome) {}

    OutgoingResumeState(ConsumerLink link) {
        this.link = link;
    }

    /**
     * Settles the deliveries that the peer has an outcome for or does not list, and schedules the listed ones to
     * resume.
     *
     * @param unsettled the peer's unsettled map, or null
     * @param resend whether deliveries may be resent; otherwise they are requeued
     * @param then runs when the settlements are final, so that requeued messages are in place before consuming starts
     */
    void restore(SuspendedLinkState retained, Map<Binary, DeliveryState> unsettled, boolean resend, Runnable then) {
        Loop current = link.connection().loop();
        Completion resolved = new Completion(current) {
            @Override
            protected void complete(BrokerError refusal) {
                then.run();
            }
        };
        Map<Long, DeliveryState> known = statesByTag(unsettled);
        epoch = retained.epoch() + 1;
        for (SuspendedLinkState.Outgoing each : retained.outgoing()) {
            CrossConnectionDelivery delivery =
                    new CrossConnectionDelivery(current, each.loop(), each.delivery(), link::consumer);
            boolean isKnown = known.containsKey(each.tag());
            DeliveryState state = known.get(each.tag());
            Outcome outcome = isKnown ? ConsumerDispositionHandler.outcome(state) : null;
            boolean requeue = outcome == null && !(isKnown && resend);
            if (outcome != null && CrossConnectionDelivery.isUndeliverableHere(outcome)) {
                undeliverable.add(new UndeliverableHere(delivery, outcome));
            } else if (outcome != null || requeue) {
                resolved.addPending();
                delivery.settle(requeue ? each.fallbackOutcome() : outcome, resolved);
            }
            if (!requeue) {
                due.add(new Entry(each, delivery, outcome == null ? null : withoutFields(state)));
            }
        }
        total = due.size();
        resolved.seal();
    }

    /** Skips tags that the broker cannot have issued. */
    private static Map<Long, DeliveryState> statesByTag(Map<Binary, DeliveryState> unsettled) {
        Map<Long, DeliveryState> known = new HashMap<>();
        if (unsettled != null) {
            unsettled.forEach((tag, state) -> {
                if (tag.getLength() == Long.BYTES) {
                    known.put(ByteBuffer.wrap(tag.asByteArray()).getLong(), state);
                }
            });
        }
        return known;
    }

    private static byte[] bytes(long tag) {
        return ByteBuffer.allocate(Long.BYTES).putLong(tag).array();
    }

    /** Strips variable-size fields, which the receiver already knows. */
    private static DeliveryState withoutFields(DeliveryState state) {
        return switch (state) {
            case Rejected rejected -> new Rejected();
            case Modified modified -> new Modified()
                    .setDeliveryFailed(modified.isDeliveryFailed())
                    .setUndeliverableHere(modified.isUndeliverableHere());
            default -> state;
        };
    }

    /** Called once the link has its consumer or is certain not to get one. */
    void requeueUndeliverable() {
        for (UndeliverableHere each : undeliverable) {
            link.connection().settleLater(each.delivery, each.outcome);
        }
        undeliverable.clear();
    }

    /** Lists the deliveries to resume, as far as the frame size allows. */
    Attach addUnsettledMap(Attach response) {
        if (due.isEmpty()) {
            return response;
        }
        Map<Binary, DeliveryState> unsettled = new LinkedHashMap<>();
        int freeBytes = link.connection().peerFrameMax() - ATTACH_BYTES - 4 * link.name().length();
        for (Entry each : due) {
            freeBytes -= UNSETTLED_ENTRY_BYTES;
            if (freeBytes < 0) {
                response.setIncompleteUnsettled(true);
                break;
            }
            unsettled.put(new Binary(bytes(each.suspended.tag())), each.outcome);
        }
        return response.setUnsettled(unsettled);
    }

    boolean isEmpty() {
        return due.isEmpty();
    }

    /** Returns the number of entries left to send, including a partly sent one. */
    int size() {
        return due.size();
    }

    /** Returns the initial number of entries. They use link credit but do not count against the queue consumer. */
    int total() {
        return total;
    }

    /** Returns the number of times the link has resumed. */
    int epoch() {
        return epoch;
    }

    /** Returns a tag that cannot collide with those of previous links. */
    long newTag(int deliveryId) {
        return (long) epoch << Integer.SIZE | Integer.toUnsignedLong(deliveryId);
    }

    boolean nextHasOutcome() {
        return !due.isEmpty() && due.peek().outcome != null;
    }

    /** Removes the next entry and returns its outcome as a transfer. The caller sets the handle and delivery-id. */
    Transfer pollOutcome() {
        Entry entry = due.poll();
        return new Transfer()
                .setDeliveryTag(bytes(entry.suspended.tag()))
                .setMessageFormat(0)
                .setSettled(true)
                .setState(entry.outcome)
                .setResume(true);
    }

    /** Returns false while the next delivery's message is read from the journal; {@code resume} runs afterwards. */
    boolean loadNext(Runnable resume) {
        return due.peek().delivery.load(link.connection().session(), resume);
    }

    /** Requeues the next delivery if {@link #loadNext} could not read its message; returns whether it did. */
    boolean skipUnreadable() {
        if (due.peek().delivery.hasMessage()) {
            return false;
        }
        total--;
        link.connection().settleLater(due.poll().delivery, Outcome.RETURNED);
        return true;
    }

    Delivery nextDelivery() {
        return due.peek().delivery;
    }

    long nextTag() {
        return due.peek().suspended.tag();
    }

    void advance() {
        due.poll();
    }

    /** Adds the unsent deliveries to {@code retained} if {@code retain} is set; otherwise requeues them. */
    void end(boolean retain, List<SuspendedLinkState.Outgoing> retained) {
        requeueUndeliverable();
        for (Entry each : due) {
            if (each.outcome != null) {
                continue;
            }
            if (retain) {
                each.delivery.releaseMessage();
                retained.add(each.suspended);
            } else {
                link.connection().settleLater(each.delivery, each.suspended.fallbackOutcome());
            }
        }
        due.clear();
    }
}
