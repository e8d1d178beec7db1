package io.sluicemq.hostile.fuzz;

import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.common.ProtocolContext;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;

/** The client side of a protocol, as bytes. {@link FuzzTargets} derives the protocol's targets from it. */
interface FuzzedProtocol {

    /** Matches every message, but reads several fields first. */
    String SELECTOR = "n % 2 = 5 OR JMSType LIKE 'x%' OR JMSTimestamp = 1 OR JMSMessageID = JMSCorrelationID OR TRUE";

    String name();

    Protocol create(ProtocolContext context);

    /** Logs in and opens one channel or session. */
    byte[] login();

    /** Subscribes to {@code amq.fanout} with {@link #SELECTOR}, and never acknowledges. */
    byte[] subscribe();

    /** Publishes arbitrary message content to {@code amq.fanout} in valid frames. */
    byte[] publish(byte[] content);

    /** Returns valid arguments for {@link #publish}. */
    List<byte[]> messages();

    /** Returns valid input that may follow {@link #login} and leaves the connection open. */
    List<byte[]> conversations();

    /** Joins a header and a body that travel in separate frames: the header's length (u16), then both. */
    static byte[] content(byte[] header, byte[] body) {
        return ByteBuffer.allocate(Short.BYTES + header.length + body.length)
                .putShort((short) header.length).put(header).put(body).array();
    }

    /** Reverses {@link #content} for any input. */
    static List<byte[]> split(byte[] content) {
        if (content.length < Short.BYTES) {
            return List.of(content, content);
        }
        int end = Math.min(content.length, Short.BYTES + ByteBuffer.wrap(content).getChar());
        return List.of(Arrays.copyOfRange(content, Short.BYTES, end), Arrays.copyOfRange(content, end, content.length));
    }
}
