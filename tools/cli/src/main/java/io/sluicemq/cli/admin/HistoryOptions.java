package io.sluicemq.cli.admin;

import io.sluicemq.cli.text.JsonYamlCodec;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** A picocli mixin for the conditions that {@code trace} and {@code replay} share. */
final class HistoryOptions {
    @Option(names = {"-s", "--selector"}, paramLabel = "SELECTOR", description = "Only messages that match.")
    private @Nullable String selector;

    @Option(names = "--since", paramLabel = "TIME", description = "An age such as 30m, or 2026-05-04T09:30:00Z.")
    private @Nullable String since;

    @Option(names = "--until", paramLabel = "TIME", description = "End of the period (default: now).")
    private @Nullable String until;

    ObjectNode json(List<String> ids) {
        ObjectNode json = JsonYamlCodec.object().put("selector", selector).put("since", since).put("until", until);
        ids.forEach(id -> json.withArrayProperty("ids").add(id));
        return json;
    }
}
