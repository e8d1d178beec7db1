package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageFormat;
import io.sluicemq.protocol.amqp10.terminus.TerminusOptions;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.ProtocolSettings;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * Registers AMQP 1.0. The link engine owns the protocol, because clients and linked brokers share it.
 *
 * @param links returns the engine once the broker exists
 */
public record Amqp10Provider(Supplier<Protocol> bridgeEngine) implements ProtocolProvider {

    @Override
    public MessageFormat format() {
        return Amqp10MessageFormat.INSTANCE;
    }

    @Override
    public Protocol create(ProtocolContext context) {
        return bridgeEngine.get();
    }

    /** Returns the options of the protocol, which bridges share. */
    public static Amqp10Options options(ProtocolSettings settings) {
        TerminusOptions termini = new TerminusOptions(
                settings.autoCreateQueues(), settings.selectors(), () -> UUID.randomUUID().toString());
        Amqp10Options defaults = Amqp10Options.defaults(settings.version(), settings.virtualHosts(), termini);
        return new Amqp10Options(
                settings.version(),
                defaults.containerId(),
                settings.virtualHosts(),
                settings.channelMax(),
                settings.frameMax(),
                defaults.handleMax(),
                settings.heartbeat(),
                settings.handshakeTimeout(),
                defaults.closeTimeout(),
                settings.maxMessageBytes(),
                settings.windowBytes(),
                settings.windowMessages(),
                termini);
    }
}
