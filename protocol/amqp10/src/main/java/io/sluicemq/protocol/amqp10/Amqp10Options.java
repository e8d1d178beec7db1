package io.sluicemq.protocol.amqp10;

import io.sluicemq.protocol.amqp10.terminus.TerminusOptions;
import java.time.Duration;
import java.util.Set;

/**
 * Settings and limits for AMQP 1.0 connections.
 *
 * @param version the product version reported to clients
 * @param containerId the broker's container-id
 * @param virtualHosts the virtual host names that the hostname field of an open frame can select
 * @param channelMax the highest channel number
 * @param frameMax the maximum frame size in bytes
 * @param handleMax the highest link handle in a session
 * @param idleTimeout how long a peer may send nothing; zero disables the timeout
 * @param handshakeTimeout how long a peer may take to open the connection
 * @param closeTimeout how long to wait for the peer's close frame
 * @param windowBytes the maximum credit of a producer link, in estimated bytes
 * @param windowMessages the maximum credit of a producer link, in messages
 */
public record Amqp10Options(
        String version,
        String containerId,
        Set<String> virtualHosts,
        int channelMax,
        int frameMax,
        int handleMax,
        Duration idleTimeout,
        Duration handshakeTimeout,
        Duration closeTimeout,
        long maxMessageBytes,
        int windowBytes,
        int windowMessages,
        TerminusOptions termini) {}
