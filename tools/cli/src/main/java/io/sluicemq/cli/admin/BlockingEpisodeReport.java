package io.sluicemq.cli.admin;

import io.sluicemq.api.blocking.BlockingEpisode;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import tools.jackson.databind.JsonNode;

/** Formats the output of {@code sluicemq why --since}: blocking episodes, oldest first, and the gaps in their recording. */
final class BlockingEpisodeReport {

    private final List<String> lines = new ArrayList<>();
    private final DateTimeFormatter format;

    private BlockingEpisodeReport(ZoneId zone) {
        format = DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss", Locale.ROOT).withZone(zone);
    }

    /** @param response the response of {@code /api/why/history} */
    static List<String> lines(JsonNode response, ZoneId zone) {
        BlockingEpisodeReport report = new BlockingEpisodeReport(zone);
        response.path("episodes").valueStream().toList().reversed().forEach(report::episode);
        report.summary(response, zone);
        return report.lines.stream().map(TerminalEscaper::escape).toList();
    }

    private String time(JsonNode epochMillis) {
        return format.format(Instant.ofEpochMilli(epochMillis.asLong()));
    }

    private void episode(JsonNode episode) {
        boolean ongoing = !episode.hasNonNull("end");
        String duration = UnitFormat.millis(episode.path("blocked_ms").asLong());
        lines.add(time(episode.path("start")) + "  " + subject(episode) + ": blocked for " + duration
                + (ongoing ? ", ongoing" : ", until " + time(episode.path("end"))));
        if (episode.path("blocks").asLong() > 1) {
            lines.add("  " + episode.path("blocks").asLong() + " blocks; the longest lasted "
                    + UnitFormat.millis(episode.path("longest_ms").asLong()) + " from "
                    + time(episode.path("longest_start")));
        }
        lines.add("  reason: " + episode.path("reason").asString());
        episode.path("causes").forEach(each -> lines.add("    " + each.asString()));
        JsonNode producers = episode.path("producers");
        if (!producers.isEmpty()) {
            lines.add(producers.size() < BlockingEpisode.MAX_PRODUCERS ? "  producers:" : "  first producers:");
            producers.forEach(each -> lines.add("    " + each.asString()));
        }
        lines.add("");
    }

    private static String subject(JsonNode episode) {
        String kind = episode.path("kind").asString();
        String name = episode.path("name").asString();
        String host = episode.path("vhost").asString();
        String queue = episode.path("queue").asString();
        String peer = episode.path("peer").asString();
        return (kind.equals("alarm") ? name + " alarm" : kind + " " + name)
                + (queue.isEmpty() ? "" : " for " + queue)
                + (peer.isEmpty() ? "" : " " + peer)
                + (host.isEmpty() || kind.equals("virtual host") ? "" : " in virtual host " + host)
                + (episode.has("shard") ? " on shard " + episode.path("shard").asString() : "");
    }

    private void summary(JsonNode response, ZoneId zone) {
        int count = response.path("episodes").size();
        boolean restarted = response.path("recorded_since").asLong() > response.path("from").asLong();
        lines.add((count == 0 ? "No blocking episodes" : UnitFormat.count(count, "blocking episode")) + " since "
                + time(response.path(restarted ? "recorded_since" : "from")) + " (" + zone + ").");
        if (restarted) {
            lines.add("The history begins at that time; earlier episodes are only in the log.");
        }
        if (response.path("omitted").asInt() > 0) {
            lines.add("Omitted " + UnitFormat.count(response.path("omitted").asInt(), "shorter episode")
                    + "; name an address or shorten the period.");
        }
        if (response.hasNonNull("evicted_until")) {
            lines.add("The history reached its memory limit; some episodes up to "
                    + time(response.path("evicted_until")) + " were evicted.");
        }
        if (response.has("cluster")) {
            lines.add("Only this node's cluster episodes are available: " + response.path("cluster").asString());
        }
    }
}
