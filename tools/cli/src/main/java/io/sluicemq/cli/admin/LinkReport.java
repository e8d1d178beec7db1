package io.sluicemq.cli.admin;

import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;

/** Formats the links in the output of {@code sluicemq why}, each with its chain of causes on other brokers. */
final class LinkReport {

    private LinkReport() {}

    static List<String> lines(JsonNode why) {
        Map<String, List<JsonNode>> byQueue = why.path("links").valueStream()
                .collect(Collectors.groupingBy(LinkReport::heading, LinkedHashMap::new, Collectors.toList()));
        List<String> lines = new ArrayList<>();
        byQueue.forEach((heading, links) -> {
            lines.add(heading);
            for (JsonNode link : links) {
                JsonNode reasons = link.path("reasons");
                lines.add("  " + summary(link) + (reasons.isEmpty() ? "" : ": " + reasons.get(0).asString()));
                for (int level = 1; level < reasons.size(); level++) {
                    lines.add("  ".repeat(level + 1) + reasons.get(level).asString());
                }
            }
        });
        int omitted = why.path("links_omitted").asInt(0);
        if (omitted > 0) {
            lines.add("… and " + UnitFormat.count(omitted, "more link") + "; see 'sluicemq get links'");
        }
        return lines.stream().map(TerminalEscaper::escape).toList();
    }

    private static String heading(JsonNode link) {
        String host = "virtual host " + link.path("vhost").asString();
        if (!link.hasNonNull("queue")) {
            return host + ":";
        }
        String subject = link.path("queue").asString() + " in " + host + ":";
        return link.hasNonNull("messages_ready")
                ? "queue " + subject + " " + link.path("messages_ready").asLong() + " ready"
                : "address " + subject;
    }

    private static String summary(JsonNode link) {
        boolean outgoing = link.path("direction").asString().equals("out");
        String state = link.path("state").asString();
        String condition = switch (state) {
            case "no-credit" -> "had no credit";
            case "no-demand" -> "had no demand";
            case "no-capacity" -> "been waiting for consumer capacity";
            default -> "been " + state.replace('-', ' ');
        };
        String peer = link.path("peer").asString();
        boolean namedInReason = link.path("reasons").path(0).asString("").contains(peer);
        long inDoubt = link.path("in_doubt").asLong(0);
        return link.path("kind").asString() + " " + link.path("name").asString() + " has " + condition + " for "
                + UnitFormat.millis(link.path("since_ms").asLong())
                + (namedInReason ? "" : (outgoing ? " (to " : " (from ") + peer + ")")
                + (inDoubt == 0 ? "" : ", " + UnitFormat.count(inDoubt, "message") + " in doubt");
    }
}
