package io.sluicemq.protocol.common.producer;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.RoutingType;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Decodes one message that another protocol carries in its wire encoding. Every method throws
 * {@link IllegalArgumentException} if the message is malformed.
 */
public interface EmbeddedMessageDecoder {

    /** Consumes the next piece, which has an array, and returns the bytes of it that belong to the stored body. */
    ByteBuffer add(ByteBuffer piece);

    /**
     * Ends the input, and removes a user ID that {@code sender} may not use.
     *
     * @param body the results of {@link #add}, or empty if they are in {@code stored}
     */
    void finish(byte[] body, StoredBody stored, UserPrincipal sender);

    /** Returns the routing type that the finished message names, or null. */
    @Nullable
    RoutingType routingType();

    /** @param expiresAtMillis the expiry time that the previous broker has calculated, in epoch milliseconds, or 0 */
    Message toMessage(String exchange, String routingKey, long expiresAtMillis, long nowMillis);
}
