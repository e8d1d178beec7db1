package io.sluicemq.interop.contract;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.harness.StompClient;
import io.sluicemq.interop.contract.ContractDestination.Kind;
import io.sluicemq.interop.contract.ContractSession.AckMode;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** STOMP 1.2 in ActiveMQ's dialect. The automatic modes acknowledge each message on receipt, as in JMS. */
final class StompContractDriver implements ContractDriver {

    private static final AtomicInteger IDS = new AtomicInteger();

    @Override
    public ContractConnection connect(Settings settings) throws IOException {
        StompClient client = new StompClient(settings.port(), TestDeadline.DURATION,
                "login", settings.user(), "passcode", settings.password(), "client-id", settings.clientId());
        ContractConnection connection = new ContractConnection() {
            @Override
            ContractSession session(AckMode mode) throws IOException {
                return new StompContractSession(client, mode, settings.confirmed());
            }

            @Override
            void disconnect() throws IOException {
                client.disconnect();
            }
        };
        client.failure().thenAccept(connection::onError);
        return connection;
    }

    @Override
    public Map<ContractFeature, String> unsupported() {
        return Stream.of(ContractFeature.JMS_MESSAGES, ContractFeature.PREFETCH, ContractFeature.SELECTORS,
                ContractFeature.BROWSERS, ContractFeature.NO_LOCAL, ContractFeature.TEMPORARY_TOPICS)
                .collect(Collectors.toMap(feature -> feature, feature -> switch (feature) {
                    case JMS_MESSAGES, PREFETCH -> "This is a JMS feature; the client is not a JMS client.";
                    default -> "The suite tests this through JMS. [STOMP](stomp.md) has it too, with tests of its own.";
                }));
    }

    @Override
    public boolean hasTypedProperties() {
        return false;
    }

    private static final class StompContractSession implements ContractSession {
        private final StompClient client;
        private final AckMode mode;
        private final boolean confirmed;
        private final String transaction;
        private final List<String> subscriptions = new ArrayList<>();
        private final List<String> received = new ArrayList<>();

        StompContractSession(StompClient client, AckMode mode, boolean confirmed) throws IOException {
            this.client = client;
            this.mode = mode;
            this.confirmed = confirmed;
            this.transaction = mode == AckMode.TRANSACTED ? newId() : null;
            control("BEGIN");
        }

        private static String newId() {
            return Integer.toString(IDS.incrementAndGet());
        }

        private void control(String command) throws IOException {
            if (transaction != null) {
                client.call(command, "transaction", transaction);
            }
        }

        private static String format(ContractDestination destination) {
            String prefix = destination.name().startsWith("amq.") ? "/remote-temp-queue/" : "/queue/";
            return (destination.kind() == Kind.TOPIC ? "/topic/" : prefix) + destination.name();
        }

        private static ContractDestination parse(String text) {
            return text == null ? null : ContractDestination.queue(text.substring(text.indexOf('/', 1) + 1));
        }

        @Override
        public void send(ContractDestination destination, ContractMessage message) throws IOException {
            List<String> headers =
                    new ArrayList<>(Arrays.asList("destination", format(destination), "persistent", "true",
                            "transaction", transaction, "correlation-id", message.correlationId(),
                            "reply-to", message.replyTo() == null ? null : format(message.replyTo())));
            message.properties().forEach((name, value) -> headers.addAll(List.of(name, value.toString())));
            byte[] body = message.text().getBytes(UTF_8);
            if (confirmed) {
                client.await(client.request("SEND", body, headers.toArray(String[]::new)));
            } else {
                client.write("SEND", body, headers.toArray(String[]::new));
            }
        }

        @Override
        public Receiver consume(ContractDestination destination) throws IOException {
            return subscribeDurably(destination, null);
        }

        @Override
        public Receiver subscribeDurably(ContractDestination topic, String name) throws IOException {
            String id = newId();
            client.subscribe(id, format(topic), "ack", "client-individual", "activemq.subscriptionName", name);
            subscriptions.add(id);
            return new Receiver() {
                @Override
                public ContractMessage poll(long timeoutMillis) throws Exception {
                    StompClient.Frame frame = client.poll(id, Duration.ofMillis(timeoutMillis));
                    if (frame == null) {
                        return null;
                    }
                    received.add(frame.header("ack"));
                    if (mode == AckMode.AUTO || mode == AckMode.DUPS_OK) {
                        commit();
                    }
                    return new ContractMessage(frame.text(), new HashMap<>(frame.headers()),
                            frame.header("correlation-id"),
                            parse(frame.header("reply-to")), "true".equals(frame.header("redelivered")));
                }

                @Override
                public void settle() throws IOException {
                    commit();
                }

                @Override
                public void close() throws IOException {
                    subscriptions.remove(id);
                    client.call("UNSUBSCRIBE", "id", id);
                }
            };
        }

        @Override
        public void unsubscribe(String name) throws IOException {
            client.call("UNSUBSCRIBE", "id", name, "activemq.subscriptionName", name);
        }

        /** A client learns the shared name of its temporary queue only as a reply destination. */
        @Override
        public ContractDestination temporaryQueue() throws Exception {
            String name = "/temp-queue/" + newId();
            client.send(name, "", "reply-to", name);
            String shared = client.receive(name).header("reply-to");
            client.call("UNSUBSCRIBE", "id", name);
            return parse(shared);
        }

        @Override
        public void commit() throws IOException {
            settleReceived("ACK", transaction);
            control("COMMIT");
            control("BEGIN");
        }

        /** Unlike a JMS client, this one keeps its prefetched messages, so a test must receive them all first. */
        @Override
        public void rollback() throws IOException {
            control("ABORT");
            control("BEGIN");
            settleReceived("NACK", null);
        }

        private void settleReceived(String command, String within) throws IOException {
            for (String id : received) {
                client.call(command, "id", id, "transaction", within, "requeue", "true");
            }
            received.clear();
        }

        @Override
        public void close() throws IOException {
            control("ABORT");
            for (String id : subscriptions) {
                client.call("UNSUBSCRIBE", "id", id);
            }
        }
    }
}
