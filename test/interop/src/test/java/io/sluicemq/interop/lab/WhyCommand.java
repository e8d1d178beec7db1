package io.sluicemq.interop.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.adminapi.RecordJson;
import io.sluicemq.adminapi.flow.WhyReport;
import io.sluicemq.cli.admin.WhyBlockedCommand;
import io.sluicemq.server.InternalBroker;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.HashMap;
import java.util.Map;
import picocli.CommandLine;
import tools.jackson.databind.json.JsonMapper;

/** Runs {@code sluicemq why} on the admin socket of an embedded broker. */
public final class WhyCommand {

    private WhyCommand() {}

    /** Returns the holder for the label of each reason for which a connection waits. */
    public static Map<String, String> waits(InternalBroker broker) {
        StringWriter out = new StringWriter();
        int exitCode = new CommandLine(new WhyBlockedCommand()).setCaseInsensitiveEnumValuesAllowed(true)
                .setOut(new PrintWriter(out, true)).setErr(new PrintWriter(out, true))
                .execute("--data", broker.data().orElseThrow().toString(), "-o", "json");
        assertThat(exitCode).as(out.toString()).isZero();
        Map<String, String> waits = new HashMap<>();
        RecordJson.read(JsonMapper.shared().readTree(out.toString()), WhyReport.class).waits()
                .forEach(wait -> waits.put(wait.reason(), wait.holder()));
        return waits;
    }
}
