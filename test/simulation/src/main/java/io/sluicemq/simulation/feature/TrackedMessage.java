package io.sluicemq.simulation.feature;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.XaId;
import io.sluicemq.simulation.SimulatedMessageFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The state of one persistent message, as the clients observed it. */
final class TrackedMessage {

    final long id;
    final String queue;
    final int bodyBytes;
    /** The number of crashes before the message was first published. */
    final long generation;
    final long publishedNanos;

    boolean confirmed;
    /** Whether an acknowledgement was sent, so that the message may be missing after a crash. */
    boolean acknowledged;
    /** Whether the message was delivered or rejected, so that only a requeue or a crash can bring it back. */
    boolean taken;
    /** Why the message must not be delivered, even after a crash; null if it may be. */
    @Nullable
    String forbidden;
    /** The XA branch that has acknowledged the message and is not yet complete. */
    @Nullable
    XaId branch;
    int deliveries;

    TrackedMessage(long id, String queue, int bodyBytes, long generation, long publishedNanos) {
        this.id = id;
        this.queue = queue;
        this.bodyBytes = bodyBytes;
        this.generation = generation;
        this.publishedNanos = publishedNanos;
    }

    /** Whether the broker must deliver the message. */
    boolean isDue() {
        return confirmed && !acknowledged && branch == null;
    }

    void onRemoved() {
        acknowledged = true;
        forbidden = "its acknowledgement was confirmed";
    }

    Message toMessage() {
        return new Message(
                SimulatedMessageFormat.FORMAT, "", queue, List.of(), SimulatedMessageFormat.header(id, -1),
                SimulatedMessageFormat.body(id, bodyBytes), true, 0, Message.NO_TTL, null);
    }

    @Override
    public String toString() {
        return "message " + id + " of " + queue;
    }
}
