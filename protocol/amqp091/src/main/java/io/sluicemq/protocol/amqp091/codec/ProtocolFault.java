package io.sluicemq.protocol.amqp091.codec;

/**
 * A protocol error, as reported in connection.close or channel.close.
 *
 * @param text the reply text, which the encoder truncates to 255 bytes
 * @param classId the class of the failed method, or 0
 * @param methodId the id of the failed method, or 0
 * @param streamLost whether frame boundaries are lost, so that close-ok cannot be read and must not be awaited
 */
public record ProtocolFault(ReplyCode code, String text, int classId, int methodId, boolean streamLost) {

    /** Creates a fault that leaves framing intact; {@code method} is a {@link MethodId} or 0. */
    public static ProtocolFault at(int method, ReplyCode code, String text) {
        return new ProtocolFault(code, text, MethodId.classOf(method), MethodId.methodOf(method), false);
    }

    /** Whether the connection, and not only the channel, has to be closed. */
    public boolean hard() {
        return code.hard();
    }
}
