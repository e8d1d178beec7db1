package io.sluicemq.importer;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Converts connection factories and JNDI entries, which a broker of HornetQ or WildFly serves, for the client. */
final class ClientSettings {

    /** The settings whose URL parameter is their name in camel case. */
    private static final Pattern REGULAR = Pattern.compile("(producer|consumer|confirmation)-window-size"
            + "|(producer|consumer)-max-rate|block-on-(acknowledge|durable-send|non-durable-send)|pre-acknowledge"
            + "|call(-failover)?-timeout|client-failure-check-period|transaction-batch-size|min-large-message-size"
            + "|(max-)?retry-interval|retry-interval-multiplier|(re|initial-)connect-attempts|ha|auto-group"
            + "|use-global-pools|(scheduled-)?thread-pool-max-size");

    private static final Map<String, String> IRREGULAR = Map.of(
            "connection-ttl", "connectionTTL", "client-id", "clientID", "group-id", "groupID",
            "dups-ok-batch-size", "dupsOKBatchSize", "compress-large-messages", "compressLargeMessage",
            "cache-large-message-client", "cacheLargeMessagesClient");

    private final List<String> urls = new ArrayList<>();
    private final List<String> properties = new ArrayList<>();

    /** @param address the host and port that clients connect to */
    void factory(SourceNode factory, String address) {
        List<String> parameters = new ArrayList<>();
        for (SourceNode setting : factory.peek()) {
            parameterOf(setting.name()).ifPresent(name -> setting.translate(node -> parameters.add(
                    name + "=" + URLEncoder.encode(node.text().strip(), StandardCharsets.UTF_8))));
        }
        String url = "tcp://" + address + (parameters.isEmpty() ? "" : "?" + String.join("&", parameters));
        String name = factory.text("name", "ConnectionFactory");
        urls.add("The URL of the connection factory '" + name + "' for the Artemis client: " + url);
        List<String> entries = entries(factory);
        (entries.isEmpty() ? List.of(name) : entries).forEach(entry -> add("connectionFactory." + entry, url));
    }

    private static Optional<String> parameterOf(String setting) {
        return REGULAR.matcher(setting).matches()
                ? Optional.of(Pattern.compile("-(.)").matcher(setting)
                        .replaceAll(dash -> dash.group(1).toUpperCase(Locale.ROOT)))
                : Optional.ofNullable(IRREGULAR.get(setting));
    }

    /** @param kind {@code queue} or {@code topic} */
    void destination(SourceNode destination, String kind, String name) {
        entries(destination).forEach(entry -> add(kind + "." + entry, name));
    }

    /** Clients of WildFly omit the prefix of an exported name, and those of JBoss may omit a leading slash. */
    private static List<String> entries(SourceNode owner) {
        return Stream.of("entries", "entries/entry", "entry")
                .flatMap(path -> owner.all(path).stream())
                .flatMap(entry -> Stream.of(entry.text("name", entry.text()).strip().split("\\s+")))
                .filter(name -> !name.isEmpty())
                .map(name -> name.replaceFirst("^java:/?jboss/exported/", ""))
                .flatMap(name -> Stream.of(name, name.replaceFirst("^/", "")))
                .distinct()
                .toList();
    }

    private void add(String key, String value) {
        properties.add(key.replaceAll("[\\\\:=]", "\\\\$0") + "=" + value.replace("\\", "\\\\"));
    }

    /** Returns the lines for the user; none if the source has no connection factory and no JNDI entry. */
    List<String> lines() {
        if (properties.isEmpty()) {
            return List.of();
        }
        List<String> lines = new ArrayList<>(urls);
        lines.add("SluiceMQ has no JNDI server. Put this jndi.properties on the application's class path:");
        lines.add("java.naming.factory.initial=org.apache.activemq.artemis.jndi.ActiveMQInitialContextFactory");
        lines.addAll(properties);
        return lines.stream().map(line -> line.replaceAll("\\p{Cc}+", " ")).toList();
    }
}
