package io.sluicemq.cli.admin;

import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.management.AdminRequestFailedException;
import io.sluicemq.management.AdminSocket;
import io.sluicemq.management.AdminSocketClient;
import io.sluicemq.management.AdminSocketUnreachableException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.ToIntFunction;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * What commands that ask a running broker have in common: which broker, and in what form the answer is printed. Used by the thread
 * of the command line.
 */
final class AdminSocketOptions {

    static final int EXIT_FAILED = 1;

    static final JsonMapper JSON = JsonMapper.builder().build();

    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    /** How an answer is printed. */
    enum Output {
        TABLE, JSON
    }

    @Spec(Target.MIXEE)
    private CommandSpec spec;

    @Option(names = "--data", paramLabel = "DIR", description = "Data directory of a local broker (default: data).")
    private Path data;

    @Option(names = {"-o", "--output"}, paramLabel = "FORM", defaultValue = "table",
            description = "table for people, json for programs (default: ${DEFAULT-VALUE}).")
    private Output output;

    static ObjectNode command(String name) {
        return JSON.createObjectNode().put("command", name);
    }

    private Path directory() {
        return data == null ? Path.of("data") : data;
    }

    /** Whether the command line names a folder. */
    boolean isSpecified() {
        return data != null;
    }

    /** Whether a broker has left its socket in the folder. */
    boolean socketExists() {
        return Files.exists(directory().resolve(AdminSocket.FILE));
    }

    boolean isJson() {
        return output == Output.JSON;
    }

    /** Prints an answer for programs that came another way, as it would have come by the socket. */
    void print(AddressAnswer response) {
        PrintWriter out = spec.commandLine().getOut();
        ObjectNode json = JSON.valueToTree(response);
        if (response.shortage() == null) {
            json.remove("shortage");
        }
        out.println(JsonYamlCodec.json(json));
        out.flush();
    }

    /**
     * Asks, and prints the answer.
     *
     * @param text prints it for people, and returns the exit code
     * @return the exit code
     */
    int run(ObjectNode request, ToIntFunction<JsonNode> text) {
        PrintWriter out = spec.commandLine().getOut();
        PrintWriter err = spec.commandLine().getErr();
        try {
            JsonNode response = AdminSocketClient.request(directory(), request, TIMEOUT);
            if (output == Output.JSON) {
                out.println(JsonYamlCodec.json(response));
                out.flush();
                return response.has("problems") ? spec.exitCodeOnInvalidInput() : 0;
            }
            int code = text.applyAsInt(response);
            out.flush();
            return code;
        } catch (AdminSocketUnreachableException | AdminRequestFailedException e) {
            err.println(spec.qualifiedName() + ": " + e.getMessage());
            err.flush();
            return EXIT_FAILED;
        }
    }
}
