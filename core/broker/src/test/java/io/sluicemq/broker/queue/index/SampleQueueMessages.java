package io.sluicemq.broker.queue.index;

import io.sluicemq.api.message.Message;
import java.util.List;

/** Messages for tests that depend only on message sizes. */
public final class SampleQueueMessages {

    private SampleQueueMessages() {}

    public static Message message(String routingKey, int bodyBytes) {
        return new Message(
                null, "", routingKey, List.of(), new byte[0], new byte[bodyBytes], true, 0, Message.NO_TTL, null);
    }
}
