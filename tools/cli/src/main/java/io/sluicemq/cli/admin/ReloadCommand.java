package io.sluicemq.cli.admin;

import io.sluicemq.cli.CliCommand;
import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.JsonYamlCodec;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * {@code sluicemq reload}: reloads the configuration file of a local broker.
 *
 * <p>Exit codes: 0 reloaded, 1 the broker has no file, or a declaration was not applied,
 * 2 usage error or invalid configuration, 3 the broker is unreachable.
 */
@Command(
        name = "reload",
        description = "Reload the configuration file of a running broker.",
        footer = {
            "",
            "Address settings, users and links apply immediately; changes that need a restart are listed.",
            "If the file is invalid, nothing is applied and the exit code is 2.",
            "",
            "  sluicemq reload"
        })
public final class ReloadCommand extends CliCommand {

    @Option(names = "--data", paramLabel = "DIR", description = "Data directory (default: that of the local broker).")
    private @Nullable Path data;

    @Mixin
    private OutputFormatOption output;

    @Override
    public Integer call() {
        return BrokerConnectionOptions.runOnAdminSocket(spec, data, api -> print(reload(api)));
    }

    /** Returns the result, or the {@code problems} of an invalid file. */
    private static JsonNode reload(HttpApiClient api) {
        try {
            return api.post(HttpApiClient.path("reload"), JsonYamlCodec.object());
        } catch (RequestFailedException e) {
            if (e.status() != 400) {
                throw e;
            }
            ObjectNode response = JsonYamlCodec.object();
            e.getMessage().lines().forEach(response.putArray("problems")::add);
            return response;
        }
    }

    private int print(JsonNode response) {
        int result = texts(response, "applied").stream().anyMatch(each -> each.contains("(not applied: "))
                ? BrokerConnectionOptions.EXIT_FAILED
                : 0;
        if (output.isStructured()) {
            output.print(response);
            return response.has("problems") ? spec.exitCodeOnInvalidInput() : result;
        }
        if (response.has("problems")) {
            texts(response, "problems").forEach(err()::println);
            err().println(spec.qualifiedName() + ": invalid configuration; no changes were applied");
            return spec.exitCodeOnInvalidInput();
        }
        List<String> applied = texts(response, "applied");
        out().println("Reloaded " + response.path("file").asString() + ": "
                + (applied.isEmpty() ? "no changes applied." : "changed " + String.join(", ", applied) + "."));
        List<String> needRestart = texts(response, "needRestart");
        if (!needRestart.isEmpty()) {
            out().println("Restart required for: " + String.join(", ", needRestart) + ".");
        }
        return result;
    }

    private static List<String> texts(JsonNode response, String key) {
        return response.path(key).valueStream().map(JsonNode::asString).toList();
    }
}
