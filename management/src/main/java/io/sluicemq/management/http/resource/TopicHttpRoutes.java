package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ConnectionView;
import io.sluicemq.api.admin.MessageRates;
import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.api.admin.QueueView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.ServiceNames;
import io.sluicemq.api.topology.SubscriptionInfo;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.CommonJsonFields;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ListPaginator;
import io.sluicemq.management.http.route.RecordJson;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache;
import io.sluicemq.management.http.snapshot.QueueHealth;
import io.sluicemq.management.http.snapshot.Subscription;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * HTTP routes for topics and subscriptions. The broker stores nothing for most topics, so a topic is listed while it is
 * declared, has a subscription, blocks a producer or is among the recent destinations of a connected producer.
 */
public record TopicHttpRoutes(BrokerAdmin broker, BrokerSnapshotCache snapshots, ServerAdmin server) {

    private static final String TOPIC = "/api/topics/{vhost}/{name}";
    private static final String SUBSCRIPTION = "/api/subscriptions/{vhost}/{name}";
    private static final String BY_CLIENT = "selects among the subscriptions with this name";
    private static final int MAX_DETAILS = 100;

    private static final ListPaginator<Topic> TOPICS = new ListPaginator<Topic>(topic -> topic.name)
            .id(topic -> topic.virtualHost)
            .id(topic -> topic.name)
            .key("name", topic -> topic.name)
            .key("vhost", topic -> topic.virtualHost)
            .key("producers", topic -> topic.producers.size())
            .key("subscriptions", Topic::countSubscriptions)
            .key("messages", topic -> topic.sum(QueueView::messages))
            .key("message_bytes", topic -> topic.sum(QueueView::bytes))
            .key("oldest_message_age_ms", Topic::oldestMillis)
            .key("waiting_producers", Topic::blockedProducers)
            .key("message_stats.publish_details.rate", topic -> topic.rates().inRate())
            .key("message_stats.deliver_get_details.rate", topic -> topic.rates().outRate());

    private static final ListPaginator<Subscription> SUBSCRIPTIONS = new ListPaginator<Subscription>(
            each -> Stream.of(each.descriptor().name(), each.descriptor().clientId(), each.descriptor().user(),
                    String.join(" ", each.topics())).filter(Objects::nonNull).collect(Collectors.joining(" ")))
            .id(each -> each.descriptor().virtualHost())
            .id(each -> each.topics().toString())
            .id(each -> each.descriptor().name())
            .key("name", each -> Objects.toString(each.descriptor().subscriptionName(), ""))
            .key("vhost", each -> each.descriptor().virtualHost())
            .key("topics", each -> each.topics().toString())
            .key("client_id", each -> Objects.toString(each.descriptor().clientId(), ""))
            .key("consumers", each -> each.queue().consumers())
            .key("messages", each -> each.queue().messages())
            .key("message_bytes", each -> each.queue().bytes())
            .key("oldest_message_age_ms", each -> each.queue().oldestMillis())
            .key("waiting_producers", each -> each.queue().blockedProducers())
            .key("message_stats.publish_details.rate", each -> each.queue().rates().inRate())
            .key("message_stats.deliver_get_details.rate", each -> each.queue().rates().outRate());

    /** Belongs to one request. Matches the wildcard subscriptions only if the request needs the topic's totals. */
    private static final class Topic {
        final String virtualHost;
        final String name;
        final List<Subscription> exact = new ArrayList<>();
        final List<Subscription> wildcards;
        final Set<ConnectionView> producers = Collections.newSetFromMap(new IdentityHashMap<>(1));
        boolean declared;
        int blockedAtAccount;
        private @Nullable List<Subscription> all;

        Topic(String virtualHost, String name, List<Subscription> wildcards) {
            this.virtualHost = virtualHost;
            this.name = name;
            this.wildcards = wildcards;
        }

        List<Subscription> subscriptions() {
            if (all == null) {
                all = Stream.concat(exact.stream(), wildcards.stream()
                        .filter(each -> !each.topics().contains(name) && each.receives(name))).toList();
            }
            return all;
        }

        long countSubscriptions() {
            return subscriptions().size();
        }

        long sum(ToLongFunction<QueueView> value) {
            return subscriptions().stream().map(Subscription::queue).mapToLong(value).sum();
        }

        long oldestMillis() {
            return subscriptions().stream().mapToLong(each -> each.queue().oldestMillis()).max().orElse(-1);
        }

        long blockedProducers() {
            return blockedAtAccount + sum(QueueView::blockedProducers);
        }

        MessageRates rates() {
            return subscriptions().stream().map(each -> each.queue().rates())
                    .reduce(MessageRates.NONE, MessageRates::plus);
        }
    }

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/topics", AdminRole.MONITOR, "All topics",
                        call -> topics(call, call.visibleVirtualHosts())).paged(),
                HttpRoute.get("/api/topics/{vhost}", AdminRole.MONITOR, "The topics of a virtual host",
                        call -> topics(call, List.of(call.existingVirtualHost()))).paged(),
                HttpRoute.get(TOPIC, AdminRole.MONITOR, "A topic with its producers and largest subscriptions",
                        this::topic),
                HttpRoute.get(TOPIC + "/settings", AdminRole.MONITOR, "The settings of a topic and their sources",
                        this::settings),
                HttpRoute.get("/api/subscriptions", AdminRole.MONITOR, "All subscriptions",
                        call -> subscriptions(call, call.visibleVirtualHosts())).paged().withInternal(),
                HttpRoute.get("/api/subscriptions/{vhost}", AdminRole.MONITOR, "The subscriptions of a virtual host",
                        call -> subscriptions(call, List.of(call.existingVirtualHost()))).paged().withInternal(),
                HttpRoute.get(SUBSCRIPTION, AdminRole.MONITOR, "A subscription, by its name or that of its queue",
                        call -> ApiResponse.of(json(find(call), QueueHealth.of(call, server))))
                        .with("client_id", "string", BY_CLIENT),
                HttpRoute.delete(SUBSCRIPTION, AdminRole.OPERATOR,
                        "Deletes a subscription that has no consumer, with its messages", this::delete)
                        .with("client_id", "string", BY_CLIENT));
    }

    // ---- topics

    private ApiResponse topics(ApiRequest call, List<String> hosts) {
        QueueHealth health = QueueHealth.of(call, server);
        return TOPICS.respond(call, collect(call, hosts, null), topic -> json(topic, health));
    }

    /** @param wanted a name to include even if nothing refers to it, or null */
    private List<Topic> collect(ApiRequest call, List<String> hosts, @Nullable String wanted) {
        Map<String, List<Subscription>> wildcards = new HashMap<>();
        Map<List<String>, Topic> topics = new MixedKeyMap<>();
        BiFunction<String, String, Topic> named = (host, name) -> topics.computeIfAbsent(List.of(host, name),
                _ -> new Topic(host, name, wildcards.computeIfAbsent(host, _ -> new ArrayList<>())));
        for (Subscription each : snapshots.subscriptions(call, hosts)) {
            String host = each.descriptor().virtualHost();
            each.topics().forEach(name -> named.apply(host, name).exact.add(each));
            if (each.topics().stream().anyMatch(WildcardPattern::hasWildcardCharacter)) {
                wildcards.computeIfAbsent(host, _ -> new ArrayList<>()).add(each);
            }
        }
        for (String host : hosts) {
            broker.declaredAddresses(host).stream()
                    .filter(address -> address.routingTypes().contains(RoutingType.MULTICAST))
                    .forEach(address -> named.apply(host, address.name()).declared = true);
            if (wanted != null) {
                var _ = named.apply(host, wanted);
            }
        }
        for (ConnectionView each : snapshots.connections(call)) {
            each.details().channels().stream()
                    .flatMap(channel -> channel.targets().stream())
                    .filter(target -> target.exchange().equals(AddressOperations.TOPIC_EXCHANGE)
                            && !target.routingKey().isEmpty() && hosts.contains(each.virtualHost()))
                    .forEach(target -> named.apply(each.virtualHost(), target.routingKey()).producers.add(each));
        }
        for (AddressView each : snapshots.pressure(call).addresses()) {
            if (each.kind().equals("topic") && hosts.contains(each.virtualHost())) {
                named.apply(each.virtualHost(), each.address()).blockedAtAccount = each.blockedProducers().size();
            }
        }
        return topics.values().stream()
                .filter(each -> each.name.equals(wanted) || !ServiceNames.isEventTopic(each.name)).toList();
    }

    private ApiResponse topic(ApiRequest call) {
        String host = call.existingVirtualHost();
        String name = call.path("name");
        Topic topic = collect(call, List.of(host), name).stream()
                .filter(each -> each.name.equals(name) && (each.declared || !each.producers.isEmpty()
                        || each.blockedAtAccount > 0 || !each.subscriptions().isEmpty()))
                .findFirst()
                .orElseThrow(() -> ApiException.notFound("no topic '" + name + "' in vhost '" + host
                        + "': it is not declared, and has no subscription and no producer"));
        QueueHealth health = QueueHealth.of(call, server);
        ObjectNode json = json(topic, health);
        ArrayNode subscriptions = json.putArray("subscription_details");
        topic.subscriptions().stream()
                .sorted(Comparator.comparingLong(each -> -each.queue().messages()))
                .limit(MAX_DETAILS)
                .forEach(each -> subscriptions.add(json(each, health)));
        ArrayNode producers = json.putArray("producer_details");
        topic.producers.stream().sorted(Comparator.comparing(ConnectionView::name)).limit(MAX_DETAILS)
                .forEach(each -> producers.addObject().put("connection", each.name()).put("client", each.label()));
        return ApiResponse.of(json);
    }

    private ApiResponse settings(ApiRequest call) {
        call.existingVirtualHost();
        return ApiResponse.ofEach(server.provisioning().settingsOfTopic(call.path("name")), RecordJson::write);
    }

    private static ObjectNode json(Topic topic, QueueHealth health) {
        ObjectNode json = ApiJson.object()
                .put("name", topic.name)
                .put("vhost", topic.virtualHost)
                .put("state", topic.blockedProducers() > 0 ? "flow" : "running")
                .put("declared", topic.declared)
                .put("producers", topic.producers.size())
                .put("subscriptions", topic.countSubscriptions())
                .put("offline_subscriptions", topic.sum(queue -> queue.consumers() == 0 ? 1 : 0))
                .put("messages", topic.sum(QueueView::messages))
                .put("message_bytes", topic.sum(QueueView::bytes))
                .put("oldest_message_age_ms", topic.oldestMillis() < 0 ? null : (Long) topic.oldestMillis())
                .put("waiting_producers", topic.blockedProducers());
        topic.subscriptions().stream().flatMap(each -> health.problemsOf(each.queue()).stream()).distinct()
                .forEach(json.putArray("problems")::add);
        return json.set("message_stats", CommonJsonFields.stats(topic.rates()));
    }

    // ---- subscriptions

    private ApiResponse subscriptions(ApiRequest call, List<String> hosts) {
        boolean internal = call.flag("internal");
        QueueHealth health = QueueHealth.of(call, server);
        return SUBSCRIPTIONS.respond(call,
                snapshots.subscriptions(call, hosts).stream()
                        .filter(each -> internal || !each.descriptor().isInternal()).toList(),
                each -> json(each, health));
    }

    private Subscription find(ApiRequest call) {
        String host = call.existingVirtualHost();
        String name = call.path("name");
        String clientId = call.query("client_id");
        List<Subscription> found = snapshots.subscriptions(call, List.of(host)).stream()
                .filter(each -> name.equals(each.descriptor().name())
                        || name.equals(each.descriptor().subscriptionName()))
                .filter(each -> clientId == null || clientId.equals(each.descriptor().clientId()))
                .toList();
        if (found.size() > 1) {
            throw ApiException.badRequest(found.size() + " subscriptions have the name '" + name
                    + "'; add the client ID, or name the queue, such as '" + found.getFirst().descriptor().name()
                    + "'");
        }
        return found.stream().findFirst().orElseThrow(() -> ApiException.notFound("no subscription '" + name + "'"
                + (clientId == null ? "" : " of client '" + clientId + "'") + " in vhost '" + host + "'"));
    }

    private ApiResponse delete(ApiRequest call) {
        QueueDescriptor queue = find(call).descriptor();
        long messages = call.await(broker.deleteQueue(call.actor(), queue.virtualHost(), queue.name(), true, false));
        return ApiResponse.of(ApiJson.object().put("queue", queue.name()).put("messages", messages));
    }

    private static ObjectNode json(Subscription subscription, QueueHealth health) {
        QueueView queue = subscription.queue();
        QueueDescriptor info = queue.descriptor();
        ObjectNode json = ApiJson.object()
                .put("name", info.subscriptionName())
                .put("vhost", info.virtualHost())
                .put("queue", info.name())
                .put("client_id", info.clientId())
                .put("user", info.user())
                .put("selector", subscription.selector())
                .put("durable", info.spec().durable())
                .put("shared", SubscriptionInfo.of(info.spec().arguments()).shared())
                .put("state", queue.state())
                .put("consumers", queue.consumers())
                .put("messages", queue.messages())
                .put("messages_ready", queue.readyMessages())
                .put("messages_unacknowledged", queue.unsettledMessages())
                .put("message_bytes", queue.bytes())
                .put("oldest_message_age_ms", queue.oldestMillis() < 0 ? null : (Long) queue.oldestMillis())
                .put("waiting_producers", queue.blockedProducers());
        subscription.topics().forEach(json.putArray("topics")::add);
        List<String> problems = new ArrayList<>(health.problemsOf(queue));
        if (queue.consumers() == 0 && queue.readyMessages() > 0
                && queue.descriptor().spec().kind().has(QueueKind.Rule.AWAITS_CONSUMERS)
                && !problems.contains("no consumer")) {
            problems.add("no consumer");
        }
        problems.forEach(json.putArray("problems")::add);
        return json.set("message_stats", CommonJsonFields.stats(queue.rates()));
    }
}
