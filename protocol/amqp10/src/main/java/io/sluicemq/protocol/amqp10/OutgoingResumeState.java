package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.LinkEndCause;
import io.sluicemq.protocol.amqp10.terminus.LinkRetention;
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
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.jspecify.annotations.Nullable;

/**
 * The deliveries that a consumer link inherits on resume and passes on when it ends (part 2, §2.6.13). Each inherited
 * delivery is resent, or has its outcome confirmed, in the original order.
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
    /** State inherited but not yet restored, or state to pass on to the next link; may be null. */
    private @Nullable SuspendedLinkState suspended;
    private @Nullable DetachedDeliveries detached;
    private boolean orderlyEnd;

    /** @param outcome the receiver's outcome; null if the delivery must be resent */
    private record Entry(
            SuspendedLinkState.Outgoing suspended, CrossConnectionDelivery delivery, @Nullable DeliveryState outcome) {}

    /** Requeued only once the new consumer exists, so that the queue can exclude that consumer. */
    private record UndeliverableHere(Delivery delivery, Outcome outcome) {}

    OutgoingResumeState(ConsumerLink link) {
        this.link = link;
    }

    /** @param state the state of the previous link, or null */
    void inherit(@Nullable SuspendedLinkState state) {
        suspended = state;
    }

    /**
     * Settles the deliveries that the peer has an outcome for or does not list, and schedules the listed ones to
     * resume.
     *
     * @param resend whether deliveries may be resent; otherwise they are requeued
     * @param then runs when the settlements are final, so that requeued messages are in place before consuming starts
     */
    void restore(boolean resend, Runnable then) {
        SuspendedLinkState retained = suspended;
        if (retained == null) {
            then.run();
            return;
        }
        suspended = null;
        Loop current = link.connection().loop();
        Completion resolved = new Completion(current) {
            @Override
            protected void complete(@Nullable BrokerError refusal) {
                then.run();
            }
        };
        Map<Long, DeliveryState> known = statesByTag(link.remoteAttach().getUnsettled());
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
                delivery.settle(outcome == null ? each.fallbackOutcome() : outcome, resolved);
            }
            if (!requeue) {
                due.add(new Entry(each, delivery, outcome == null ? null : withoutFields(state)));
            }
        }
        total = due.size();
        resolved.seal();
    }

    /** Skips tags that the broker cannot have issued. */
    private static Map<Long, DeliveryState> statesByTag(@Nullable Map<Binary, DeliveryState> unsettled) {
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
    private static @Nullable DeliveryState withoutFields(@Nullable DeliveryState state) {
        return switch (state) {
            case Rejected rejected -> new Rejected();
            case Modified modified -> new Modified()
                    .setDeliveryFailed(modified.isDeliveryFailed())
                    .setUndeliverableHere(modified.isUndeliverableHere());
            case null, default -> state;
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

    // ---- the end of the link

    /** @param orderly whether the peer knows which deliveries it received */
    void onEnded(boolean orderly) {
        orderlyEnd = orderly;
    }

    /** Returns whether unsettled deliveries are retained for a link that reattaches under this name. */
    boolean retainsUnsettled() {
        LinkEndCause cause = link.endCause();
        return link.hasClaim()
                && link.revocation() == null
                && (cause == LinkEndCause.DETACHED || cause == LinkEndCause.SESSION_ENDED
                        || cause == LinkEndCause.FAILED && link.isStolen());
    }

    /** Keeps the unsettled deliveries as {@link DetachedDeliveries} if the source allows it, or releases them. */
    void holdOrReleaseUnsettled() {
        Source source = link.remoteAttach().getSource();
        boolean live = link.endCause() == LinkEndCause.DETACHED && link.endError() == null && link.revocation() == null
                && !link.isStolen();
        if (live && link.session().isOpen() && source != null && LinkRetention.survivesDetach(source)) {
            detached =
                    DetachedDeliveries.hold(link, link.retentionSeconds(), () -> releaseDetached(LinkEndCause.FAILED));
        }
        if (detached == null) {
            releaseUnsettled(0);
        }
    }

    boolean hasDetached() {
        return detached != null;
    }

    /** Called for each delivery that the peer settles. */
    void onSettled() {
        if (detached != null && detached.onSettled()) {
            releaseDetached(LinkEndCause.DETACHED);
        }
    }

    void releaseDetached(LinkEndCause cause) {
        if (detached != null) {
            long elapsedSeconds = detached.close();
            detached = null;
            link.setEndCause(cause);
            releaseUnsettled(elapsedSeconds);
            link.releaseClaim(suspended);
        }
    }

    /** Passes the suspended state on, unless the link still has detached deliveries. */
    void releaseClaim() {
        if (suspended != null && link.endCause() == LinkEndCause.CLOSED) {
            // The link was closed before it restored the inherited state.
            suspended.discard(link.connection().loop());
            suspended = null;
        }
        if (detached == null) {
            link.releaseClaim(suspended);
        }
    }

    /** Suspends or settles the deliveries that have no outcome. {@code elapsedSeconds} shortens their retention. */
    private void releaseUnsettled(long elapsedSeconds) {
        List<SuspendedLinkState.Outgoing> retained = new ArrayList<>();
        link.session().sent().forEach(sent -> {
            if (sent.link() == link && !sent.isOutcomePending()) {
                link.removeUnsettled(sent.id());
                if (retainsUnsettled() && retained.size() < ResumableLinkRegistry.MAX_DELIVERIES_PER_LINK) {
                    retained.add(suspend(sent));
                } else {
                    Outcome outcome = link.outcomes().outcomeAtLinkEnd(orderlyEnd);
                    link.connection().settleLater(sent.delivery(), outcome);
                }
            }
        });
        releaseUnsent(retainsUnsettled(), retained);
        if (!retained.isEmpty()) {
            long seconds = link.retentionSeconds();
            suspended = new SuspendedLinkState(
                    List.of(), retained, epoch, seconds < 0 ? seconds : Math.max(0, seconds - elapsedSeconds));
        }
    }

    private SuspendedLinkState.Outgoing suspend(OutgoingDelivery sent) {
        return sent.delivery() instanceof CrossConnectionDelivery moved
                ? new SuspendedLinkState.Outgoing(sent.tag(), moved.original(), moved.loop(), orderlyEnd)
                : new SuspendedLinkState.Outgoing(sent.tag(), sent.delivery(), link.connection().loop(), orderlyEnd);
    }

    /** Adds the unsent deliveries to {@code retained} if {@code retain} is set; otherwise requeues them. */
    private void releaseUnsent(boolean retain, List<SuspendedLinkState.Outgoing> retained) {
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
