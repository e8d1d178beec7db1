package io.sluicemq.broker.feature.history;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Marks a message whose body is a block of history events. */
public enum HistoryEventFormat implements MessageFormat {
    HISTORY_EVENTS;

    @Override
    public Map<String, @Nullable Object> headers(Message message) {
        return Map.of();
    }

    /** No link or import may supply such a message. */
    @Override
    public boolean isValidHeader(byte[] header) {
        return false;
    }
}
