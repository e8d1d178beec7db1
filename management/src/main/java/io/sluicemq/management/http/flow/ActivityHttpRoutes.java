package io.sluicemq.management.http.flow;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ClusterUnavailableException;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.admin.TrafficSample;
import io.sluicemq.api.blocking.BlockingEpisode;
import io.sluicemq.api.blocking.BlockingEpisode.Note;
import io.sluicemq.api.blocking.BlockingEpisode.Subject;
import io.sluicemq.api.blocking.BlockingEpisodes;
import io.sluicemq.api.blocking.BlockingEpisodes.Eviction;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for the past: message rates, queue depths and blocking episodes. */
public record ActivityHttpRoutes(BrokerAdmin broker, ServerAdmin server) {

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/history", AdminRole.MONITOR,
                        "The last hour of message rates and queue depth in the user's virtual hosts", this::totals),
                HttpRoute.get("/api/history/{vhost}/{name}", AdminRole.MONITOR, "The last hour of a queue",
                        call -> traffic(call.await(broker.trafficSamples(call.virtualHost(), call.path("name"))),
                                false)),
                HttpRoute
                        .get("/api/why/history", AdminRole.MONITOR, "Blocking episodes with their causes, newest first",
                                this::episodes)
                        .with("since", "string", "the period, such as `30m` or `8h` (default `24h`)")
                        .with("subject", "string", "an address or link name, or part of a blocked connection's name")
                        .with("count", "integer",
                                "maximum number of episodes, 1 to 10000 (default 100); the longest are kept"));
    }

    // ---- traffic

    private ApiResponse totals(ApiRequest call) {
        return call.seesWholeBroker()
                ? traffic(call.await(broker.trafficSamples()), true)
                : traffic(call.await(broker.trafficSamples(call.visibleVirtualHosts())), false);
    }

    private static ApiResponse traffic(List<TrafficSample> samples, boolean hasBlocked) {
        double seconds = TrafficSample.INTERVAL_SECONDS;
        ObjectNode json = ApiJson.object()
                .put("now", System.currentTimeMillis())
                .put("interval_ms", TrafficSample.INTERVAL_SECONDS * 1000);
        ArrayNode all = json.putArray("samples");
        samples.forEach(each -> all.addObject()
                .put("at", each.atMillis())
                .put("publish_rate", each.in() / seconds)
                .put("deliver_rate", each.out() / seconds)
                .put("ack_rate", each.acknowledged() / seconds)
                .put("messages_ready", each.ready())
                .put("messages_unacknowledged", each.unacknowledged())
                .put("messages_blocked", hasBlocked ? (Long) each.blocked() : null));
        return ApiResponse.of(json);
    }

    // ---- blocking episodes

    private ApiResponse episodes(ApiRequest call) {
        long now = System.currentTimeMillis();
        Duration period = Objects.requireNonNullElse(call.duration("since"), Duration.ofHours(24));
        long from = now - Math.min(period.toSeconds(), Integer.MAX_VALUE) * 1000;
        int count = call.number("count", 1, 10_000, 100);
        ObjectNode json = ApiJson.object().put("now", now).put("from", from);
        BlockingEpisodes recorded = call.await(server.clusterBlockingEpisodes());
        try {
            recorded = recorded.plus(call.await(broker.blockingEpisodes()));
        } catch (ClusterUnavailableException e) {
            json.put("cluster", e.getMessage());
        }
        List<BlockingEpisode> found = recorded.episodes().stream()
                .filter(each -> each.ongoing() || each.endMillis() >= from)
                .filter(each -> isVisible(call, each.subject().virtualHost()) && matches(call, each))
                .toList();
        List<Eviction> evictions = recorded.evictions().stream()
                .filter(each -> each.untilMillis() >= from && isVisible(call, each.virtualHost()))
                .toList();
        json.put("recorded_since", recorded.sinceMillis())
                .put("evicted_until", evictions.stream().map(Eviction::untilMillis).max(Long::compare).orElse(null))
                .put("omitted", Math.max(0, found.size() - count));
        ArrayNode episodes = json.putArray("episodes");
        found.stream()
                .sorted(Comparator.comparing(BlockingEpisode::ongoing)
                        .thenComparingLong(BlockingEpisode::longestMillis)
                        .reversed())
                .limit(count)
                .sorted(Comparator.comparingLong(BlockingEpisode::startMillis).reversed())
                .forEach(each -> write(call, each, episodes.addObject()));
        return ApiResponse.of(json);
    }

    private static boolean isVisible(ApiRequest call, String virtualHost) {
        return virtualHost.isEmpty() || call.canAccess(virtualHost);
    }

    /** Alarms, the cluster and virtual host limits can block the producers of any address, so they always match. */
    private static boolean matches(ApiRequest call, BlockingEpisode episode) {
        String wanted = call.query("subject");
        Subject subject = episode.subject();
        return wanted == null || subject.virtualHost().isEmpty() || subject.kind().equals("virtual host")
                || wanted.equals(subject.name()) || wanted.equals(subject.queue())
                || visible(call, episode.producers()).stream().anyMatch(each -> each.contains(wanted));
    }

    private static List<String> visible(ApiRequest call, List<Note> notes) {
        return notes.stream().filter(each -> isVisible(call, each.virtualHost())).map(Note::text).toList();
    }

    private static void write(ApiRequest call, BlockingEpisode episode, ObjectNode json) {
        Subject subject = episode.subject();
        json.put("vhost", subject.virtualHost())
                .put("kind", subject.kind())
                .put("name", subject.name())
                .put("queue", subject.queue())
                .put("peer", subject.peer())
                .put("start", episode.startMillis())
                .put("end", episode.ongoing() ? null : (Long) episode.endMillis())
                .put("blocks", episode.blocks())
                .put("blocked_ms", episode.blockedMillis())
                .put("longest_start", episode.longestStartMillis())
                .put("longest_ms", episode.longestMillis())
                .put("reason", episode.reason());
        visible(call, episode.producers()).forEach(json.putArray("producers")::add);
        visible(call, episode.causes()).forEach(json.putArray("causes")::add);
    }
}
