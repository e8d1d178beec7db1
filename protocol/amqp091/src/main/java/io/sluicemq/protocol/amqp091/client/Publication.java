package io.sluicemq.protocol.amqp091.client;

import io.sluicemq.api.message.BodyReader;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A mandatory message to publish. Its names and properties must fit their frames.
 *
 * @param body null if the body is in {@code message}. Its listener must call {@link ClientChannel#resumeOutput} and
 *     {@link ClientChannel#onBodyFailed}, also after the channel is closed.
 * @param onReleased runs once, when the message has been written or discarded
 * @param onConfirmed does not run after the channel has ended
 */
public record Publication(
        WireMessage message, @Nullable BodyReader body, Runnable onReleased, Consumer<Confirmation> onConfirmed) {

    public enum Confirmation {
        ACCEPTED,
        /** The peer has returned the message. */
        UNROUTABLE,
        REJECTED
    }
}
