package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ConnectionView;
import io.sluicemq.api.admin.ConsumerView;
import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.CommonJsonFields;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ListPaginator;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for connections, channels, links and consumers. */
public record ConnectionHttpRoutes(BrokerAdmin broker, BrokerSnapshotCache snapshots, String node) {

    /** A connection's name starts with the address of the side that opened it, and that of the other side. */
    private static final Pattern ENDPOINTS = Pattern.compile("(\\S+:\\d+) -> (\\S+:\\d+)");

    private static final int MAX_REASON_LENGTH = 200;

    private record Channel(ConnectionView connection, ConnectionDetails.Channel channel) {

        String name() {
            return connection.name() + " (" + channel.number() + ")";
        }
    }

    private static final ListPaginator<ConnectionView> CONNECTIONS = new ListPaginator<ConnectionView>(
            ConnectionView::label)
            .id(ConnectionView::virtualHost)
            .id(ConnectionView::name)
            .id(ConnectionView::connectedMillis)
            .key("name", ConnectionView::name)
            .key("vhost", ConnectionView::virtualHost)
            .key("user", ConnectionView::user)
            .key("client_id", ConnectionView::identity)
            .key("protocol", ConnectionView::protocol)
            .key("product", ConnectionView::product)
            .key("state", connection -> CommonJsonFields.lowerCase(connection.details().state()))
            .key("channels", connection -> connection.details().channels().size())
            .key("consumers", ConnectionView::consumers)
            .key("recv_oct", connection -> connection.details().receivedBytes())
            .key("send_oct", connection -> connection.details().sentBytes())
            .key("connected_at", ConnectionView::connectedMillis);

    private static final ListPaginator<Channel> CHANNELS = new ListPaginator<Channel>(Channel::name)
            .id(Channel::name)
            .key("name", Channel::name)
            .key("vhost", each -> each.connection().virtualHost())
            .key("user", each -> each.connection().user())
            .key("number", each -> each.channel().number())
            .key("consumer_count", each -> each.channel().consumers())
            .key("messages_unacknowledged", each -> each.channel().unsettled())
            .key("messages_unconfirmed", each -> each.channel().parkedMessages());

    private static final ListPaginator<ConsumerView> CONSUMERS = new ListPaginator<ConsumerView>(ConsumerView::queue)
            .id(ConsumerView::virtualHost)
            .id(ConsumerView::queue)
            .id(ConsumerView::connection)
            .id(ConsumerView::tag)
            .key("vhost", ConsumerView::virtualHost)
            .key("queue", ConsumerView::queue)
            .key("consumer_tag", ConsumerView::tag)
            .key("connection", ConsumerView::connection)
            .key("user", ConsumerView::user)
            .key("prefetch_count", ConsumerView::prefetch)
            .key("messages_unacknowledged", ConsumerView::unsettledMessages)
            .key("acknowledged", ConsumerView::settledMessages)
            .key("offset_lag", consumer -> consumer.stream() == null ? -1 : consumer.stream().lag())
            .key("slow_ms", ConsumerView::slowMillis);

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/connections", AdminRole.MONITOR, "All open connections",
                        call -> CONNECTIONS.respond(call, visible(call), this::json)).paged(),
                HttpRoute.get("/api/connections/{name}", AdminRole.MONITOR, "A connection, with its channels",
                        this::one),
                HttpRoute.delete("/api/connections/{name}", AdminRole.OPERATOR,
                        "Closes a connection; the X-Reason header is sent to the client", this::close),
                HttpRoute.get("/api/connections/username/{name}", AdminRole.MONITOR, "The connections of a user",
                        this::ofUser).paged(),
                HttpRoute.delete("/api/connections/username/{name}", AdminRole.OPERATOR,
                        "Closes the connections of a user; the X-Reason header is sent to the clients",
                        this::closeOfUser),
                HttpRoute.get("/api/connections/{name}/channels", AdminRole.MONITOR,
                        "The channels or sessions of a connection",
                        call -> ApiResponse.ofEach(channels(List.of(find(call))), this::json)),
                HttpRoute.get("/api/vhosts/{vhost}/connections", AdminRole.MONITOR, "The connections in a virtual host",
                        call -> CONNECTIONS.respond(call, inHost(call), this::json)).paged(),
                HttpRoute.get("/api/channels", AdminRole.MONITOR, "All channels (AMQP 0-9-1) and sessions (AMQP 1.0)",
                        call -> CHANNELS.respond(call, channels(visible(call)), this::json)).paged(),
                HttpRoute.get("/api/channels/{name}", AdminRole.MONITOR, "A channel or session, with its links",
                        this::oneChannel),
                HttpRoute.get("/api/vhosts/{vhost}/channels", AdminRole.MONITOR, "The channels in a virtual host",
                        call -> CHANNELS.respond(call, channels(inHost(call)), this::json)).paged(),
                HttpRoute.get("/api/consumers", AdminRole.MONITOR, "All consumers",
                        call -> consumers(call, call.visibleVirtualHosts())).paged(),
                HttpRoute.get("/api/consumers/{vhost}", AdminRole.MONITOR, "The consumers of a virtual host's queues",
                        call -> consumers(call, List.of(call.existingVirtualHost()))).paged());
    }

    // ---- connections

    private List<ConnectionView> visible(ApiRequest call) {
        return visible(call, snapshots.connections(call));
    }

    private static List<ConnectionView> visible(ApiRequest call, List<ConnectionView> all) {
        return all.stream()
                .filter(each -> call.canAccess(each.virtualHost()))
                .filter(each -> showsConnectionsOf(call, each.userId()))
                .toList();
    }

    /** The role {@code management} sees only the connections of its own user, wherever a response names one. */
    static boolean showsConnectionsOf(ApiRequest call, String userId) {
        return call.login().hasRole(AdminRole.MONITOR) || userId.equals(call.login().user().id());
    }

    private ApiResponse ofUser(ApiRequest call) {
        List<ConnectionView> found =
                visible(call).stream().filter(each -> each.user().equals(call.path("name"))).toList();
        return CONNECTIONS.respond(call, found, this::json);
    }

    private List<ConnectionView> inHost(ApiRequest call) {
        String host = call.existingVirtualHost();
        return visible(call).stream().filter(each -> each.virtualHost().equals(host)).toList();
    }

    /** Bypasses the snapshot cache. */
    private ConnectionView find(ApiRequest call) {
        String name = call.path("name");
        return visible(call, call.await(broker.connections())).stream()
                .filter(each -> each.name().equals(name))
                .findFirst()
                .orElseThrow(() -> ApiException.notFound("no connection '" + name + "'"));
    }

    private ApiResponse one(ApiRequest call) {
        ConnectionView connection = find(call);
        ObjectNode json = json(connection);
        ArrayNode all = json.putArray("channel_details");
        connection.details().channels().forEach(each -> all.add(json(new Channel(connection, each))));
        return ApiResponse.of(json);
    }

    private static void putAddress(ObjectNode json, String prefix, String address) {
        int colon = address.lastIndexOf(':');
        json.put(prefix + "host", colon < 0 ? address : address.substring(0, colon))
                .put(prefix + "port", colon < 0 ? null : Integer.valueOf(address.substring(colon + 1)));
    }

    private ObjectNode json(ConnectionView connection) {
        ConnectionDetails details = connection.details();
        ObjectNode json = ApiJson.object()
                .put("name", connection.name())
                .put("vhost", connection.virtualHost())
                .put("user", connection.user())
                .put("node", node)
                .put("protocol", connection.protocol())
                .put("product", connection.product())
                .put("container_id", connection.identity())
                .put("client_id", connection.identity())
                .put("client", connection.label())
                .put("state", CommonJsonFields.lowerCase(details.state()))
                .put("blocked_by", details.blockedReason());
        putAddress(json, "peer_", details.peer());
        Matcher endpoints = ENDPOINTS.matcher(connection.name());
        if (endpoints.lookingAt()) {
            putAddress(json, "", endpoints.group(endpoints.group(2).equals(details.peer()) ? 1 : 2));
        }
        json.put("channels", details.channels().size())
                .put("consumers", connection.consumers())
                .put("channel_max", details.channelMax())
                .put("frame_max", details.frameMax())
                .put("timeout", details.heartbeatSeconds())
                .put("recv_oct", details.receivedBytes())
                .put("send_oct", details.sentBytes())
                .put("connected_at", connection.connectedMillis())
                .put("type", "network");
        json.putObject("recv_oct_details").put("rate", details.receiveRate());
        json.putObject("send_oct_details").put("rate", details.sendRate());
        json.set("client_properties", ApiJson.map(details.properties()));
        return json;
    }

    private ApiResponse close(ApiRequest call) {
        ConnectionView connection = find(call);
        if (!close(call, connection)) {
            throw ApiException.notFound("connection '" + connection.name() + "' is already closed");
        }
        return ApiResponse.of(204);
    }

    private ApiResponse closeOfUser(ApiRequest call) {
        visible(call, call.await(broker.connections())).stream()
                .filter(each -> each.user().equals(call.path("name")))
                .forEach(each -> close(call, each));
        return ApiResponse.of(204);
    }

    /** Returns false if the connection is already closed. */
    private boolean close(ApiRequest call, ConnectionView connection) {
        String reason = call.header("X-Reason");
        if (reason == null || reason.isBlank()) {
            reason = "closed by an operator";
        }
        String truncated = reason.length() > MAX_REASON_LENGTH ? reason.substring(0, MAX_REASON_LENGTH) : reason;
        return call.await(broker.closeConnection(call.actor(), connection.name(), truncated));
    }

    // ---- channels

    private static List<Channel> channels(List<ConnectionView> of) {
        return of.stream()
                .flatMap(each -> each.details().channels().stream().map(channel -> new Channel(each, channel)))
                .toList();
    }

    private ApiResponse oneChannel(ApiRequest call) {
        String name = call.path("name");
        return ApiResponse.of(channels(visible(call)).stream()
                .filter(each -> each.name().equals(name))
                .findFirst()
                .map(this::json)
                .orElseThrow(() -> ApiException.notFound("no channel '" + name + "'")));
    }

    private ObjectNode json(Channel each) {
        ConnectionDetails.Channel channel = each.channel();
        ObjectNode json = ApiJson.object()
                .put("name", each.name())
                .put("number", channel.number())
                .put("vhost", each.connection().virtualHost())
                .put("user", each.connection().user())
                .put("node", node)
                .put("state", channel.blockedOn().isEmpty() ? "running" : "flow")
                .put("blocked_by", channel.blockedOn())
                .put("consumer_count", channel.consumers())
                .put("messages_unacknowledged", channel.unsettled())
                .put("messages_unconfirmed", channel.parkedMessages())
                .put("parked_bytes", channel.parkedBytes())
                .put("prefetch_count", channel.prefetch())
                .put("global_prefetch_count", channel.channelPrefetch())
                .put("confirm", channel.confirms())
                .put("transactional", channel.transactional());
        json.putObject("connection_details")
                .put("name", each.connection().name())
                .put("client", each.connection().label())
                .put("user", each.connection().user());
        ArrayNode endpoints = json.putArray("links");
        channel.endpoints().forEach(endpoint -> endpoints.addObject()
                .put("name", endpoint.name())
                .put("role", endpoint.role())
                .put("address", endpoint.address())
                .put("credit", endpoint.credit()));
        return json;
    }

    // ---- consumers

    private ApiResponse consumers(ApiRequest call, List<String> hosts) {
        List<ConsumerView> all = call.await(broker.consumers(
                hosts.stream().flatMap(each -> broker.queues(each).stream()).toList()));
        return CONSUMERS.respond(call, all.stream().filter(each -> showsConnectionsOf(call, each.userId())).toList(),
                ConnectionHttpRoutes::json);
    }

    public static ObjectNode json(ConsumerView consumer) {
        ObjectNode json = ApiJson.object().put("consumer_tag", consumer.tag());
        json.putObject("queue").put("name", consumer.queue()).put("vhost", consumer.virtualHost());
        json.putObject("channel_details")
                .put("connection_name", consumer.connection())
                .put("client", consumer.client())
                .put("user", consumer.user());
        return json.put("ack_required", !consumer.autoAck())
                .put("browses", consumer.browseOnly())
                .put("exclusive", consumer.exclusive())
                .put("priority", consumer.priority())
                .put("prefetch_count", consumer.prefetch())
                .put("credit", consumer.credit())
                .put("messages_unacknowledged", consumer.unsettledMessages())
                .put("acknowledged", consumer.settledMessages())
                .put("offset", consumer.stream() == null ? null : (Long) consumer.stream().offset())
                .put("offset_lag", consumer.stream() == null ? null : (Long) consumer.stream().lag())
                .put("slow", consumer.slowMillis() >= 0)
                .put("slow_ms", consumer.slowMillis() < 0 ? null : (Long) consumer.slowMillis());
    }
}
