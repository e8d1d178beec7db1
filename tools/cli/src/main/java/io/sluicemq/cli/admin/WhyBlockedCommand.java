package io.sluicemq.cli.admin;

import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.management.http.flow.AddressReport;
import io.sluicemq.management.http.flow.IncidentReport;
import io.sluicemq.management.http.flow.ResourceReport;
import io.sluicemq.management.http.flow.WaitReport;
import io.sluicemq.management.http.route.RecordJson;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * {@code sluicemq why}: reports blocked producers, growing queues and unrouted messages, each with its cause.
 *
 * <p>Exit codes: 0 success, 1 request failed, 2 usage error, 3 broker unreachable.
 */
@Command(
        name = "why",
        description = "Explain blocked producers, growing queues and unrouted messages.",
        footer = {
            "",
            "Without an argument, lists all incidents and full addresses. A memory or disk alarm is shown",
            "first.",
            "",
            "  sluicemq why                          all incidents",
            "  sluicemq why --since 8h               past blocking episodes and their causes",
            "  sluicemq why orders                   a queue, or an exchange or topic with its queues",
            "  sluicemq why 10.1.2.3:59118 -o json   connections whose name contains this",
            "  sluicemq why --url http://10.1.2.3:15672"
        })
public final class WhyBlockedCommand extends BrokerCommand {

    @Parameters(arity = "0..1", paramLabel = "ADDRESS|CONNECTION",
            description = "An address, a bridge or federation, or part of a client ID, user or connection name.")
    private @Nullable String subject;

    @Option(names = "--since", paramLabel = "DURATION",
            description = "List the blocking episodes of this period instead, such as 30m, 8h or 2d.")
    private @Nullable String since;

    @Option(names = "--resources", description = "List every shared resource with its largest holders.")
    private boolean allResources;

    @Mixin
    private ShardOption shard;

    @Mixin
    private OutputFormatOption output;

    @Mixin
    private WatchOption watch;

    @Override
    public Integer call() {
        Map<String, String> query = new HashMap<>();
        if (subject != null) {
            query.put("subject", subject);
        }
        if (allResources) {
            if (since != null) {
                throw usageError("--resources cannot be combined with --since");
            }
            query.put("resources", "true");
        }
        if (since != null) {
            query.put("since", validDuration(since));
        }
        String path = since == null ? HttpApiClient.path("why") : HttpApiClient.path("why", "history");
        return broker.run(watch.repeat(api -> print(shard.restrict(api).get(path, query))));
    }

    private String validDuration(String since) {
        try {
            return OptionType.DURATION.format(OptionType.DURATION.parse(since));
        } catch (InvalidOptionValueException e) {
            throw new ParameterException(spec.commandLine(), "--since is '" + since + "': expected " + e.expected(), e);
        }
    }

    private int print(JsonNode response) {
        output.print(response,
                () -> since == null
                        ? linesByShard(response)
                        : BlockingEpisodeReport.lines(response, ZoneId.systemDefault()));
        return 0;
    }

    /** Limits and alarms hold per shard, so each shard has a section of its own. */
    private List<String> linesByShard(JsonNode response) {
        if (!response.has("shards")) {
            return lines(response);
        }
        List<String> lines = new ArrayList<>();
        for (JsonNode missing : response.path("partial")) {
            lines.add(TerminalEscaper.escape(
                    "Shard " + missing.path("shard").asString() + " is unavailable: "
                            + missing.path("reason").asString()));
            lines.add("  Its virtual hosts refuse clients, and its messages wait until it returns.");
        }
        for (JsonNode each : response.path("shards")) {
            ObjectNode part = (ObjectNode) each.deepCopy();
            for (String field : List.of("addresses", "waits", "resources", "links", "reached", "backlogs",
                    "unrouted")) {
                response.path(field).valueStream().filter(item -> item.path("shard").equals(each.path("shard")))
                        .forEach(part.putArray(field)::add);
            }
            lines.add(TerminalEscaper.escape("Shard " + each.path("shard").asString() + ":"));
            each.path("shard_problems").forEach(text -> lines.add("  " + TerminalEscaper.escape(text.asString())));
            lines(part).forEach(line -> lines.add(line.isEmpty() ? line : "  " + line));
        }
        return lines;
    }

    private static List<String> lines(ResourceReport report) {
        List<String> lines = new ArrayList<>();
        for (ResourceReport.Entry each : report.resources()) {
            lines.add(TerminalEscaper.escape(each.summary()));
            each.holders().forEach(holder -> lines.add("  " + TerminalEscaper.escape(holder.description())));
        }
        return lines;
    }

    private List<String> lines(JsonNode response) {
        AddressReport report = AddressReport.fromJson(response);
        List<String> links = LinkReport.lines(response);
        List<String> waits = BlockedProducerReport.lines(RecordJson.read(response, WaitReport.class), report);
        List<String> resources = lines(RecordJson.read(response, ResourceReport.class));
        boolean blocked = !report.addresses().isEmpty() || report.resourceAlarm() != null;
        IncidentReport incidents = RecordJson.read(response, IncidentReport.class);
        List<List<String>> sections = new ArrayList<>(List.of(waits, resources));
        sections.addAll(IncidentReportFormat.paragraphs(incidents));
        sections.add(links);
        boolean matched = subject != null
                && !(links.isEmpty() && incidents.backlogs().isEmpty() && incidents.unrouted().isEmpty());
        List<String> lines = new ArrayList<>(IncidentReportFormat.routes(incidents));
        if (!lines.isEmpty()) {
            lines.add(blocked ? "" : "  no producers blocked by a size limit");
        }
        if (response.has("cluster")) {
            lines.add("Producers are blocked by the cluster: "
                    + TerminalEscaper.escape(response.path("cluster").asString()));
        }
        if (blocked || (lines.isEmpty() && waits.isEmpty() && !matched)) {
            lines.addAll(BlockedProducerReport.lines(report, incidents.reached().isEmpty() ? subject : null));
        }
        for (List<String> section : sections) {
            if (!section.isEmpty() && !lines.isEmpty()) {
                lines.add("");
            }
            lines.addAll(section);
        }
        return lines;
    }
}
