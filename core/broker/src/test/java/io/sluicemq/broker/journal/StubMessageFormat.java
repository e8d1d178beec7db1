package io.sluicemq.broker.journal;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import java.util.List;
import java.util.Map;

/** A message format that has only a name. */
record StubMessageFormat(String name) implements MessageFormat {

    static final MessageFormat AMQP = new StubMessageFormat("amqp-0-9-1");

    /** Looks up the only known format. */
    static MessageFormat find(String name) {
        return name.equals(AMQP.name()) ? AMQP : null;
    }

    @Override
    public Map<String, Object> headers(Message message) {
        return Map.of();
    }

    @Override
    public List<DeadLetterEvent> senderSuppliedDeaths(Message message) {
        return List.of();
    }

    @Override
    public String group(Message message) {
        return new String(message.header(), java.nio.charset.StandardCharsets.UTF_8);
    }

    @Override
    public String originalExpiration(Message message) {
        return null;
    }
}
