package io.sluicemq.broker.flow;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The format of a message that only serves to look up a route. It has no content. */
public enum RouteProbe implements MessageFormat {
    FORMAT;

    /** Returns an empty message for looking up a route. */
    public static Message of(String exchange, String routingKey) {
        return new Message(
                FORMAT, exchange, routingKey, List.of(), new byte[0], new byte[0], false, 0, Message.NO_TTL,
                null);
    }

    @Override
    public Map<String, @Nullable Object> headers(Message message) {
        return Map.of();
    }

    @Override
    public List<DeadLetterEvent> senderSuppliedDeaths(Message message) {
        return List.of();
    }

    @Override
    public @Nullable String originalExpiration(Message message) {
        return null;
    }
}
