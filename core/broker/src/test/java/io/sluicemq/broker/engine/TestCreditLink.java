package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;

/** A sending link to one address that tracks its credit as a protocol would. */
final class TestCreditLink implements ProducerCredits.Listener {

    final TestClient client;
    final TestProducer producer;
    final ProducerCredits line;
    final String exchange;
    final String key;
    /** Credit as seen by the client. */
    int credit;
    /** Messages sent without broker-side credit. */
    int sentWithout;
    int granted;
    int revoked;

    TestCreditLink(TestClient client, String exchange, String key) {
        this.client = client;
        this.exchange = exchange;
        this.key = key;
        producer = new TestProducer(client.loop);
        line = client.loop.call(() -> client.client.producers().openCredit(exchange, key, producer, this));
    }

    /** Requests credit and runs the loops until idle; returns the immediate grant. */
    int asks(int messages, long bytesEach) {
        int now = client.loop.call(() -> ask(messages, bytesEach));
        client.broker.settle();
        return now;
    }

    /** Must be called on the client's loop. */
    int ask(int messages, long bytesEach) {
        int now = line.request(messages, bytesEach);
        credit += now;
        return now;
    }

    /** Sends a message, with or without credit, and runs the loops until idle. */
    RecordingCallback<Void> sends(Message message) {
        RecordingCallback<Void> answer = client.asksLater(reply -> send(message, reply));
        client.broker.settle();
        return answer;
    }

    /** Must be called on the client's loop. */
    void send(Message message, Callback<Void> reply) {
        credit--;
        if (line.messages() == 0) {
            sentWithout++;
        }
        Completion completion = client.completion(reply);
        client.client.producers().publish(message, completion, producer);
        completion.seal();
    }

    /** Asserts, when idle, that client and broker agree on the credit. Uncredited sends consume none. */
    void check() {
        assertThat(credit + sentWithout).as("credit of a client").isEqualTo(line.messages());
    }

    void closes() {
        client.does(line::close);
    }

    @Override
    public void onGranted(int messages) {
        client.loop.assertCurrent();
        assertThat(messages).isPositive();
        granted += messages;
        credit += messages;
    }

    @Override
    public void onRevoked(int messages) {
        client.loop.assertCurrent();
        assertThat(messages).isPositive();
        revoked += messages;
        credit -= messages;
    }
}
