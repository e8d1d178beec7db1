package io.sluicemq.server;

import io.sluicemq.api.Authenticator;
import io.sluicemq.api.Broker;
import io.sluicemq.api.Message;
import io.sluicemq.api.MessageFilter;
import io.sluicemq.api.MessageFormat;
import io.sluicemq.api.Protocol;
import io.sluicemq.api.admin.AdminPublishRequest;
import io.sluicemq.protocol.amqp091.Amqp091MessageFormat;
import io.sluicemq.protocol.amqp091.Amqp091Options;
import io.sluicemq.protocol.amqp091.Amqp091Protocol;
import io.sluicemq.protocol.amqp10.Amqp10Options;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageFormat;
import io.sluicemq.protocol.amqp10.terminus.TerminusOptions;
import io.sluicemq.selector.InvalidSelectorException;
import io.sluicemq.selector.SelectorCompiler;
import io.sluicemq.server.config.LimitsConfig;
import io.sluicemq.server.config.ServerConfig;
import java.util.List;
import java.util.Set;
import java.util.UUID;

/** Creates the protocols that every listener serves, with their configured limits. */
final class ProtocolFactory {

    private ProtocolFactory() {}

    /** The message formats that the journal may contain. */
    static List<MessageFormat> formats() {
        return List.of(Amqp091MessageFormat.INSTANCE, Amqp10MessageFormat.INSTANCE);
    }

    /** Returns all protocols. The first is offered to a peer that sends an unknown protocol header. */
    static List<Protocol> of(Broker broker, Authenticator authenticator, ServerConfig config, Protocol amqp10) {
        return List.of(
                new Amqp091Protocol(broker, authenticator, amqp091(config.limits())),
                amqp10);
    }

    /** Converts a message published through the admin API to AMQP 0-9-1. */
    static Message toMessage(AdminPublishRequest publication) {
        return Amqp091MessageFormat.message(publication);
    }

    private static Amqp091Options amqp091(LimitsConfig limits) {
        Amqp091Options defaults = Amqp091Options.defaults(ProductVersion.get());
        return new Amqp091Options(
                defaults.version(),
                limits.channelMax(),
                limits.frameMax(),
                Math.toIntExact(limits.heartbeat().toSeconds()),
                limits.handshakeTimeout(),
                defaults.closeTimeout(),
                limits.maxMessageSize(),
                defaults.maxConsumersPerChannel(),
                defaults.maxParkedBytes(),
                defaults.handshakeFrameMax());
    }

    static Amqp10Options amqp10(ServerConfig config) {
        LimitsConfig limits = config.limits();
        TerminusOptions termini = new TerminusOptions(
                config.amqp10().autoCreateQueues(), ProtocolFactory::selector, () -> UUID.randomUUID().toString());
        Amqp10Options defaults =
                Amqp10Options.defaults(ProductVersion.get(), Set.copyOf(config.virtualHosts()), termini);
        return new Amqp10Options(
                defaults.version(),
                defaults.containerId(),
                defaults.virtualHosts(),
                limits.channelMax(),
                limits.frameMax(),
                defaults.handleMax(),
                limits.heartbeat(),
                limits.handshakeTimeout(),
                defaults.closeTimeout(),
                limits.maxMessageSize(),
                config.amqp10().windowBytes(),
                config.amqp10().windowMessages(),
                termini);
    }

    /** Returns null for a blank selector; throws {@link IllegalArgumentException} for an invalid one. */
    static MessageFilter selector(String text) {
        try {
            return SelectorCompiler.parse(text);
        } catch (InvalidSelectorException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }
}
