package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code sluicemq purge}: deletes a queue's ready messages. */
@Command(
        name = "purge",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = "Delete the ready messages of a queue.",
        footer = {
            "",
            "Unacknowledged messages are kept. A purge cannot be undone; preview with 'sluicemq browse'.",
            "",
            "  sluicemq purge orders.old"
        })
public final class PurgeCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec;

    @Parameters(paramLabel = "QUEUE", description = "Queue name.")
    private String queue;

    @Mixin
    private BrokerConnectionOptions broker;

    @Override
    public Integer call() {
        return broker.run(api -> {
            String path = HttpApiClient.path("queues", api.virtualHost(), queue);
            long ready = api.get(path).path("messages_ready").asLong();
            api.delete(path + "/contents", Map.of(), Map.of());
            spec.commandLine().getErr().println(TerminalEscaper.escape(
                    "queue " + queue + " purged; it had " + UnitFormat.count(ready, "ready message")));
            return 0;
        });
    }
}
