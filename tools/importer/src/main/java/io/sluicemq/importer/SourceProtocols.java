package io.sluicemq.importer;

import static io.sluicemq.api.auth.ListenerProtocol.AMQP_0_9_1;
import static io.sluicemq.api.auth.ListenerProtocol.AMQP_1_0;
import static io.sluicemq.api.auth.ListenerProtocol.CORE;
import static io.sluicemq.api.auth.ListenerProtocol.MQTT;
import static io.sluicemq.api.auth.ListenerProtocol.OPENWIRE;
import static io.sluicemq.api.auth.ListenerProtocol.STOMP;
import static io.sluicemq.api.auth.ListenerProtocol.WEBSOCKET;

import io.sluicemq.api.auth.ListenerProtocol;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The protocols that the ports of other brokers serve. A translated listener serves no others. */
final class SourceProtocols {

    /** The protocols of an Artemis acceptor that names none. */
    static final List<String> ARTEMIS_DEFAULT = List.of("CORE", "AMQP", "STOMP", "MQTT", "OPENWIRE");

    /** The names in Artemis, HornetQ and ActiveMQ, whose wire format {@code default} is OpenWire. */
    private static final Map<String, ListenerProtocol> NAMES = Map.of("core", CORE, "hornetq", CORE, "amqp", AMQP_1_0,
            "openwire", OPENWIRE, "default", OPENWIRE, "stomp", STOMP, "stomp_ws", STOMP, "mqtt", MQTT);

    private SourceProtocols() {}

    /** @param key a listener's key in rabbitmq.conf, which starts with the name of its plugin if it has one */
    static Set<ListenerProtocol> ofRabbitMq(String key) {
        return switch (key.replaceFirst("\\..*", "")) {
            case "listeners" -> Set.of(AMQP_0_9_1, AMQP_1_0);
            case "mqtt" -> Set.of(MQTT);
            case "stomp" -> Set.of(STOMP);
            case "web_mqtt" -> Set.of(MQTT, WEBSOCKET);
            case "web_stomp" -> Set.of(STOMP, WEBSOCKET);
            default -> throw new IllegalArgumentException(key + " is not the key of a listener");
        };
    }

    /** Every acceptor of Artemis also answers an HTTP upgrade. */
    static Set<ListenerProtocol> ofArtemis(List<String> names) {
        Set<ListenerProtocol> protocols = known(names);
        protocols.add(WEBSOCKET);
        return protocols;
    }

    /** @param scheme the scheme of the connector's URI, such as {@code mqtt+nio+ssl} */
    static Set<ListenerProtocol> ofActiveMq(SourceNode connector, String scheme) {
        String transport = scheme.replaceFirst("\\+.*", "");
        return switch (transport) {
            case "ws", "wss" -> Set.of(AMQP_1_0, STOMP, MQTT, WEBSOCKET);
            case "auto" -> connector.find("auto.protocols").map(list -> known(namesIn(list)))
                    .orElse(Set.of(AMQP_1_0, OPENWIRE, STOMP, MQTT));
            default -> connector.find("wireFormat").map(format -> known(namesIn(format)))
                    .orElse(Set.of(NAMES.getOrDefault(transport, OPENWIRE)));
        };
    }

    /** Reads a list of protocols, and reports those that SluiceMQ does not have. */
    static List<String> namesIn(SourceNode list) {
        list.words().stream().filter(name -> !NAMES.containsKey(name.toLowerCase(Locale.ROOT)))
                .forEach(name -> list.note(ImportNote.Kind.UNSUPPORTED, "SluiceMQ does not have the protocol " + name));
        return list.words();
    }

    private static Set<ListenerProtocol> known(List<String> names) {
        return names.stream().flatMap(name -> Stream.ofNullable(NAMES.get(name.toLowerCase(Locale.ROOT))))
                .collect(Collectors.toCollection(() -> EnumSet.noneOf(ListenerProtocol.class)));
    }
}
