package io.sluicemq.transport;

import io.sluicemq.api.auth.ListenerProtocol;
import io.sluicemq.api.auth.LoginPolicy;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies a listener's {@code protocols} wherever a protocol is detected. Thread-safe. */
public final class ProtocolFilter {

    private static final Logger LOG = LoggerFactory.getLogger(ProtocolFilter.class);

    private ProtocolFilter() {}

    /** Returns whether the listener that accepted a client, possibly on another node, serves it. Logs a refusal. */
    public static boolean admits(TransportConnection client, Protocol protocol, LogRateLimiter limiter) {
        LoginPolicy policy = client.peer().policy();
        if (policy.allows(protocol.name())) {
            return true;
        }
        LogEvent.PROTOCOL_REFUSED.log(LOG, limiter, client.loop().nanoTime(),
                "{}: Refused {}, because the listener's protocols are {}", client.name(), protocol.name(),
                ListenerProtocol.labels(policy.protocols()));
        return false;
    }

    /** Returns the reply to an unsupported header. Among the protocols of clients, only AMQP has one (AMQP 1.0 §2.2). */
    static byte[] supportedHeader(LoginPolicy policy, List<Protocol> protocols) {
        if (policy.allows(protocols.getFirst().name())) {
            return protocols.getFirst().protocolHeader();
        }
        return protocols.stream().filter(each -> policy.allows(each.name()))
                .filter(each -> ListenerProtocol.named(each.name()).filter(ListenerProtocol::isAmqp).isPresent())
                .findFirst().map(Protocol::protocolHeader).orElse(new byte[0]);
    }
}
