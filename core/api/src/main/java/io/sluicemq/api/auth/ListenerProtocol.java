package io.sluicemq.api.auth;

import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/** An entry of a listener's {@code protocols}. */
public enum ListenerProtocol {
    /** Includes AMQP 0-8 and 0-9. */
    AMQP_0_9_1("AMQP 0-9-1"),
    AMQP_0_10("AMQP 0-10"),
    AMQP_1_0("AMQP 1.0"),
    /** The protocol of Artemis and HornetQ. */
    CORE("Core"),
    OPENWIRE("OpenWire"),
    STOMP("STOMP"),
    MQTT("MQTT"),
    /** An HTTP upgrade, after which a client can use the listener's other protocols. */
    WEBSOCKET("WebSocket");

    public static final Set<ListenerProtocol> ALL = Set.of(values());

    private final String protocolName;

    ListenerProtocol(String protocolName) {
        this.protocolName = protocolName;
    }

    /** Finds the entry for a protocol's name, such as {@code AMQP 1.0}. The protocols between nodes have none. */
    public static Optional<ListenerProtocol> named(String protocolName) {
        return ALL.stream().filter(each -> each.protocolName.equals(protocolName)).findAny();
    }

    /** Returns the labels of the protocols, in the order of the constants. */
    public static List<String> labels(Collection<ListenerProtocol> protocols) {
        return protocols.stream().sorted().map(ListenerProtocol::label).toList();
    }

    /** Returns the spelling in the configuration and the HTTP API, such as {@code amqp-1-0}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    public boolean isAmqp() {
        return this == AMQP_0_9_1 || this == AMQP_0_10 || this == AMQP_1_0;
    }
}
