package io.sluicemq.protocol.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.consumer.CreditedConsumer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CreditedConsumerTest {

    private static final JmsDestination QUEUE = new JmsDestination("q", false, false);
    private static final long UNLIMITED = CreditedConsumer.UNLIMITED;

    private final List<Object> events = new ArrayList<>();
    private MinimalConnection client;
    private CreditedConsumer consumer;

    private void subscribe(int loop, boolean browse, int... sizes) {
        client = MinimalConnection.connect(loop);
        for (int i = 0; i < sizes.length; i++) {
            client.publish(QUEUE, i, sizes[i]);
        }
        consumer = new RecordingConsumer();
        ConsumerSpec spec = client.source(QUEUE, null).consumer("c", browse, 0);
        client.<ConsumerHandle>result(callback -> consumer.subscribe(spec, callback));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldStopAtEitherCreditAndReturnTheSurplusOnRecall(int loop) {
        subscribe(loop, false, 10, 10, 500, 10, 10);
        client.run(() -> consumer.setCredit(1, 100));
        assertThat(events).containsExactly(0);
        client.run(() -> consumer.addCredit(UNLIMITED, 0));
        assertThat(events).containsExactly(0, 1, 2);
        assertThat(consumer.byteCredit()).isEqualTo(-420);
        client.run(() -> consumer.recall(() -> events.add("recalled")));
        assertThat(client.ready("q")).isEqualTo(2);
        client.run(() -> consumer.addCredit(0, 421));
        assertThat(events).containsExactly(0, 1, 2, "recalled", 3);
        assertThat(client.ready("q")).isOne();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldFinishADrainAfterTheLastAvailableMessage(boolean browse) {
        subscribe(1, browse, 200_000, 200_000, 200_000, 10);
        client.wire.writable = false;
        client.run(() -> {
            consumer.setCredit(10, 1 << 20);
            consumer.drain(() -> events.add("drained"));
        });
        assertThat(events).isEmpty();
        flush();
        client.publish(QUEUE, 4, 10);
        assertThat(events).containsExactly(0, 1, 2, 3, "drained", 4);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldReturnUnsentDeliveriesOnCancel(int loop) {
        subscribe(loop, false, 10, 10);
        client.wire.writable = false;
        client.run(() -> consumer.setCredit(UNLIMITED, UNLIMITED));
        assertThat(client.ready("q")).isZero();
        client.run(() -> consumer.cancel(() -> events.add("cancelled")));
        flush();
        assertThat(events).containsExactly("cancelled");
        assertThat(client.ready("q")).isEqualTo(2);
    }

    @Test
    @Tag("full")
    void shouldKeepOrderAndCompleteEveryRequestInAnySchedule() {
        for (int seed = 0; seed < 30; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            events.clear();
            subscribe(seed % 2, false, random.ints(30, 2, 19).map(bits -> 1 << bits).toArray());
            int[] open = {0};
            for (int step = 0; step < 100; step++) {
                client.wire.writable = random.nextInt(4) > 0;
                client.loop.run(() -> act(random, open));
                client.loop.loops().get(random.nextInt(2)).runIteration();
            }
            flush();
            assertThat(open[0]).as("open requests, seed %d", seed).isZero();
            client.run(() -> consumer.setCredit(UNLIMITED, 1 << 24));
            flush();
            assertThat(events).as("seed %d", seed).isEqualTo(IntStream.range(0, 30).boxed().toList());
        }
    }

    private void act(SplittableRandom random, int[] open) {
        switch (random.nextInt(12)) {
            case 0, 1, 2 -> consumer.addCredit(random.nextInt(10), random.nextInt(100_000));
            case 3 -> consumer.setCredit(0, 0);
            case 4 -> {
                open[0]++;
                consumer.drain(() -> open[0]--);
            }
            case 5 -> {
                open[0]++;
                consumer.recall(() -> open[0]--);
            }
            default -> client.flushed();
        }
    }

    private void flush() {
        client.wire.writable = true;
        for (int i = 0; i < 30; i++) {
            client.run(client::flushed);
        }
    }

    private final class RecordingConsumer extends CreditedConsumer {

        RecordingConsumer() {
            super(client, MinimalConnection.FORMAT);
        }

        @Override
        protected long send(Delivery delivery) {
            events.add(ByteBuffer.wrap(delivery.message().body()).getInt());
            return delivery.message().bodyBytes();
        }

        @Override
        protected void onCancelledByBroker(String reason) {
            events.add(reason);
        }

        @Override
        protected void onTooSlow(DisconnectScope scope) {
            events.add(scope);
        }

        @Override
        public void onAckTimeout(String reason) {
            events.add(reason);
        }
    }
}
