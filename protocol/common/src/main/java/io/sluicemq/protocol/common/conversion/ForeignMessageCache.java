package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.base.WeakArrayCache;
import java.lang.ref.WeakReference;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Converts messages of other protocols. All consumers of a message share a large body that the conversion had to copy,
 * so fan-out does not multiply its memory. Consecutive deliveries of a small message share its conversion. Thread-safe.
 *
 * @param <H> the converted header: immutable, the same for all deliveries, and without a reference to the message
 */
public final class ForeignMessageCache<H> {

    public record Converted<H>(H header, Body.Data body) {}

    private record Layout<H>(H header, int from, int length) {}

    private record Latest<H>(Message message, Converted<H> converted) {}

    /** The reference is weak, because no account is charged for a message that has left its queues. */
    private final ThreadLocal<@Nullable WeakReference<Latest<H>>> latest = new ThreadLocal<>();

    private final WeakArrayCache<Message, Layout<H>> bodies = new WeakArrayCache<>();
    private final BiFunction<Message, PortableMessage, Converted<H>> converter;

    public ForeignMessageCache(BiFunction<Message, PortableMessage, Converted<H>> converter) {
        this.converter = converter;
    }

    public Converted<H> convert(Message message) {
        if (message.chunks() != null) {
            return convertUncached(message);
        }
        return message.bodyBytes() < OutputHold.MIN_BYTES ? convertSmall(message) : convertLarge(message);
    }

    private Converted<H> convertUncached(Message message) {
        return converter.apply(message, message.format().toPortable(message));
    }

    private Converted<H> convertSmall(Message message) {
        WeakReference<Latest<H>> reference = latest.get();
        if (reference != null && reference.get() instanceof Latest<H> previous && previous.message() == message) {
            return previous.converted();
        }
        Converted<H> converted = convertUncached(message);
        latest.set(new WeakReference<>(new Latest<>(message, converted)));
        return converted;
    }

    private Converted<H> convertLarge(Message message) {
        byte[] cached = bodies.get(message);
        if (cached == null) {
            Converted<H> converted = convertUncached(message);
            Body.Data body = converted.body();
            if (body.length() == 0 || body.bytes() == message.body()) {
                return converted;
            }
            cached = bodies.putIfAbsent(message, body.bytes(),
                    new Layout<>(converted.header(), body.from(), body.length()));
        }
        Layout<H> layout = bodies.metadataOf(cached);
        return new Converted<>(layout.header(), new Body.Data(cached, layout.from(), layout.length()));
    }
}
