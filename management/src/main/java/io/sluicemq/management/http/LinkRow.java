package io.sluicemq.management.http;

import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.link.LinkPolicy;
import io.sluicemq.api.link.LinkState;
import io.sluicemq.api.link.LinkStatus;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/** One queue or topic of a link in one direction, or an entry that has none, as the HTTP API lists it. */
record LinkRow(LinkStatus entry, LinkStatus.Destination link) {

    static final Comparator<LinkRow> BY_NAME = Comparator.comparing(LinkRow::virtualHost)
            .thenComparing(LinkRow::name)
            .thenComparing(row -> row.entry.peer())
            .thenComparing(LinkRow::queue)
            .thenComparing(row -> row.link.outgoing());

    /** Returns the rows of the virtual hosts that the caller may access. */
    static Stream<LinkRow> visible(ApiRequest call, ServerAdmin server) {
        return call.await(server.links().status()).stream()
                .filter(entry -> call.login().user().canAccess(entry.virtualHost()))
                .flatMap(LinkRow::of);
    }

    private static Stream<LinkRow> of(LinkStatus entry) {
        if (!entry.links().isEmpty()) {
            return entry.links().stream().map(link -> new LinkRow(entry, link));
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
}
