package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.message.MessageFilter;
import java.time.Duration;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Limits and timeouts of AMQP 0-9-1 connections.
 *
 * @param version the broker version advertised to clients
 * @param channelMax the highest channel number offered, 1 to 65,535
 * @param frameMax the maximum frame size offered, in bytes; at least 4096
 * @param heartbeatSeconds the heartbeat interval offered, or 0 for none; the client's value takes precedence
 * @param handshakeTimeout the maximum time from the first byte to connection.open
 * @param closeTimeout the maximum time to wait for close-ok
 * @param maxMessageBytes the maximum body size; a larger body closes the channel with 406
 * @param maxConsumersPerChannel the consumer limit; exceeding it closes the connection with 530
 * @param handshakeFrameMax the maximum frame size before tuning, in bytes; at least 4096, which a token or the client
 *     properties can exceed
 * @param selectors parses a selector; throws {@link IllegalArgumentException} for an invalid one
 */
public record Amqp091Options(
        String version,
        int channelMax,
        int frameMax,
        int heartbeatSeconds,
        Duration handshakeTimeout,
        Duration closeTimeout,
        long maxMessageBytes,
        int maxConsumersPerChannel,
        int handshakeFrameMax,
        Function<String, @Nullable MessageFilter> selectors) {

    private static final int MIN_FRAME_MAX = 4096;

    /** @throws IllegalArgumentException if a value is out of range */
    public Amqp091Options {
        require(channelMax >= 1 && channelMax <= 0xFFFF, "channelMax", channelMax);
        require(frameMax >= MIN_FRAME_MAX, "frameMax", frameMax);
        require(heartbeatSeconds >= 0 && heartbeatSeconds <= 0xFFFF, "heartbeatSeconds", heartbeatSeconds);
        require(handshakeTimeout.isPositive(), "handshakeTimeout", handshakeTimeout);
        require(closeTimeout.isPositive(), "closeTimeout", closeTimeout);
        require(maxMessageBytes >= 0 && maxMessageBytes <= Integer.MAX_VALUE - 64, "maxMessageBytes", maxMessageBytes);
        require(maxConsumersPerChannel >= 1, "maxConsumersPerChannel", maxConsumersPerChannel);
        require(handshakeFrameMax >= MIN_FRAME_MAX, "handshakeFrameMax", handshakeFrameMax);
    }

    private static void require(boolean condition, String name, Object value) {
        if (!condition) {
            throw new IllegalArgumentException(name + " is out of range: " + value);
        }
    }

    /** Returns the defaults, most of which match RabbitMQ's. */
    public static Amqp091Options defaults(String version) {
        return new Amqp091Options(
                version,
                2047,
                128 * 1024,
                60,
                Duration.ofSeconds(10),
                Duration.ofSeconds(10),
                128L << 20,
                10_000,
                16 * 1024,
                _ -> {
                    throw new IllegalArgumentException("selectors are not enabled on this broker");
                });
    }
}
