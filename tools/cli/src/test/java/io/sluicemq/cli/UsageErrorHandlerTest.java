package io.sluicemq.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.cli.admin.DeclareCommand;
import io.sluicemq.cli.admin.DescribeCommand;
import io.sluicemq.cli.admin.ListResourcesCommand;
import io.sluicemq.cli.admin.ReceiveCommand;
import io.sluicemq.cli.admin.SendCommand;
import io.sluicemq.cli.admin.StatusCommand;
import io.sluicemq.cli.admin.TopCommand;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** Usage errors must not expose picocli's wording or contact a broker. */
class UsageErrorHandlerTest {

    private final StringWriter err = new StringWriter();

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', value = {
        "get --srot depth queues         | unknown option --srot, did you mean --sort?",
        "get --nonsense=5 queues         | unknown option --nonsense",
        "status -z                       | unknown option -z",
        "get                             | KIND is missing",
        "get queues a b                  | unexpected argument 'b': expected KIND NAME",
        "get queues --limit x            | --limit is 'x': expected an integer",
        "get queues --limit              | --limit requires a value: expected N",
        "get queues -o jsn               | --output is 'jsn': expected table, wide, json or yaml, did you mean json?",
        "get teapots                     | KIND: unknown kind 'teapots'",
        "get qeues                       | did you mean queues?",
        "get orders                      | as in 'sluicemq get queue orders'",
        "describe orders                 | such as 'sluicemq describe queue orders'",
        "describe users guest            | cannot describe users",
        "describe queue                  | NAME is missing",
        "top --interval soon             | --interval is 'soon': expected a number",
        "receive q --outcome keep        | --outcome is 'keep': expected accept, requeue or reject",
        "receive q --amqp here           | --amqp: 'here': expected HOST:PORT, amqp://HOST:PORT or amqps://HOST:PORT",
        "receive q --count 1 --count 2   | --count is specified twice",
        "send q x -H cups                | --header is 'cups': expected NAME=VALUE",
        "send q x -p contenttype=a       | unknown message property contenttype, did you mean content_type?",
        "declare qeue a                  | unknown command 'qeue', did you mean queue?",
        "declare teapot a                | unknown command 'teapot': expected address, binding, exchange, queue or vhost",
        "status --user                   | --user requires a value: expected NAME"
    })
    @Tag("full")
    void shouldExplainUsageErrors(String line, String expected) {
        assertThat(run(line.strip())).as(err.toString()).isEqualTo(2);

        assertThat(err.toString()).contains(expected).endsWith("--help' for the "
                + (line.startsWith("declare") ? "commands." : "options.") + "\n");
        assertThat(err.toString()).doesNotContain("index", "Unmatched", "parameter", "java.", "[");
        assertThat(err.toString().lines()).hasSize(2);
    }

    @ParameterizedTest
    @ValueSource(strings = {"status --password s3cret", "status --password=s3cret", "get --password s3cret queues"})
    @Tag("full")
    void shouldNeverEchoPassword(String line) {
        assertThat(run(line)).isEqualTo(2);

        assertThat(err.toString()).contains("--password-file").contains("SLUICEMQ_PASSWORD").doesNotContain("s3cret");
    }

    @Test
    void shouldEscapeControlCharacters() {
        assertThat(run("get \u001b[2J")).isEqualTo(2);

        assertThat(err.toString()).contains("\\u001b").doesNotContain("\u001b");
    }

    private int run(String line) {
        return new CommandLine(CommandLine.Model.CommandSpec.create().name("sluicemq"))
                .addSubcommand("declare", new DeclareCommand())
                .addSubcommand("describe", new DescribeCommand())
                .addSubcommand("get", new ListResourcesCommand())
                .addSubcommand("receive", new ReceiveCommand())
                .addSubcommand("send", new SendCommand())
                .addSubcommand("status", new StatusCommand())
                .addSubcommand("top", new TopCommand())
                .setErr(new PrintWriter(err, true))
                .setParameterExceptionHandler(new UsageErrorHandler())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(line.split(" "));
    }
}
