package io.sluicemq.protocol.artemis;

import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.artemis.message.CoreMessageFormat;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.SignatureProtocol;
import java.util.List;

/** Registers the Core protocol, as spoken by the HornetQ and ActiveMQ Artemis clients. */
public final class CoreProvider implements ProtocolProvider {
    static final String NAME = "Core";
    static final List<String> SIGNATURES = List.of(CoreDialect.ARTEMIS.name(), CoreDialect.HORNETQ.name());

    private final CoreClusterView cluster;

    public CoreProvider() {
        this(CoreClusterView.SINGLE_BROKER);
    }

    public CoreProvider(CoreClusterView cluster) {
        this.cluster = cluster;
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
        return new SignatureProtocol(NAME, 0, SIGNATURES, transport -> new CoreConnection(transport, context, cluster));
    }
}
