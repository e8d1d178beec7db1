package io.sluicemq.interop.contract;

import com.rabbitmq.client.Channel;
import io.sluicemq.server.SluiceMQ;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeoutException;

/** The embedded broker that the contract tests share, with a channel for declaring and deleting queues. */
final class ContractBroker implements AutoCloseable {

    static final String USER = "app";
    static final String RESTRICTED_USER = "restricted";
    static final String PASSWORD = "secret";

    private static final String CONFIGURATION = """
            storage: {segment-size: 4MiB}
            listeners: {amqp: {anonymous-user: restricted}}
            groups:
              - name: limited
                permissions: [{virtual-host: /, configure: [], write: ['writable.#'], read: ['readable.#']}]
            users:
              - {name: app, password: secret}
              - {name: restricted, password: secret, groups: [limited]}
            """;

    private final Path directory;
    private SluiceMQ server;
    private Channel admin;

    ContractBroker() {
        try {
            directory = Files.createTempDirectory("sluicemq-contract-");
            start();
        } catch (IOException | TimeoutException e) {
            throw new IllegalStateException("The broker did not start", e);
        }
    }

    private void start() throws IOException, TimeoutException {
        Path file = Files.writeString(directory.resolve("sluicemq.yaml"), CONFIGURATION);
        server = SluiceMQ.builder().config(file).port(0).data(directory.resolve("data")).start();
        admin = RabbitMqContractDriver.open(server.amqpPort(), USER, PASSWORD).createChannel();
    }

    private void stop() {
        admin.getConnection().abort();
        server.close();
    }

    void restart() throws IOException, TimeoutException {
        stop();
        start();
    }

    SluiceMQ server() {
        return server;
    }

    Channel admin() {
        return admin;
    }

    @Override
    public void close() throws IOException {
        stop();
        FileTrees.delete(directory);
    }
}
