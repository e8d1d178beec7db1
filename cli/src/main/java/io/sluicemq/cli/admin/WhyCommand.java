package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.node.ObjectNode;

/**
 * {@code sluicemq why}: reports blocked producers, the limits that block them and the consumers involved.
 *
 * <p>Exit codes: 0 success, 1 request failed or admin socket unreachable, 2 usage error, 3 HTTP API unreachable.
 */
@Command(
        name = "why",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = "Explain which producers are blocked and why.",
        footer = {
            "",
            "Without an argument, lists all blocked producers and full addresses. A memory or disk alarm is shown",
            "first. Uses the admin socket if --data is given or ./data contains one; otherwise uses HTTP.",
            "",
            "  sluicemq why                          all blocked producers",
            "  sluicemq why orders                   an address: a queue or an exchange",
            "  sluicemq why 10.1.2.3:59118 -o json   connections whose name contains this",
            "  sluicemq why --url http://10.1.2.3:15672"
        })
public final class WhyCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec;

    @Parameters(arity = "0..1", paramLabel = "ADDRESS|CONNECTION",
            description = "An address, or part of a connection name.")
    private String subject;

    @Mixin
    private AdminSocketOptions socket;

    @Mixin
    private BrokerConnectionOptions broker;

    @Override
    public Integer call() {
        if (socket.isSpecified() && broker.isSpecified()) {
            throw new ParameterException(spec.commandLine(), "--data and --url cannot be combined");
        }
        return socket.isSpecified() || !broker.isSpecified() && socket.socketExists()
                ? bySocket()
                : broker.run(this::overHttp);
    }

    private int bySocket() {
        ObjectNode request = AdminSocketOptions.command("why");
        if (subject != null) {
            request.put("subject", subject);
        }
        return socket.run(request, response -> print(AddressAnswer.of(response)));
    }

    private int overHttp(HttpApiClient api) {
        AddressAnswer response = AddressAnswer.overHttp(
                api.get(HttpApiClient.path("why"), subject == null ? Map.of() : Map.of("subject", subject)));
        if (socket.isJson()) {
            socket.print(response);
            return 0;
        }
        return print(response);
    }

    private int print(AddressAnswer response) {
        BlockedProducerReport.lines(response, subject).forEach(spec.commandLine().getOut()::println);
        return 0;
    }
}
