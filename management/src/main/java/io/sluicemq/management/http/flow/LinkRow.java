package io.sluicemq.management.http.flow;

import io.sluicemq.api.admin.LinkParameter;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.link.LinkPolicy;
import io.sluicemq.api.link.LinkState;
import io.sluicemq.api.link.LinkStatus;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.base.PercentEncoding;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/** One queue or topic of a link in one direction, or an entry that has none, as the HTTP API lists it. */
record LinkRow(LinkStatus entry, LinkStatus.Destination link) {

    static final Comparator<LinkRow> BY_NAME = Comparator.comparing(LinkRow::virtualHost)
            .thenComparing(LinkRow::name)
            .thenComparing(row -> row.entry.peer())
            .thenComparing(LinkRow::queue)
            .thenComparing(row -> row.link.outgoing());

    private static final Pattern INCOMING_TOPIC = Pattern.compile("\\(topic (.*)\\)");
    private static final DateTimeFormatter TIMESTAMP =
            DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss", Locale.ROOT).withZone(ZoneOffset.UTC);

    /** Returns the rows of the virtual hosts that the caller may access. */
    static Stream<LinkRow> visible(ApiRequest call, ServerAdmin server) {
        return call.await(server.links().status()).stream()
                .filter(entry -> call.canAccess(entry.virtualHost()))
                .flatMap(LinkRow::of);
    }

    private static Stream<LinkRow> of(LinkStatus entry) {
        if (!entry.destinations().isEmpty()) {
            return entry.destinations().stream().map(link -> new LinkRow(entry, link));
        }
        boolean connected = entry.state() == LinkState.FLOWING;
        boolean outgoing = entry.configuredHere() != (entry.mode() == LinkPolicy.Mode.FEDERATION);
        return Stream.of(new LinkRow(entry, new LinkStatus.Destination(
                "",
                outgoing,
                connected ? LinkState.NO_DEMAND : entry.state(),
                entry.sinceMillis(),
                List.of(connected ? "connected; no queue or topic is linked" : entry.reason()),
                outgoing ? entry.sent() : entry.received(), 0, 0, 0)));
    }

    String name() {
        return entry.name();
    }

    String virtualHost() {
        return entry.virtualHost();
    }

    /** Empty for an entry without queues and topics. */
    String queue() {
        return link.queue();
    }

    boolean isBlocked() {
        return link.state().isBlocked();
    }

    ObjectNode toJson() {
        ObjectNode json = ApiJson.object()
                .put("name", name())
                .put("kind", entry.mode().kind())
                .put("vhost", virtualHost())
                .put("peer", entry.peer())
                .put("configured_here", entry.configuredHere())
                .put("queue", queue().isEmpty() ? null : queue())
                .put("direction", link.outgoing() ? "out" : "in")
                .put("state", link.state().label())
                .put("blocked", isBlocked())
                .put("since_ms", Math.max(0, System.currentTimeMillis() - link.sinceMillis()))
                .put("messages", link.messages())
                .put("credit", link.credit())
                .put("unsettled", link.unsettled())
                .put("in_doubt", link.inDoubt());
        link.reasons().stream().filter(reason -> !reason.isEmpty()).forEach(json.putArray("reasons")::add);
        return json;
    }

    /** Returns whether a parameter of the component has created this link. An idle upstream has no link. */
    boolean runs(String component) {
        return entry.configuredHere() && name().matches(component + ":.*:[^:]*")
                && (!queue().isEmpty() || isBlocked() || component.equals(LinkParameter.SHOVEL));
    }

    /** Returns the virtual host of the parameter, whose link can run in another one. */
    String parameterHost() {
        String host = name().substring(name().indexOf(':') + 1, name().lastIndexOf(':'));
        return Objects.requireNonNullElse(PercentEncoding.decode(host), host);
    }

    /** Returns a name that both links of a shovel share. */
    String parameterId() {
        return name().replaceFirst(LinkParameter.SOURCE_SUFFIX + "$", "");
    }

    boolean hasFailed() {
        return link.state() == LinkState.REFUSED || entry.state() != LinkState.FLOWING;
    }

    /** Returns the status in the form of RabbitMQ's shovel or federation plugin. */
    ObjectNode toRabbitMqJson(String component) {
        String parameter = PercentEncoding.decode(parameterId().substring(name().lastIndexOf(':') + 1));
        boolean failed = hasFailed();
        String state = link.state() == LinkState.CONNECTING ? "starting" : "running";
        String reason = String.join("; ", link.reasons());
        ObjectNode json = ApiJson.object().put("vhost", parameterHost())
                .put("timestamp", TIMESTAMP.format(Instant.ofEpochMilli(link.sinceMillis())));
        if (component.equals(LinkParameter.SHOVEL)) {
            json.put("name", parameter).put("type", "dynamic").put("state", failed ? "terminated" : state)
                    .put(link.outgoing() ? "src_queue" : "dest_queue", queue())
                    .put(link.outgoing() ? "dest_uri" : "src_uri", entry.peer());
            return failed ? json.put("reason", reason) : json;
        }
        json.put("upstream", parameter).put("uri", entry.peer()).put("status", failed ? "error" : state);
        Matcher topic = INCOMING_TOPIC.matcher(queue());
        if (topic.matches()) {
            json.put("type", "exchange").put("exchange",
                    topic.group(1).equals("#") ? AddressOperations.TOPIC_EXCHANGE : topic.group(1));
        } else if (!queue().isEmpty()) {
            json.put("type", "queue").put("queue", queue());
        }
        return failed ? json.put("error", reason) : json;
    }
}
