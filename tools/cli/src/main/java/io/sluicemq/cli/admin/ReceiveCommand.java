package io.sluicemq.cli.admin;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.cli.http.BrokerUnreachableException;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/**
 * {@code sluicemq receive}: consumes and prints messages. It uses AMQP so that a message of any size is acknowledged
 * only after it is printed (at least once); the HTTP API removes a message when it responds.
 */
@Command(
        name = "receive",
        description = "Consume and print messages from a queue.",
        footer = {
            "",
            "Prints each body and a newline (with -o json, one object per line), then acknowledges the message.",
            "Stops when the queue is empty unless --follow is given. Exits with 1 if no message was received.",
            "Connects over AMQP to --amqp, or to the listener reported by the HTTP API.",
            "",
            "  sluicemq receive orders",
            "  sluicemq receive orders --count 10 -o json",
            "  sluicemq receive orders --follow",
            "  sluicemq receive orders.dead --outcome reject"
        })
public final class ReceiveCommand extends BrokerCommand {

    private static final int PREFETCH = 100;
    private static final int EXIT_NO_MESSAGES = 1;

    enum Outcome {
        ACCEPT, REQUEUE, REJECT;

        @Override
        public String toString() {
            return name().toLowerCase(java.util.Locale.ROOT);
        }
    }

    enum Format {
        BODY, JSON;

        @Override
        public String toString() {
            return name().toLowerCase(java.util.Locale.ROOT);
        }
    }

    static final class EndpointConverter implements ITypeConverter<AmqpEndpoint> {

        @Override
        public AmqpEndpoint convert(String text) {
            try {
                return AmqpEndpoint.parse(text);
            } catch (InvalidOptionValueException e) {
                throw new TypeConversionException(
                        "'" + TerminalEscaper.escape(text)
                                + "': expected HOST:PORT, amqp://HOST:PORT or amqps://HOST:PORT");
            }
        }
    }

    @Parameters(paramLabel = "QUEUE", description = "Queue name.")
    private String queue;

    @Option(names = "--count", paramLabel = "N",
            description = "Maximum number of messages (default: 1; unlimited with --follow).")
    private @Nullable Long count;

    @Option(names = "--follow", description = "Keep waiting for new messages.")
    private boolean follow;

    @Option(names = "--outcome", paramLabel = "OUTCOME", defaultValue = "accept",
            description = "How to settle messages: ${COMPLETION-CANDIDATES} (default: ${DEFAULT-VALUE}).")
    private Outcome outcome;

    @Option(names = {"-o", "--output"}, paramLabel = "FORMAT", defaultValue = "body",
            description = "${COMPLETION-CANDIDATES} (default: ${DEFAULT-VALUE}).")
    private Format format;

    @Option(names = "--amqp", paramLabel = "HOST:PORT", converter = EndpointConverter.class,
            description = "AMQP endpoint; amqps://HOST:PORT for TLS (default: discovered over HTTP).")
    private @Nullable AmqpEndpoint amqp;

    private final OutputStream out;

    public ReceiveCommand() {
        this(System.out);
    }

    ReceiveCommand(OutputStream out) {
        this.out = out;
    }

    @Override
    public Integer call() {
        requirePositive("--count", count);
        if (follow && outcome == Outcome.REQUEUE) {
            throw usageError("--follow with --outcome requeue would redeliver forever;"
                    + " use 'sluicemq browse' to view messages without consuming them");
        }
        return broker.run(this::receive);
    }

    private int receive(HttpApiClient api) {
        AmqpEndpoint listener = amqp == null ? AmqpEndpoint.discover(api) : amqp;
        try (Connection connection = listener.connect(api.config(), "sluicemq receive")) {
            Channel channel = connection.createChannel();
            long received = follow ? follow(api, channel) : poll(channel);
            if (received == 0) {
                reportEmpty(api);
                return EXIT_NO_MESSAGES;
            }
            if (format == Format.BODY && System.console() != null) {
                err().println(UnitFormat.count(received, "message") + " received");
            }
            return 0;
        } catch (IOException | ShutdownSignalException e) {
            throw listener.failure(api.config(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return 0;
        }
    }

    private void reportEmpty(HttpApiClient api) {
        err().println(TerminalEscaper.escape(isPaused(api)
                ? queue + " is paused; run 'sluicemq resume " + queue + "' to resume delivery"
                : "No messages available in " + queue + "."));
    }

    private boolean isPaused(HttpApiClient api) {
        try {
            return api.get(api.pathInHost("queues", queue)).path("paused").asBoolean(false);
        } catch (RequestFailedException | BrokerUnreachableException e) {
            return false; // with --amqp, neither HTTP nor a role is required
        }
    }

    private long poll(Channel channel) throws IOException {
        long max = count == null ? 1 : count;
        long received = 0;
        while (received < max) {
            GetResponse message = channel.basicGet(queue, false);
            if (message == null) {
                break;
            }
            write(message.getEnvelope(), message.getProps(), message.getBody());
            received++;
            settle(channel, message.getEnvelope());
        }
        if (outcome == Outcome.REQUEUE && received > 0) {
            channel.basicNack(0, true, true); // requeuing earlier would redeliver the same message
        }
        return received;
    }

    private void settle(Channel channel, Envelope envelope) throws IOException {
        switch (outcome) {
            case ACCEPT -> channel.basicAck(envelope.getDeliveryTag(), false);
            case REJECT -> channel.basicReject(envelope.getDeliveryTag(), false);
            case REQUEUE -> {
                return; // requeued after the last message
            }
        }
    }

    private long follow(HttpApiClient api, Channel channel) throws IOException, InterruptedException {
        // The client thread passes each delivery, or the failure that has ended the consumer.
        BlockingQueue<Supplier<Delivery>> events = new LinkedBlockingQueue<>();
        long max = count == null ? Long.MAX_VALUE : count;
        channel.basicQos((int) Math.min(PREFETCH, max));
        channel.basicConsume(queue, false,
                (_, delivery) -> events.add(() -> delivery),
                _ -> events.add(failing(new RequestFailedException(404, "queue '" + queue + "' was deleted"))),
                (_, closed) -> events.add(failing(closed)));
        long received = 0;
        boolean pauseChecked = false;
        while (received < max) {
            Supplier<Delivery> next = events.poll(1, TimeUnit.SECONDS);
            if (next == null) {
                if (!pauseChecked && isPaused(api)) {
                    reportEmpty(api);
                }
                pauseChecked = true;
                continue;
            }
            Delivery delivery = next.get();
            write(delivery.getEnvelope(), delivery.getProperties(), delivery.getBody());
            received++;
            settle(channel, delivery.getEnvelope());
        }
        return received;
    }

    private static Supplier<Delivery> failing(RuntimeException failure) {
        return () -> {
            throw failure;
        };
    }

    private void write(Envelope envelope, com.rabbitmq.client.AMQP.BasicProperties properties, byte[] body)
            throws IOException {
        byte[] bytes = switch (format) {
            case BODY -> InteractiveTerminal.isAttached()
                    ? TerminalEscaper.escape(new String(body, StandardCharsets.UTF_8)).getBytes(StandardCharsets.UTF_8)
                    : body;
            case JSON -> JsonYamlCodec.line(DeliveryToJsonConverter.json(envelope, properties, body))
                    .getBytes(StandardCharsets.UTF_8);
        };
        out.write(bytes);
        out.write('\n');
        out.flush();
        if (out instanceof java.io.PrintStream stream && stream.checkError()) {
            throw new IOException("standard output is closed");
        }
    }
}
