package io.sluicemq.crash.cluster;

import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;

/** The clients of the cluster campaigns, by the name of their queue. */
final class HistoryClients {
    private HistoryClients() {}

    /** One client for each protocol. The application opens a new connection after an error. */
    static Map<String, HistoryClient.Factory> withoutFailover(String virtualHost) {
        Map<String, HistoryClient.Factory> clients = new LinkedHashMap<>();
        clients.put("amqp091", (ports, queue, _) -> new Amqp091HistoryClient(ports.getFirst(), virtualHost, queue));
        clients.put("amqp010",
                (ports, queue, _) -> new Amqp010HistoryClient(ports.getFirst(), virtualHost, queue, true));
        clients.put("amqp10", (ports, queue, _) -> JakartaHistoryClient.amqp10(ports.getFirst(), virtualHost, queue));
        clients.put("core", (ports, queue, _) -> JakartaHistoryClient.core(ports.getFirst(), virtualHost, queue));
        clients.put("openwire",
                (ports, queue, _) -> JakartaHistoryClient.openWire(ports.getFirst(), virtualHost, queue));
        clients.put("stomp", (ports, queue, _) -> new StompHistoryClient(ports.getFirst(), virtualHost, queue));
        return clients;
    }

    /** Each library with its own failover: on a durable subscription, and on a queue, with XA if it has that. */
    static Map<String, HistoryClient.Factory> withFailover() {
        Map<String, HistoryClient.Factory> clients = new LinkedHashMap<>();
        clients.put("rabbitmq", (ports, queue, _) -> new RecoveringAmqp091Client(ports, queue));
        for (FailoverJmsLibrary library : FailoverJmsLibrary.values()) {
            String name = library.name().toLowerCase(Locale.ROOT).replace('_', '-');
            clients.put(name + "-durable",
                    (ports, queue, consumer) -> new FailoverJmsClient(library, ports, queue, consumer, false));
            clients.put(name + (library.hasXa() ? "-xa" : ""),
                    (ports, queue, consumer) -> new FailoverJmsClient(library, ports, queue, consumer,
                            library.hasXa()));
        }
        return clients;
    }
}
