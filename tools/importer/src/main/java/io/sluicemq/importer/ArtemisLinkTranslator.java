package io.sluicemq.importer;

import static io.sluicemq.importer.ImportedConfig.withoutPrefix;
import static io.sluicemq.importer.ImportedLink.BRIDGES;
import static io.sluicemq.importer.ImportedLink.FEDERATIONS;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Translates the core bridges, federations, cluster connections and AMQP broker connections of Artemis and HornetQ. */
final class ArtemisLinkTranslator {

    private static final int DEFAULT_PORT = 5672;
    private static final int MAX_NODE_NAME = 63;
    private static final int CLUSTER_PORT = 7672;
    private static final int PORTS_PER_NODE = 3;
    private static final String WINDOW = "consumer-window-size";
    private static final Function<SourceNode, @Nullable Object> WINDOW_SIZE = node -> {
        if (node.bytes() < 0) {
            throw node.unsupported("the window cannot be unlimited; messages are pulled in batches instead");
        }
        return node.bytes();
    };

    private static final List<SettingMapping> BRIDGE = List.of(
            SettingMapping.same("max-retry-interval", SettingMapping::millis),
            SettingMapping.of("forwarding-address", "remote-address", node -> withoutPrefix(node.text())));
    private static final List<SettingMapping> UPSTREAM_CONNECTOR =
            List.of(SettingMapping.of("consumerWindowSize", WINDOW, WINDOW_SIZE));
    private static final List<SettingMapping> ADDRESS_POLICY =
            List.of(SettingMapping.same("max-hops", ImportedLink::hops));

    private final ImportedConfig config;
    private final ArtemisTranslator broker;
    private final ArtemisAddressSettings addressSettings;
    private final Map<String, SourceNode> connectors = new HashMap<>();
    private final Set<SourceNode> unused = new HashSet<>();

    ArtemisLinkTranslator(ImportedConfig config, ArtemisTranslator broker, ArtemisAddressSettings addressSettings) {
        this.config = config;
        this.broker = broker;
        this.addressSettings = addressSettings;
    }

    void translate() {
        broker.each("connectors", "connector", node -> connectors.putIfAbsent(node.get("name").text(), node));
        unused.addAll(connectors.values());
        broker.each("bridges", "bridge", this::bridge);
        broker.each("federations", "federation", federation -> {
            federation.each("upstream", stream -> stream(federation, stream, FEDERATIONS));
            federation.each("downstream", stream -> stream(federation, stream, BRIDGES));
        });
        broker.each("broker-connections", "amqp-connection", this::amqpConnection);
        broker.each("cluster-connections", "cluster-connection", this::cluster);
        for (String name : List.of("connection-factory", "pooled-connection-factory")) {
            broker.each("connection-factories", name, factory -> config.clients.factory(factory, addressOf(factory)));
        }
        unused.forEach(node -> node.skip(ImportNote.Kind.NOT_NEEDED, "no imported bridge or federation uses it"));
    }

    /** Returns the host and port of a factory's first TCP connector, or else those of this broker. */
    private String addressOf(SourceNode factory) {
        List<SourceNode> named = Stream.of("connectors", "connectors/connector-ref", "connector-ref")
                .flatMap(path -> factory.all(path).stream())
                .flatMap(reference -> Stream.of(reference.text("connector-name", reference.text()).split("\\s+")))
                .filter(connectors::containsKey)
                .map(connectors::get)
                .toList();
        for (SourceNode connector : named) {
            SourceUri uri = ArtemisTranslator.transport(connector);
            if (uri.scheme().equals("tcp")) {
                unused.remove(connector);
                return uri.host() + ":" + uri.port();
            }
        }
        return "localhost:" + config.root.at("listeners").children().stream().findFirst()
                .map(listener -> listener.at("port").content()).orElse(DEFAULT_PORT);
    }

    private ImportedLink link(SourceNode source, String list) {
        source.refuse("discovery-group-ref", "discovery is not supported; use static-connectors");
        ImportedLink link = new ImportedLink(source, list, source.get("name").text());
        for (SourceNode reference : Stream.of("static-connectors/connector-ref", "connector-ref")
                .flatMap(path -> source.all(path).stream()).toList()) {
            String name = reference.find("connector-name").orElse(reference).text();
            SourceNode connector = connectors.get(name);
            if (connector == null) {
                reference.approximated("the connector is not defined, so the URL is a placeholder; replace it");
                link.urls.add("amqp://" + name.replaceAll("[^A-Za-z0-9.-]", "-") + ".invalid:61616");
                continue;
            }
            SourceUri uri = ArtemisTranslator.transport(connector);
            if (!uri.scheme().equals("tcp")) {
                throw reference.unsupported("a link needs a TCP connector to another broker");
            }
            unused.remove(connector);
            link.urls.add(uri.linkUrl(ArtemisTranslator.isSet(connector, "sslEnabled", "ssl-enabled"), 61616));
            if (list.equals(FEDERATIONS)) {
                SettingMapping.apply(UPSTREAM_CONNECTOR, connector, link.options);
            }
        }
        return link;
    }

    /** Nodes are named after their addresses and sorted, so that the files of all brokers give the same list. */
    private void cluster(SourceNode source) {
        source.refuse("discovery-group-ref", "nodes are not discovered; list the other brokers in static-connectors");
        if (config.root.has("cluster")) {
            throw source.unsupported("a broker belongs to one cluster");
        }
        source.find("name").ifPresent(SourceNode::text);
        Map<String, String> hosts = new TreeMap<>();
        String own = addNode(source.get("connector-ref"), hosts);
        source.all("static-connectors/connector-ref").forEach(reference -> addNode(reference, hosts));
        if (hosts.size() < 2) {
            throw source.unsupported("a cluster needs the other brokers in static-connectors");
        }
        source.find("address").filter(address -> !address.text().matches("|jms|#"))
                .ifPresent(address -> address.approximated("a cluster replicates all addresses"));
        Stream.of("message-load-balancing", "forward-when-no-consumers", "max-hops")
                .flatMap(name -> source.find(name).stream())
                .forEach(node -> node.skip(ImportNote.Kind.NOT_NEEDED, "the clients of all nodes share each queue"));
        OutputNode cluster = new OutputNode(source).put("node", own);
        Map<String, Integer> ports = new HashMap<>();
        hosts.forEach((name, host) -> cluster.at("nodes").at(name).put("host", host)
                .put("port", ports.merge(host, CLUSTER_PORT, (used, _) -> used + PORTS_PER_NODE)));
        config.root.put("data", "data").add("cluster", cluster);
        source.approximated("the brokers become one replicated cluster, which needs three nodes to survive a failure."
                + " Add cluster.host and cluster.tls for nodes on several machines, then run 'sluicemq cluster init'."
                + " One leader does all the work; use shards only if the load exceeds one machine");
    }

    /** Adds the node at a connector, and returns its name. */
    private String addNode(SourceNode reference, Map<String, String> hosts) {
        SourceNode connector = connectors.get(reference.text());
        if (connector == null || !ArtemisTranslator.transport(connector).scheme().equals("tcp")) {
            throw reference.unsupported("a node needs a TCP connector that is defined in these files");
        }
        SourceUri uri = ArtemisTranslator.transport(connector);
        unused.remove(connector);
        String name = (uri.host() + "-" + uri.port()).replaceAll("[^A-Za-z0-9_-]", "-");
        name = name.length() <= MAX_NODE_NAME ? name : name.substring(0, 50) + "-%08x".formatted(name.hashCode());
        hosts.put(name, uri.host());
        return name;
    }

    private static void refuseChanges(SourceNode source) {
        source.refuse("filter", "a link cannot filter messages; put the filter on its queue");
        Stream.of("transformer", "transformer-class-name", "transformer-ref")
                .forEach(name -> source.refuse(name, "a link cannot transform messages"));
    }

    private static void forwardAlways(ImportedLink link) {
        link.options.put("forward", "always").put("max-hops", ImportedLink.MAX_HOPS);
    }

    private void bridge(SourceNode bridge) {
        refuseChanges(bridge);
        ImportedLink link = link(bridge, BRIDGES);
        link.login(bridge, "user");
        link.queues.included.add(ImportedConfig.pattern(bridge, withoutPrefix(bridge.get("queue-name").text())));
        bridge.find("forwarding-address").ifPresent(SourceNode::text); // another target would misroute messages
        SettingMapping.apply(BRIDGE, bridge, link.options);
        forwardAlways(link);
        link.addTo(config);
    }

    /** An upstream is a federation. A downstream pulls from this broker, which an on-demand bridge achieves. */
    private void stream(SourceNode federation, SourceNode stream, String list) {
        federation.find("name").ifPresent(SourceNode::text);
        ImportedLink link = link(stream, list);
        link.login(federation, "user");
        link.login(stream, "user");
        referencedPolicies(federation, stream, link, new HashSet<>());
        if (list.equals(FEDERATIONS) && !link.options.has(WINDOW)) {
            link.queues.included.stream()
                    .flatMap(queue -> addressSettings.effective(queue, "default-" + WINDOW).stream()).findFirst()
                    .filter(size -> size.bytes() >= 0)
                    .ifPresentOrElse(size -> link.options.put(WINDOW, size.bytes()),
                            () -> stream.approximated("messages are pulled in batches, as with consumerWindowSize=0"));
        }
        link.addTo(config);
    }

    private void referencedPolicies(SourceNode federation, SourceNode owner, ImportedLink link, Set<String> seen) {
        for (SourceNode reference : owner.all("policy")) {
            String name = reference.get("ref").text();
            SourceNode policy = federation.peek().stream()
                    .filter(each -> each.name().contains("policy") && each.text("name", "").equals(name)).findFirst()
                    .orElseThrow(() -> reference.invalid("the name of a policy of this federation"));
            if (!seen.add(name)) {
                continue;
            }
            if (policy.name().equals("policy-set")) {
                referencedPolicies(federation, policy, link, seen);
            } else {
                policy(policy, link);
            }
        }
    }

    private void policy(SourceNode policy, ImportedLink link) {
        refuseChanges(policy);
        policy.find("name").ifPresent(SourceNode::text);
        boolean ofQueues = policy.name().endsWith("queue-policy");
        ImportedLink.Selection selection = ofQueues ? link.queues : link.topics;
        policy.all("include").forEach(match -> selection.included.addAll(patterns(match)));
        policy.all("exclude").forEach(match -> selection.excluded.addAll(patterns(match)));
        if (!ofQueues) {
            SettingMapping.apply(ADDRESS_POLICY, policy, link.options);
        }
    }

    /** SluiceMQ matches only the queue's name, which usually equals the address. */
    private List<String> patterns(SourceNode match) {
        List<List<String>> restrictions = Stream.of("queue-match", "queue-name", "address-match", "match")
                .flatMap(name -> match.find(name).stream())
                .map(node -> broker.patterns(node).stream().map(ImportedConfig::withoutPrefix).toList())
                .filter(patterns -> !patterns.equals(List.of("#"))).distinct().toList();
        if (restrictions.size() > 1) {
            match.approximated("only the name of the queue is matched, not its address");
        }
        return restrictions.isEmpty() ? List.of("#") : restrictions.getFirst();
    }

    private void amqpConnection(SourceNode connection) {
        if (!connection.flag("auto-start", true)) {
            throw connection.unsupported("a link always starts with the broker");
        }
        for (String side : List.of("local", "remote")) {
            List<SourceNode> policies = Stream.of("-queue-policy", "-address-policy")
                    .flatMap(kind -> connection.all("federation/" + side + kind).stream()).toList();
            if (!policies.isEmpty()) {
                ImportedLink link = amqpLink(connection, side.equals("local") ? FEDERATIONS : BRIDGES);
                policies.forEach(policy -> policy(policy, link));
                link.addTo(config);
            }
        }
        connection.each("sender", sender -> {
            ImportedLink link = amqpLink(connection, BRIDGES);
            link.queues.included.addAll(patterns(sender));
            forwardAlways(link);
            link.addTo(config);
        });
        connection.each("receiver", receiver -> {
            ImportedLink link = amqpLink(connection, FEDERATIONS);
            link.queues.included.addAll(patterns(receiver));
            receiver.approximated("messages are pulled only while the local queue has consumers");
            link.addTo(config);
        });
        if (Stream.of("federation", "sender", "receiver").noneMatch(connection::has)) {
            throw connection.unsupported("only senders, receivers and federation are supported; a SluiceMQ cluster"
                    + " replaces a mirror");
        }
    }

    private static ImportedLink amqpLink(SourceNode connection, String list) {
        ImportedLink link = new ImportedLink(connection, list, connection.get("name").text());
        SourceNode uris = connection.get("uri");
        List<SourceUri> parsed =
                Stream.of(uris.text().split("[#,](?=tcp:)")).map(text -> SourceUri.parse(uris, text)).toList();
        parsed.forEach(uri -> link.urls.add(uri.linkUrl(uris.flag("sslEnabled", false), 5672)));
        link.login(connection, "user");
        return link;
    }
}
