package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageFormat;
import io.sluicemq.protocol.amqp10.terminus.TerminusOptions;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.ProtocolSettings;
import java.time.Duration;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * Registers AMQP 1.0. The link engine owns the protocol, because clients and linked brokers share it.
 *
 * @param linkEngine returns the engine once the broker exists
 */
public record Amqp10Provider(Supplier<Protocol> linkEngine) implements ProtocolProvider {

    private static final String CONTAINER_ID = "sluicemq";
    private static final int HANDLE_MAX = 1023;
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

    @Override
    public MessageFormat format() {
        return Amqp10MessageFormat.INSTANCE;
    }

    @Override
    public Protocol create(ProtocolContext context) {
        return linkEngine.get();
    }

    /** Returns the options of the protocol, which links share. */
    public static Amqp10Options options(ProtocolSettings settings) {
        TerminusOptions termini = new TerminusOptions(
                settings.autoCreateQueues(), settings.selectors(), () -> UUID.randomUUID().toString());
        return new Amqp10Options(
                settings.version(),
                CONTAINER_ID,
                settings.virtualHosts(),
                settings.channelMax(),
                settings.frameMax(),
                HANDLE_MAX,
                settings.heartbeat(),
                settings.handshakeTimeout(),
                CLOSE_TIMEOUT,
                settings.maxMessageBytes(),
                settings.windowBytes(),
                settings.windowMessages(),
                termini);
    }
}
