package io.sluicemq.protocol.artemis;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.artemis.message.CoreMessageFormat;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.SignatureProtocol;
import io.sluicemq.protocol.common.producer.EmbeddedMessageDecoder;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Registers the Core protocol, as spoken by the HornetQ and ActiveMQ Artemis clients. */
public final class CoreProvider implements ProtocolProvider {
    static final String NAME = "Core";
    static final List<String> SIGNATURES = List.of(CoreDialect.ARTEMIS.name(), CoreDialect.HORNETQ.name());

    private final CoreClusterView cluster;
    private final @Nullable Supplier<EmbeddedMessageDecoder> amqpDecoders;

    public CoreProvider() {
        this(CoreClusterView.SINGLE_BROKER, null);
    }

    /** @param amqpDecoders decode the AMQP 1.0 messages that a Core bridge embeds; null to refuse those */
    public CoreProvider(CoreClusterView cluster, @Nullable Supplier<EmbeddedMessageDecoder> amqpDecoders) {
        this.cluster = cluster;
        this.amqpDecoders = amqpDecoders;
    }

    /** Translates a filter in Artemis' syntax to a JMS selector. */
    public static String toSelector(String filter) {
        return CoreFilters.toSelector(filter, CoreDialect.ARTEMIS);
    }

    @Override
    public MessageFormat format() {
        return CoreMessageFormat.INSTANCE;
    }

    @Override
    public Protocol create(ProtocolContext context) {
        return new SignatureProtocol(NAME, 0, SIGNATURES,
                transport -> new CoreConnection(transport, context, cluster, amqpDecoders));
    }
}
