package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.base.WeakArrayCache;
import java.util.function.BiFunction;

/**
 * Converts messages of other protocols. All consumers of a message share a large body that the conversion had to copy,
 * so fan-out does not multiply its memory. Thread-safe.
 *
 * @param <H> the converted header: immutable, the same for all deliveries, and without a reference to the message
 */
public final class ForeignMessageCache<H> {

    public record Converted<H>(H header, Body.Data body) {}

    private record Layout<H>(H header, int from, int length) {}

    private final WeakArrayCache<Message, Layout<H>> bodies = new WeakArrayCache<>();
    private final BiFunction<Message, PortableMessage, Converted<H>> converter;

    public ForeignMessageCache(BiFunction<Message, PortableMessage, Converted<H>> converter) {
        this.converter = converter;
    }

    public Converted<H> convert(Message message) {
        boolean large = message.chunks() == null && message.bodyBytes() >= OutputHold.MIN_BYTES;
        byte[] cached = large ? bodies.get(message) : null;
        if (cached == null) {
            Converted<H> converted = converter.apply(message, message.format().toPortable(message));
            Body.Data body = converted.body();
            if (!large || body.length() == 0 || body.bytes() == message.body()) {
                return converted;
            }
            cached = bodies.putIfAbsent(message, body.bytes(),
                    new Layout<>(converted.header(), body.from(), body.length()));
        }
        Layout<H> layout = bodies.metadataOf(cached);
        return new Converted<>(layout.header(), new Body.Data(cached, layout.from(), layout.length()));
    }
}
