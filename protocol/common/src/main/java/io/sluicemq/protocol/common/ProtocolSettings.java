package io.sluicemq.protocol.common;

import io.sluicemq.api.message.MessageFilter;
import java.time.Duration;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The configuration that applies to every protocol.
 *
 * @param version the product version reported to clients
 * @param virtualHosts a thread-safe view that changes at run time, so it must not be copied
 * @param channelMax the highest channel or session number
 * @param frameMax the maximum frame size in bytes, for protocols that split messages into frames
 * @param heartbeat the heartbeat interval to offer; zero for none
 * @param windowBytes the maximum credit of a producer, in bytes
 * @param windowMessages the maximum credit of a producer, in messages
 * @param selectors compiles a selector; returns null if it is blank and throws {@link IllegalArgumentException} with
 *     a readable message if it is invalid
 */
public record ProtocolSettings(
        String version,
        Set<String> virtualHosts,
        int channelMax,
        int frameMax,
        Duration heartbeat,
        Duration handshakeTimeout,
        long maxMessageBytes,
        int windowBytes,
        int windowMessages,
        boolean autoCreateQueues,
        Function<String, @Nullable MessageFilter> selectors) {}
