package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.Consumer;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Iterator;

/**
 * Limits a channel's deliveries by the shared prefetch limit (global basic.qos, with RabbitMQ's semantics) and by the
 * client's channel.flow.
 *
 * <p>Consumers that subscribed under a limit request credit and are served round-robin. A delivery that cannot be sent
 * is queued in order. This happens if its consumer predates the limit, the limit was lowered, the flow was stopped
 * while it was in flight, or the connection is unwritable.
 *
 * <p>Invariant: {@code unacked} grows only below the limit; a permitted delivery waits only for writability.
 */
@LoopOwned
final class DeliveryGate {

    /** The credit granted at a time when there is no limit, in messages. */
    private static final int UNLIMITED_GRANT = 1000;

    interface Output {
        void write(ChannelConsumer consumer, Delivery delivery);

        boolean hasRoom();

        /** Runs {@code resume} once, when the connection becomes writable. */
        void whenRoom(Runnable resume);
    }

    private record Held(ChannelConsumer consumer, Delivery delivery) {}

    private final Collection<ChannelConsumer> consumers;
    private final Output output;
    private final Runnable resume = this::resume;
    private final ArrayDeque<ChannelConsumer> wanting = new ArrayDeque<>(0);
    private final ArrayDeque<Held> held = new ArrayDeque<>(0);
    private final ArrayDeque<Held> heldSettled = new ArrayDeque<>(0);
    private int limit;
    private boolean flowing = true;
    private boolean roomAsked;
    private int unacked;
    private int granted;

    /** @param consumers a live view of the channel's consumers */
    DeliveryGate(Collection<ChannelConsumer> consumers, Output output) {
        this.consumers = consumers;
        this.output = output;
    }

    boolean limited() {
        return limit > 0;
    }

    int limit() {
        return limit;
    }

    /** Sets the shared limit; 0 means unlimited. */
    void limit(int messages) {
        limit = messages;
        regulate();
    }

    /** Applies the client's channel.flow. */
    void flow(boolean active) {
        flowing = active;
        regulate();
    }

    // ---- deliveries

    void offer(ChannelConsumer consumer, Delivery delivery) {
        if (consumer.sharedCredit()) {
            granted -= consumer.takeGranted(1);
        }
        offerAgain(consumer, delivery);
    }

    /** Sends or queues a delivery without consuming credit. */
    void offerAgain(ChannelConsumer consumer, Delivery delivery) {
        boolean settled = delivery.settled();
        boolean passes = flowing
                && (settled ? heldSettled.isEmpty() : held.isEmpty() && roomForOne())
                && output.hasRoom();
        if (passes) {
            pass(consumer, delivery);
        } else {
            (settled ? heldSettled : held).add(new Held(consumer, delivery));
            if (flowing) {
                askForRoom();
            }
        }
        if (limit > 0 && !settled) {
            pauseConsumers();
        }
    }

    private void askForRoom() {
        if (!roomAsked && !output.hasRoom()) {
            roomAsked = true;
            output.whenRoom(resume);
        }
    }

    private void resume() {
        roomAsked = false;
        regulate();
    }

    private boolean roomForOne() {
        return limit == 0 || unacked < limit;
    }

    private void pass(ChannelConsumer consumer, Delivery delivery) {
        output.write(consumer, delivery);
    }

    void sent() {
        unacked++;
    }

    /** The caller must call {@link #regulate} after the last acknowledgement of a batch. */
    void settled() {
        unacked--;
    }

    /** Sends pending deliveries, grants credit, and pauses or resumes consumers. */
    void regulate() {
        while (flowing && !heldSettled.isEmpty() && output.hasRoom()) {
            Held next = heldSettled.poll();
            pass(next.consumer, next.delivery);
        }
        while (flowing && !held.isEmpty() && roomForOne() && output.hasRoom()) {
            Held next = held.poll();
            pass(next.consumer, next.delivery);
        }
        if (flowing && (!heldSettled.isEmpty() || !held.isEmpty() && roomForOne())) {
            askForRoom();
        }
        grant();
        pauseConsumers();
    }

    /** Hot-path variant of {@link #regulate} that skips the work when nothing can have changed. */
    void regulateAfterSettling() {
        if (limit > 0 || !held.isEmpty() || !wanting.isEmpty()) {
            regulate();
        }
    }

    private void pauseConsumers() {
        boolean full = limit > 0 && unacked + held.size() >= limit;
        for (ChannelConsumer consumer : consumers) {
            consumer.pause(!flowing
                    ? Consumer.Pause.WISHED
                    : full && !consumer.sharedCredit() ? Consumer.Pause.FULL : Consumer.Pause.NONE);
        }
    }

    // ---- credit

    void creditWanted(ChannelConsumer consumer) {
        wanting.add(consumer);
        grant();
    }

    void creditReturned(ChannelConsumer consumer, int messages) {
        granted -= consumer.takeGranted(messages);
        grant();
    }

    private void grant() {
        while (flowing && !wanting.isEmpty()) {
            int messages = UNLIMITED_GRANT;
            if (limit > 0) {
                int free = limit - unacked - held.size() - granted;
                if (free <= 0) {
                    return;
                }
                messages = Math.max(1, free / wanting.size());
            }
            granted += messages;
            wanting.poll().grant(messages);
        }
    }

    // ---- closing

    /** Returns the consumer's pending deliveries to their queue and redistributes its credit. */
    void ended(ChannelConsumer consumer, ConnectionSession connection) {
        granted -= consumer.takeGranted(Integer.MAX_VALUE);
        wanting.remove(consumer);
        heldSettled.removeIf(each -> each.consumer == consumer);
        for (Iterator<Held> each = held.iterator(); each.hasNext();) {
            Held next = each.next();
            if (next.consumer == consumer) {
                each.remove();
                connection.settleLater(next.delivery, Outcome.RELEASED);
            }
        }
        regulate();
    }

    /** Returns all pending deliveries to their queues when the channel closes. */
    void release(ConnectionSession connection) {
        wanting.clear();
        heldSettled.clear();
        while (!held.isEmpty()) {
            connection.settleLater(held.poll().delivery, Outcome.RELEASED);
        }
    }
}
