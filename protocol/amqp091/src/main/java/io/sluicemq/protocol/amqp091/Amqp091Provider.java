package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.ProtocolSettings;

/** Registers {@link Amqp091Protocol}. */
public final class Amqp091Provider implements ProtocolProvider {

    @Override
    public MessageFormat format() {
        return Amqp091MessageFormat.INSTANCE;
    }

    @Override
    public Protocol create(ProtocolContext context) {
        ProtocolSettings settings = context.settings();
        Amqp091Options defaults = Amqp091Options.defaults(settings.version());
        Amqp091Options options = new Amqp091Options(
                settings.version(),
                settings.channelMax(),
                settings.frameMax(),
                Math.toIntExact(settings.heartbeat().toSeconds()),
                settings.handshakeTimeout(),
                defaults.closeTimeout(),
                settings.maxMessageBytes(),
                defaults.maxConsumersPerChannel(),
                defaults.handshakeFrameMax(),
                settings.selectors());
        return new Amqp091Protocol(context.broker(), context.authenticator(), options);
    }
}
