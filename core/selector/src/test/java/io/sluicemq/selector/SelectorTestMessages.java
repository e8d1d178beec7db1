package io.sluicemq.selector;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import java.util.List;
import java.util.Map;

/** A format whose messages have the properties that a test gives it. */
record SelectorTestMessages(Map<String, Object> headers) implements MessageFormat {

    static Message message(Map<String, Object> headers) {
        return new Message(
                new SelectorTestMessages(headers), "", "q", List.of(), new byte[0], new byte[0], false, 0,
                Message.NO_TTL, null);
    }

    @Override
    public String name() {
        return "test";
    }

    @Override
    public Map<String, Object> headers(Message message) {
        return headers;
    }
}
