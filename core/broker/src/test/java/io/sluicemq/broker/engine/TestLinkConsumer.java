package io.sluicemq.broker.engine;

import io.sluicemq.api.link.LinkConsumerHandle;
import io.sluicemq.api.link.LinkConsumerSpec;
import io.sluicemq.api.link.LinkConsumerTarget;
import io.sluicemq.api.link.LinkDelivery;
import io.sluicemq.api.link.LinkOperations;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import java.util.ArrayList;
import java.util.List;

/** A link consumer that records its deliveries. */
final class TestLinkConsumer extends TestConsumer implements LinkConsumerTarget {

    final LinkConsumerHandle handle;
    final List<Boolean> tooLarge = new ArrayList<>();

    TestLinkConsumer(TestClient client, LinkConsumerSpec spec, int credit) {
        super(client);
        handle = client.<LinkConsumerHandle>asks(reply -> links(client).subscribe(spec, this, reply)).result();
        client.does(() -> handle.limit(credit));
    }

    static LinkOperations links(TestClient client) {
        return client.broker.engine.links(client.client);
    }

    /** Creates an unresolved consumer of queue {@code q} for messages of up to 1,000 bytes. */
    static TestLinkConsumer numbered(TestClient client, String peer, int credit) {
        return new TestLinkConsumer(
                client, new LinkConsumerSpec("q", "link", peer, List.of(), 1, null, 1000, true), credit);
    }

    RecordingCallback<Void> resolves(long mark) {
        return client.asks(reply -> handle.resolve(mark, reply));
    }

    LinkDelivery delivery(int index) {
        return (LinkDelivery) deliveries.get(index);
    }

    @Override
    public void onMessageRefused(String reason, boolean deadLettered) {
        tooLarge.add(deadLettered);
    }
}
