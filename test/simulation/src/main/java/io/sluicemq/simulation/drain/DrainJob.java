package io.sluicemq.simulation.drain;

import io.sluicemq.api.message.Message;
import io.sluicemq.simulation.SimulatedMessageFormat;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The content of a message.
 *
 * @param request the ID of the request that this message is or answers, or 0
 * @param generation the number of workers through which its ancestors have passed
 */
record DrainJob(long id, long request, int generation, int bodyBytes) {

    static final int MIN_BYTES = 2 * Long.BYTES + Integer.BYTES;

    static DrainJob of(Message message) {
        ByteBuffer body = ByteBuffer.wrap(message.bodyPrefix());
        return new DrainJob(body.getLong(), body.getLong(), body.getInt(), message.bodyBytes());
    }

    boolean isReply() {
        return request != 0 && request != id;
    }

    Message toMessage(String exchange, String key, boolean persistent, int delayMillis) {
        byte[] header = delayMillis > 0
                ? SimulatedMessageFormat.delayHeader(id, delayMillis)
                : SimulatedMessageFormat.header(id, -1);
        byte[] body = ByteBuffer.allocate(bodyBytes).putLong(id).putLong(request).putInt(generation).array();
        return new Message(SimulatedMessageFormat.FORMAT, exchange, key, List.of(), header, body, persistent, 0,
                Message.NO_TTL, null);
    }
}
