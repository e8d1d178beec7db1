package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Completion;
import io.sluicemq.api.CreditLine;
import io.sluicemq.api.Message;
import io.sluicemq.api.Reply;
import io.sluicemq.broker.engine.TestBroker.Answer;
import io.sluicemq.broker.engine.TestBroker.TestClient;

/** A sending link to one address that tracks its credit as a protocol would. */
final class TestCredit implements CreditLine.Sink {

    final TestClient client;
    final TestProducer producer;
    final CreditLine line;
    final String exchange;
    final String key;
    /** Credit as seen by the client. */
    int credit;
    /** Messages sent without broker-side credit. */
    int sentWithout;
    int granted;
    int revoked;

    TestCredit(TestClient client, String exchange, String key) {
        this.client = client;
        this.exchange = exchange;
        this.key = key;
        producer = new TestProducer(client.loop);
        line = client.loop.call(() -> client.client.openCredit(exchange, key, producer, this));
    }

    /** Requests credit and runs the loops until idle; returns the immediate grant. */
    int asks(int messages, long bytesEach) {
        int now = client.loop.call(() -> ask(messages, bytesEach));
        client.broker.settle();
        return now;
    }

    /** Must be called on the client's loop. */
    int ask(int messages, long bytesEach) {
        int now = line.ask(messages, bytesEach);
        credit += now;
        return now;
    }

    /** Sends a message, with or without credit, and runs the loops until idle. */
    Answer<Void> sends(Message message) {
        Answer<Void> answer = client.asksLater(reply -> send(message, reply));
        client.broker.settle();
        return answer;
    }

    /** Must be called on the client's loop. */
    void send(Message message, Reply<Void> reply) {
        credit--;
        if (line.messages() == 0) {
            sentWithout++;
        }
        Completion completion = client.completion(reply);
        client.client.publish(message, completion, producer);
        completion.handedOut();
    }

    /** Asserts, when idle, that client and broker agree on the credit. Uncredited sends consume none. */
    void check() {
        assertThat(credit + sentWithout).as("credit of a client").isEqualTo(line.messages());
    }

    void closes() {
        client.does(line::close);
    }

    @Override
    public void granted(int messages) {
        client.loop.assertCurrent();
        assertThat(messages).isPositive();
        granted += messages;
        credit += messages;
    }

    @Override
    public void revoked(int messages) {
        client.loop.assertCurrent();
        assertThat(messages).isPositive();
        revoked += messages;
        credit -= messages;
    }
}
