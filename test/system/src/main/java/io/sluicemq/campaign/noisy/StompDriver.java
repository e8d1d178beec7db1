package io.sluicemq.campaign.noisy;

import io.sluicemq.harness.StompClient;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** STOMP, with a receipt for each message. Its automatic mode has no prefetch limit, like that of AMQP 0-9-1. */
final class StompDriver implements ProtocolDriver {

    private static final String SUBSCRIPTION = "s";

    private final StompClient client;
    private final SessionMode mode;
    private final int prefetch;
    private final String transaction;
    private final List<CompletableFuture<StompClient.Frame>> receipts = new ArrayList<>();
    private String lastId;

    StompDriver(int port, String virtualHost, SessionMode mode, int prefetch) throws IOException {
        this.client = new StompClient(port, TestDeadline.WORKLOAD, "host", virtualHost, "login", "guest", "passcode",
                "guest");
        this.mode = mode;
        this.prefetch = prefetch;
        this.transaction = mode == SessionMode.TRANSACTED ? "t" : null;
        if (transaction != null) {
            client.call("BEGIN", "transaction", transaction);
        }
    }

    @Override
    public void publish(MessageTemplate template, int id, int bodyBytes) throws IOException {
        List<String> headers = new ArrayList<>(Arrays.asList(
                "destination", (template.topic() ? "/topic/" : "/queue/") + template.destination(), ID_PROPERTY,
                "" + id,
                "persistent", "" + template.persistent(), "content-length", "" + bodyBytes, "transaction",
                transaction));
        template.headers().forEach((name, value) -> headers.addAll(List.of(name, value.toString())));
        receipts.add(client.request("SEND",
                Arrays.copyOfRange(BodyPattern.BYTES, BodyPattern.offset(id), BodyPattern.offset(id) + bodyBytes),
                headers.toArray(String[]::new)));
    }

    @Override
    public void sync() throws IOException {
        for (CompletableFuture<StompClient.Frame> receipt : receipts) {
            client.await(receipt);
        }
        receipts.clear();
        if (transaction != null) {
            client.call("COMMIT", "transaction", transaction);
            client.call("BEGIN", "transaction", transaction);
        }
    }

    @Override
    public void subscribe(String queue) throws IOException {
        client.subscribe(SUBSCRIPTION, "/queue/" + queue, "ack", mode == SessionMode.AUTO_ACK ? "auto" : "client",
                "prefetch-count", prefetch == DEFAULT_PREFETCH ? null : "" + prefetch);
    }

    @Override
    public ReceivedMessage receive(long timeoutMillis) throws IOException, InterruptedException {
        StompClient.Frame frame = client.poll(SUBSCRIPTION, Duration.ofMillis(timeoutMillis));
        if (client.failure().isDone()) {
            throw client.failure().join();
        }
        if (frame == null) {
            return null;
        }
        lastId = frame.header("ack");
        int id = Integer.parseInt(frame.header(ID_PROPERTY));
        BodyPattern.verify(id, 0, frame.body(), frame.body().length);
        return new ReceivedMessage(id, frame.body().length);
    }

    @Override
    public void settle(Outcome outcome) throws IOException {
        if (mode != SessionMode.AUTO_ACK) {
            client.write(outcome == Outcome.ACKNOWLEDGE ? "ACK" : "NACK", new byte[0], "id", lastId, "transaction",
                    transaction,
                    "requeue", "" + (outcome == Outcome.REQUEUE));
        }
    }

    @Override
    public void close() {
        try {
            client.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
