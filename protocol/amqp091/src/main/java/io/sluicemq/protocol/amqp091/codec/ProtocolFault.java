package io.sluicemq.protocol.amqp091.codec;

/**
 * A protocol error, as reported in connection.close or channel.close.
 *
 * @param text the reply text, which the encoder truncates to 255 bytes
 * @param method the {@link MethodId} of the failed method, or 0
 * @param framingLost whether frame boundaries are lost, so that close-ok cannot be read and must not be awaited
 */
public record ProtocolFault(ReplyCode code, String text, int method, boolean framingLost) {

    /** Creates a fault that leaves framing intact. */
    public static ProtocolFault at(int method, ReplyCode code, String text) {
        return new ProtocolFault(code, text, method, false);
    }

    /** Whether the connection, and not only the channel, has to be closed. */
    public boolean hard() {
        return code.hard();
    }
}
