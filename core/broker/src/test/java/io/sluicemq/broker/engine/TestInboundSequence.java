package io.sluicemq.broker.engine;

import io.sluicemq.api.Completion;
import io.sluicemq.api.link.InboundSequence;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.List;

/** The receiving end of a named sequence to queue {@code q}. */
final class TestInboundSequence {

    final RecordingCallback<InboundSequence> opened;
    boolean replaced;

    private final TestClient client;
    private final TestProducer producer;

    TestInboundSequence(TestClient client, String name) {
        this.client = client;
        producer = new TestProducer(client.loop);
        opened = client.asks(reply -> TestLinkConsumer.links(client).receive(name, "q", () -> replaced = true, reply));
    }

    long mark() {
        return opened.result().highWaterMark();
    }

    RecordingCallback<Void> publishes(long number, Message message) {
        return client.asks(reply -> {
            Completion completion = client.completion(reply);
            opened.result().publish(message, number, completion, producer);
            completion.seal();
        });
    }

    RecordingCallback<Void> publishes(long number) {
        return publishes(number,
                TestBroker.persistent("origin", "key", "m" + number).forwarded(List.of("a"), List.of()));
    }

    void closes(boolean forgetMark) {
        client.does(() -> opened.result().close(forgetMark));
    }
}
