package io.sluicemq.broker.feature.history;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.admin.MessageTrace;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.SavedCopy;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.session.Authorizer;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A cursor over the events of one block. It decodes only the texts that its caller asks for.
 *
 * <pre>
 *  block  baseMillis(i64) textCount(u16) text* event*      big-endian; text 0 is empty and is not stored
 *  text   bytes(u16) UTF-8
 *  event  kind(u8) fieldCount(u8) hop(i16) millisAfterBase(i32) messageNumber(i64) textIndex(u16)*
 *  header bytes(u16) bodyBytes(i32) ttlMillis(i64) durable(u8) encodedHeader      takes the place of a text
 * </pre>
 *
 * <p>The constants number the fields. Empty fields at the end are omitted.
 */
@LoopOwned
final class EventBlockReader {
    static final int QUEUE = 0;
    static final int CLIENT = 1;

    /** For {@code SAVED}, the tag of the copy; for {@code BROWSED}, the message's ID in its queue. */
    static final int REASON = 2;

    /** The number of cleared messages, or the start of a gap in epoch milliseconds. */
    static final int AMOUNT = 3;

    /** The {@link SavedCopy#tag} of the copies that a removal or a purge has saved; empty if there are none. */
    static final int TAG = 4;

    // The further fields of a send.
    static final int EXCHANGE = 3;
    static final int ROUTING_KEY = 4;
    static final int MESSAGE_ID = 5;
    static final int CORRELATION_ID = 6;
    static final int TRACE_ID = 7;
    static final int HEADER = 8;
    static final int FORMAT = 9;
    static final int FIRST_TARGET = 10;
    static final int MAX_FIELDS = 255;

    static final int TEXTS_AT = 16;
    static final int HEADER_PREFIX_BYTES = Integer.BYTES + Long.BYTES + Byte.BYTES;
    private static final byte[] NO_BODY = {};
    private static final int COUNT_AT = 1;
    private static final int HOP_AT = 2;
    private static final int TIME_AT = 4;
    private static final int NUMBER_AT = 8;
    private static final HistoryEventKind[] KINDS = HistoryEventKind.values();

    private final byte[] block;
    private final long baseMillis;
    private final int[] offsets;
    private final @Nullable String[] texts;
    private @Nullable MessageFormat format;
    private int formatIndex;
    private int at;
    private int next = Long.BYTES + Character.BYTES;

    EventBlockReader(byte[] bytes) {
        this.block = bytes;
        this.baseMillis = i64(0);
        this.offsets = new int[u16(Long.BYTES)];
        this.texts = new @Nullable String[offsets.length];
        texts[0] = "";
        for (int i = 1; i < offsets.length; i++) {
            offsets[i] = next;
            next += Character.BYTES + u16(next);
        }
    }

    // A search mostly runs before the JVM has optimized it, and a ByteBuffer is slow until then.

    private int u16(int offset) {
        return (block[offset] & 0xFF) << 8 | (block[offset + 1] & 0xFF);
    }

    private int i32(int offset) {
        return u16(offset) << 16 | u16(offset + Character.BYTES);
    }

    private long i64(int offset) {
        return (long) i32(offset) << 32 | (i32(offset + Integer.BYTES) & 0xFFFF_FFFFL);
    }

    /** Moves to the next event, or returns false. */
    boolean next() {
        if (next == block.length) {
            return false;
        }
        at = next;
        next += TEXTS_AT + Character.BYTES * fieldCount();
        return true;
    }

    HistoryEventKind kind() {
        return KINDS[block[at]];
    }

    long number() {
        return i64(at + NUMBER_AT);
    }

    long timeMillis() {
        return baseMillis + i32(at + TIME_AT);
    }

    int hop() {
        return (short) u16(at + HOP_AT);
    }

    private int fieldCount() {
        return Byte.toUnsignedInt(block[at + COUNT_AT]);
    }

    private int indexOf(int field) {
        return field < fieldCount() ? u16(at + TEXTS_AT + Character.BYTES * field) : 0;
    }

    String text(int field) {
        int index = indexOf(field);
        String text = texts[index];
        if (text == null) {
            text = new String(block, offsets[index] + Character.BYTES, u16(offsets[index]), UTF_8);
            texts[index] = text;
        }
        return text;
    }

    /** Returns whether a send has one of the {@link TraceKeys}. */
    boolean hasAny(TraceKeys keys) {
        return has(MESSAGE_ID, keys) || has(CORRELATION_ID, keys) || has(TRACE_ID, keys)
                || (kind() == HistoryEventKind.BROWSED && has(REASON, keys));
    }

    private boolean has(int field, TraceKeys keys) {
        int offset = offsets[indexOf(field)];
        int from = offset + Character.BYTES;
        return offset > 0 && keys.contains(block, from, from + u16(offset));
    }

    /** Returns the message of a send without its body, for a selector; null if the event lacks the header. */
    @Nullable
    Message message(Function<String, @Nullable MessageFormat> formats) {
        int offset = offsets[indexOf(HEADER)];
        if (formatIndex != indexOf(FORMAT)) {
            formatIndex = indexOf(FORMAT);
            format = formats.apply(text(FORMAT));
        }
        if (offset == 0 || format == null) {
            return null;
        }
        int from = offset + Character.BYTES;
        byte[] header = Arrays.copyOfRange(block, from + HEADER_PREFIX_BYTES, from + u16(offset));
        boolean durable = block[from + Integer.BYTES + Long.BYTES] != 0;
        return new Message(format, text(EXCHANGE), text(ROUTING_KEY), List.of(), header, NO_BODY, durable, 0,
                i64(from + Integer.BYTES), null)
                .withBody(new AbsentBody(i32(from)), NO_BODY).published(timeMillis());
    }

    /** Gives a selector the size of a body that cannot be read. */
    private record AbsentBody(int length) implements ChunkedBody {
        @Override
        public int heapBytes() {
            return 0;
        }

        @Override
        public boolean retain() {
            return false;
        }

        @Override
        public void release() {}
    }

    /** Returns whether a user may see some part of a send's route. */
    boolean isVisible(Authorizer access) {
        for (int field = FIRST_TARGET; field < fieldCount(); field++) {
            if (access.mayReadPast(text(field))) {
                return true;
            }
        }
        return isUnrouted() && access.mayReadUnrouted(
                text(EXCHANGE), text(ROUTING_KEY), EventBlockWriter.isTooLong(text(ROUTING_KEY)));
    }

    boolean isUnrouted() {
        return fieldCount() <= FIRST_TARGET;
    }

    /** Returns the part of a send's route that a user may see, or null if there is none. */
    MessageTrace.@Nullable Route route(Authorizer access) {
        List<String> queues =
                IntStream.range(FIRST_TARGET, fieldCount()).mapToObj(this::text).filter(access::mayReadPast).toList();
        return isVisible(access) ? new MessageTrace.Route(text(EXCHANGE), text(ROUTING_KEY), queues) : null;
    }
}
