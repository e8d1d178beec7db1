package io.sluicemq.simulation;

import io.sluicemq.api.Callback;
import io.sluicemq.api.message.BodyWriter;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession;

/** Gives some simulated messages a chunked body, and verifies such bodies on delivery. */
public final class SimulatedBodies {

    private SimulatedBodies() {}

    /**
     * Returns the message, or for two in five IDs a copy with a chunked body, which the caller must publish in the current
     * task. If the journal has no capacity, the partial body is discarded.
     */
    public static Message chunkSome(BrokerSession session, Message message) {
        if (SimulatedMessageFormat.id(message) % 5 > 1) {
            return message;
        }
        Message[] result = {message};
        BodyWriter writer = session.bodies().spill(message, Callback.of(chunked -> {
            result[0] = chunked;
            session.loop().execute(chunked::releaseBody);
        }, _ -> {}));
        writer.abort();
        return result[0];
    }

    /** Returns the ID of a delivered message. A chunked body is read and verified later, whatever becomes of the message. */
    public static long verify(BrokerSession session, Message message) {
        long id = SimulatedMessageFormat.id(message);
        session.bodies().load(message, Integer.MAX_VALUE, Callback.of(
                loaded -> InvariantViolationError.unless(
                        SimulatedMessageFormat.id(loaded) == id && loaded.bodyBytes() == message.bodyBytes(),
                        "message %d has the body of another", id),
                error -> {
                    throw new InvariantViolationError("the body of message " + id + " is unreadable: " + error);
                }));
        return id;
    }
}
