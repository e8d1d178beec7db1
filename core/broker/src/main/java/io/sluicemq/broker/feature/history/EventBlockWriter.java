package io.sluicemq.broker.feature.history;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Collects events in the format that {@link EventBlockReader} describes. */
@LoopOwned
final class EventBlockWriter {
    /** The memory of an empty writer. */
    static final int OVERHEAD_BYTES = 1024;

    private static final int MAX_CHARACTERS = 512;
    private static final int MAX_HEADER_BYTES = 1024;
    private static final int INITIAL_BYTES = 256;

    private final long baseMillis;

    private final Map<String, Integer> indexes = new HashMap<>();
    private ByteBuffer texts = ByteBuffer.allocate(INITIAL_BYTES);
    private ByteBuffer events = ByteBuffer.allocate(INITIAL_BYTES);

    /** Text 0 is empty, and is not stored. */
    private int textCount = 1;

    EventBlockWriter(long baseMillis) {
        this.baseMillis = baseMillis;
    }

    long baseMillis() {
        return baseMillis;
    }

    /** Returns whether a text is stored without its end. This also holds for the stored text. */
    static boolean isTooLong(String text) {
        return text.length() > MAX_CHARACTERS;
    }

    /** @param sent the message of a send, and otherwise null */
    @SuppressWarnings("EnumOrdinal") // the order is part of the format
    void add(@Nullable HistoryId id, long timeMillis, HistoryEventKind kind, @Nullable Message sent, String... values) {
        int count = values.length;
        while (count > 0 && values[count - 1].isEmpty()) {
            count--;
        }
        events = withSpace(events, EventBlockReader.TEXTS_AT + Character.BYTES * count);
        events.put((byte) kind.ordinal()).put((byte) count).putShort(id == null ? 0 : id.hop())
                .putInt(Math.clamp(timeMillis - baseMillis, Integer.MIN_VALUE, Integer.MAX_VALUE))
                .putLong(id == null ? 0 : id.number());
        for (int i = 0; i < count; i++) {
            if (i == EventBlockReader.HEADER && sent != null) {
                events.putChar((char) appendHeader(sent));
                continue;
            }
            // IDs rarely repeat, so looking them up would cost more than it saves.
            boolean unique = i >= EventBlockReader.MESSAGE_ID && i <= EventBlockReader.TRACE_ID;
            events.putChar((char) (values[i].isEmpty() ? 0 : unique ? append(values[i]) : indexOf(values[i])));
        }
    }

    private int indexOf(String text) {
        Integer index = indexes.get(text);
        if (index == null) {
            index = append(text);
            if (!isTooLong(text)) {
                indexes.put(text, index);
            }
        }
        return index;
    }

    private int append(String text) {
        byte[] bytes = (isTooLong(text) ? text.substring(0, MAX_CHARACTERS) + "…" : text).getBytes(UTF_8);
        texts = withSpace(texts, Character.BYTES + bytes.length).putChar((char) bytes.length).put(bytes);
        return textCount++;
    }

    /** Copies the encoded header, which costs a producer far less than decoding its properties for an index. */
    private int appendHeader(Message message) {
        if (message.header().length > MAX_HEADER_BYTES || isTooLong(message.routingKey())) {
            return 0;
        }
        int bytes = EventBlockReader.HEADER_PREFIX_BYTES + message.header().length;
        texts = withSpace(texts, Character.BYTES + bytes).putChar((char) bytes).putInt(message.bodyBytes())
                .putLong(message.ttlMillis()).put((byte) (message.durable() ? 1 : 0)).put(message.header());
        return textCount++;
    }

    private static ByteBuffer withSpace(ByteBuffer buffer, int bytes) {
        return buffer.remaining() >= bytes
                ? buffer
                : ByteBuffer.allocate(2 * buffer.capacity() + bytes).put(buffer.flip());
    }

    int sizeBytes() {
        return Long.BYTES + Character.BYTES + texts.position() + events.position();
    }

    byte[] finish() {
        return ByteBuffer.allocate(sizeBytes()).putLong(baseMillis).putChar((char) textCount).put(texts.flip())
                .put(events.flip()).array();
    }
}
