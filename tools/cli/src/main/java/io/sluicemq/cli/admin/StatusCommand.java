package io.sluicemq.cli.admin;

import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code sluicemq status}: reports broker health and load. */
@Command(
        name = "status",
        description = "Show broker health, resource alarms and load.",
        footer = {
            "",
            "Exit codes: 0 healthy, 1 unhealthy or request rejected, 3 unreachable.",
            "",
            "  sluicemq status",
            "  sluicemq status --quiet && echo healthy"
        })
public final class StatusCommand extends BrokerCommand {

    private static final String DEFAULT_VHOST = "/";
    private static final int EXIT_UNHEALTHY = 1;

    /** An event loop with more lag is reported as overloaded. */
    private static final long MAX_LAG_NANOS = 1_000_000_000L;

    @Option(names = {"-q", "--quiet"}, description = "Report health only through the exit code.")
    private boolean quiet;

    @Mixin
    private OutputFormatOption output;

    @Mixin
    private WatchOption watch;

    @Override
    public Integer call() {
        return broker.run(watch.repeat(api -> {
            List<String> problems = new ArrayList<>();
            JsonNode ready = api.health("/health/ready").orElseGet(JsonYamlCodec::object);
            ready.path("reasons").forEach(reason -> problems.add(reason.path("text").asString()));
            ready.path("warnings").forEach(warning -> problems.add(warning.path("text").asString()));
            // The overview request would time out if the event loops are stalled.
            boolean stuck = ready.path("reasons").valueStream()
                    .anyMatch(reason -> reason.path("reason").asString().equals("loops-stuck"));
            JsonNode overview = stuck ? JsonYamlCodec.object() : api.get(HttpApiClient.path("overview"));
            if (!stuck && !api.virtualHost().equals(DEFAULT_VHOST)) {
                api.get(api.pathInHost("vhosts")); // fails if the virtual host does not exist
            }
            addProblems(overview, problems);
            if (!quiet) {
                output.print(json(api, overview, problems), () -> lines(api, overview, problems));
            }
            return problems.isEmpty() ? 0 : EXIT_UNHEALTHY;
        }));
    }

    private static void addProblems(JsonNode overview, List<String> problems) {
        JsonNode alarm = overview.path("resource_alarm");
        if (alarm.isObject()) {
            String blocked = alarm.path("blocked").asString(ResourceAlarmView.ALL_PRODUCERS);
            problems.add("resource alarm: " + blocked + " blocked for "
                    + UnitFormat.millis(alarm.path("since_ms").asLong()) + ": " + alarm.path("reason").asString());
        }
        overview.path("loops").forEach(loop -> {
            if (loop.path("lagNanos").asLong() > MAX_LAG_NANOS) {
                problems.add("event loop " + loop.path("index").asLong() + " is lagging by "
                        + UnitFormat.millis(loop.path("lagNanos").asLong() / 1_000_000));
            }
        });
        if (overview.path("counters").path("failedChecks").asLong() > 0) {
            problems.add("internal checks failed because of a broker bug; see the broker log");
        }
    }

    private static ObjectNode json(HttpApiClient api, JsonNode overview, List<String> problems) {
        ObjectNode json = JsonYamlCodec.object()
                .put("healthy", problems.isEmpty())
                .put("url", api.location())
                .put("version", overview.path("product_version").asString(""));
        problems.forEach(json.putArray("problems")::add);
        json.put("uptime_ms", overview.path("uptime").asLong());
        json.set("memory", overview.path("memory"));
        json.set("totals", overview.path("object_totals"));
        json.set("messages", overview.path("queue_totals"));
        json.set("rates", overview.path("message_stats"));
        json.set("loops", overview.path("loops"));
        return json;
    }

    private static List<String> lines(HttpApiClient api, JsonNode overview, List<String> problems) {
        List<String> lines = new ArrayList<>();
        JsonNode counters = overview.path("counters");
        lines.add("SluiceMQ " + CellFormat.text("product_version").apply(overview) + " at " + api.location() + ": "
                + (problems.isEmpty() ? "healthy" : "unhealthy"));
        problems.forEach(each -> lines.add("  " + each));
        if (overview.isEmpty()) {
            return lines.stream().map(TerminalEscaper::escape).toList();
        }
        lines.add("  up for " + UnitFormat.millis(overview.path("uptime").asLong()));
        lines.add("  " + UnitFormat.count(total(overview, "connections"), "connection") + ", "
                + UnitFormat.count(total(overview, "channels"), "channel") + ", "
                + UnitFormat.count(total(overview, "consumers"), "consumer"));
        lines.add("  " + UnitFormat.count(total(overview, "queues"), "queue") + " with "
                + UnitFormat.count(overview.path("queue_totals").path("messages_ready").asLong(), "ready message")
                + ", "
                + overview.path("queue_totals").path("messages_unacknowledged").asLong() + " unacknowledged");
        lines.add("  in " + CellFormat.rate("message_stats.publish_details.rate").apply(overview) + "/s, out "
                + CellFormat.rate("message_stats.deliver_get_details.rate").apply(overview) + "/s");
        lines.add("  message memory: " + CellFormat.bytes("memory.message_bytes").apply(overview) + " of "
                + CellFormat.bytes("memory.message_limit_bytes").apply(overview));
        long parked = counters.path("parkedMessages").asLong();
        if (parked > 0) {
            lines.add("  " + UnitFormat.count(parked, "message") + " blocked by address limits; see 'sluicemq why'");
        }
        long links = overview.path("blocked_links").asLong(0);
        if (links > 0) {
            lines.add("  " + UnitFormat.count(links, "blocked link") + "; see 'sluicemq get links'");
        }
        long slow = counters.path("slowConsumers").asLong();
        if (slow > 0) {
            lines.add("  " + UnitFormat.count(slow, "slow consumer")
                    + "; see 'sluicemq get consumers --sort slow_ms --reverse'");
        }
        return lines.stream().map(TerminalEscaper::escape).toList();
    }

    private static long total(JsonNode overview, String name) {
        return overview.path("object_totals").path(name).asLong();
    }
}
