package io.sluicemq.interop.amqp10;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AMQP.BasicProperties;
import io.sluicemq.harness.RawAmqp091Client;
import io.sluicemq.interop.lab.InteropFixture;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Map;

/** Fills a queue quickly with batched raw AMQP 0-9-1 writes. Client libraries flush each message, which is too slow. */
final class BulkQueueFiller {

    /** The property that holds each message's zero-based number. */
    static final String NUMBER = "n";

    private static final int CHANNEL = 1;
    private static final int BATCH_SIZE = 1_000;

    private BulkQueueFiller() {}

    /** Publishes numbered messages without a body. */
    static void publish(InteropFixture lab, String queue, int count) throws IOException {
        RawAmqp091Client raw = lab.raw();
        raw.openChannel(CHANNEL);
        byte[] publish = RawAmqp091Client.bytes(
                CHANNEL, new AMQP.Basic.Publish.Builder().exchange("").routingKey(queue).build());
        ByteArrayOutputStream batch = new ByteArrayOutputStream();
        for (int i = 0; i < count; i++) {
            batch.writeBytes(publish);
            batch.writeBytes(RawAmqp091Client.bytes(new BasicProperties.Builder().headers(Map.of(NUMBER, i)).build()
                    .toFrame(CHANNEL, 0)));
            if ((i + 1) % BATCH_SIZE == 0 || i + 1 == count) {
                raw.send(batch.toByteArray());
                batch.reset();
            }
        }
    }
}
