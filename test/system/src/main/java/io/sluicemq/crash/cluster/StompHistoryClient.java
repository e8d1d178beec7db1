package io.sluicemq.crash.cluster;

import io.sluicemq.harness.StompClient;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** STOMP, with one transaction that is begun again after each commit or abort. */
final class StompHistoryClient implements HistoryClient {

    private static final String NAME = "history";

    private final StompClient client;
    private final String queue;
    private boolean subscribed;
    private String lastId;

    StompHistoryClient(int port, String virtualHost, String queue) throws IOException {
        this.queue = queue;
        client = new StompClient(port, TestDeadline.DURATION, "heart-beat", "0,0", "host", virtualHost);
        client.write("BEGIN", new byte[0], "transaction", NAME);
    }

    @Override
    public void publish(byte[] body, boolean transactional) throws IOException {
        client.await(send(body, transactional));
    }

    @Override
    public void publishAll(List<byte[]> bodies) throws IOException {
        List<CompletableFuture<StompClient.Frame>> receipts = new ArrayList<>();
        for (byte[] body : bodies) {
            receipts.add(send(body, false));
        }
        for (CompletableFuture<StompClient.Frame> receipt : receipts) {
            client.await(receipt);
        }
    }

    private CompletableFuture<StompClient.Frame> send(byte[] body, boolean transactional) throws IOException {
        return client.request("SEND", body, "destination", "/exchange/" + EXCHANGE + "/" + queue, "persistent", "true",
                "content-length", "" + body.length, "transaction", transactional ? NAME : null);
    }

    @Override
    public Received receive() throws IOException, InterruptedException {
        if (!subscribed) {
            client.subscribe(NAME, "/amq/queue/" + queue, "ack", "client");
            subscribed = true;
        }
        StompClient.Frame frame = client.poll(NAME, Duration.ofMillis(RECEIVE_MILLIS));
        if (frame == null) {
            client.call("ACK", "id", "none"); // fails if the connection has
            return null;
        }
        lastId = frame.header("ack");
        return new Received(frame.body(), frame.header("redelivered") != null);
    }

    @Override
    public void commit() throws IOException {
        if (lastId != null) {
            client.write("ACK", new byte[0], "id", lastId, "transaction", NAME);
        }
        end("COMMIT");
    }

    @Override
    public void rollback() throws IOException {
        if (lastId != null) {
            client.write("NACK", new byte[0], "id", lastId, "requeue", "true");
        }
        end("ABORT");
    }

    private void end(String command) throws IOException {
        lastId = null;
        client.call(command, "transaction", NAME);
        client.write("BEGIN", new byte[0], "transaction", NAME);
    }

    @Override
    public void close() throws IOException {
        client.close();
    }
}
