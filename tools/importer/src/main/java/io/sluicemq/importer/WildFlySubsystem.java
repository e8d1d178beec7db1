package io.sluicemq.importer;

import io.sluicemq.importer.ImportNote.Kind;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the messaging servers in the configuration of WildFly or JBoss EAP, and adds the elements of Artemis's format
 * for the settings that WildFly writes differently.
 */
final class WildFlySubsystem {

    private static final List<String> MESSAGING = List.of("jms-queue", "jms-topic", "address-setting",
            "security-setting", "in-vm-acceptor", "remote-acceptor", "http-acceptor");

    private static final Map<String, String> PERMISSIONS = Map.of("send", "send", "consume", "consume",
            "create-durable-queue", "createDurableQueue", "delete-durable-queue", "deleteDurableQueue",
            "create-non-durable-queue", "createNonDurableQueue", "delete-non-durable-queue", "deleteNonDurableQueue",
            "manage", "manage");

    private final SourceNode file;

    private WildFlySubsystem(SourceNode file) {
        this.file = file;
    }

    private static List<SourceNode> serversOf(SourceNode file) {
        return file.tree()
                .filter(node -> node.name().equals("hornetq-server")
                        || node.name().equals("server") && MESSAGING.stream().anyMatch(node::has))
                .toList();
    }

    static boolean recognizes(SourceNode file) {
        return !serversOf(file).isEmpty();
    }

    /** Returns the first messaging server of a file that this class {@link #recognizes}. */
    static SourceNode adapt(SourceNode file) {
        List<SourceNode> servers = serversOf(file);
        SourceNode server = servers.getFirst().select();
        servers.stream().skip(1).forEach(other -> other.skip(Kind.UNSUPPORTED, "only one server is imported"));
        for (SourceNode node = server.parent(); !node.equals(file); node = node.parent()) {
            if (!node.name().equals("subsystem")) {
                node.peek().stream().filter(child -> !child.isSelected()).forEach(SourceNode::ignore);
            }
            if (node.name().equals("profile")) {
                node.note(Kind.NOT_NEEDED, "only the messaging subsystem is read");
            }
        }
        new WildFlySubsystem(file).translate(server);
        return server;
    }

    private void translate(SourceNode server) {
        server.each("security/enabled", enabled -> server.add("security-enabled", enabled.location(), enabled.text()));
        server.all("security-setting").forEach(WildFlySubsystem::roles);
        for (String kind : List.of("acceptor", "connector")) {
            Stream.of("remote-" + kind, kind + "s/netty-" + kind)
                    .forEach(path -> server.each(path, transport -> transport(server, kind, transport)));
        }
        server.each("bridge/static-connectors", list -> Stream.of(list.text().split("\\s+"))
                .filter(name -> !name.isEmpty())
                .forEach(name -> list.add("connector-ref", list.location(), name)));
    }

    /** WildFly lists the permissions of each role, and Artemis the roles of each permission. */
    private static void roles(SourceNode setting) {
        List<SourceNode> roles = setting.all("role");
        PERMISSIONS.keySet().stream().sorted().forEach(attribute -> {
            List<String> names = roles.stream().filter(role -> role.flag(attribute, false))
                    .map(role -> role.get("name").text()).toList();
            if (!names.isEmpty()) {
                SourceNode permission = setting.add("permission", setting.location(), null);
                permission.add("type", setting.location(), PERMISSIONS.get(attribute));
                permission.add("roles", setting.location(), String.join(",", names));
            }
        });
    }

    /** Resolves the socket binding. An acceptor listens on loopback, as WildFly's interfaces do by default. */
    private void transport(SourceNode server, String kind, SourceNode transport) {
        SourceNode reference = transport.get("socket-binding");
        SourceNode binding = file.tree()
                .filter(node -> node.name().endsWith("socket-binding") && node.has("name"))
                .filter(node -> node.get("name").text().equals(reference.text()))
                .findFirst()
                .orElseThrow(() -> reference.unsupported("the socket binding is not in this file"));
        Optional<SourceNode> remote = binding.find("remote-destination");
        String host = remote.map(node -> node.get("host").text()).orElse("127.0.0.1");
        if (kind.equals("acceptor")) {
            transport.approximated("listens on 127.0.0.1, without the port offset; set 'host' for remote clients");
        }
        SourceNode added = server.add(
                kind, transport.location(), "tcp://" + host + ":" + remote.orElse(binding).get("port").port());
        added.add("name", transport.location(), transport.get("name").text());
        transport.each("param",
                param -> added.add(param.get("name", "key").text(), param.location(), param.get("value").text()));
        if (kind.equals("acceptor") && !added.has("protocols") && !added.has("protocol")) {
            // The other protocols depend on the modules that the server has.
            added.add("protocols", transport.location(), "CORE");
            transport.approximated(ArtemisTranslator.ONLY_CORE);
        }
    }
}
