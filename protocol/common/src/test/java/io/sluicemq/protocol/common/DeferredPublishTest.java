package io.sluicemq.protocol.common;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.Route;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.common.address.JmsDestination;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Publishes and commits that stay blocked for longer than the client can wait. */
class DeferredPublishTest {
    private static final Duration DELAY = Duration.ofSeconds(20);

    private final MinimalConnection client = MinimalConnection.connect(1, new AddressSettings(
            List.of(AddressRule.of("#")
                    .with(MAX_SIZE_MESSAGES, 1L)
                    .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))));
    private final List<Integer> confirmed = new ArrayList<>();

    private void send(PublishDestination to, int number, boolean transacted) {
        Message message = new Message(
                MinimalConnection.FORMAT, to.exchange(), to.keyOf(null), List.of(), new byte[0], new byte[number], true,
                4,
                Message.NO_TTL, null).scope(to.scope());
        client.run(() -> {
            Completion completion = new Completion(client.loop) {
                @Override
                protected void complete(BrokerError error) {
                    confirmed.add(error == null ? number : -number);
                }
            };
            if (transacted) {
                BrokerSession.Transaction transaction = client.session().beginTransaction();
                transaction.publish(message);
                transaction.commit(Callback.then(completion::seal, error -> completion.fail(client.loop, error)));
            } else {
                client.session().producers().publish(message, completion);
                completion.seal();
            }
        });
    }

    private void advance(Duration time) {
        client.loop.advance(time.toNanos());
        client.loop.runAll();
    }

    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false", "true, true"})
    void shouldConfirmWithoutExceedingTheLimit(boolean topic, boolean transacted) {
        JmsDestination destination = new JmsDestination("a", topic, false);
        String queue = client.source(destination, null).queue();
        PublishDestination to = client.<Route>result(callback -> client.addresses().resolve(destination, callback))
                .current();
        client.run(() -> client.session().producers().deferBlockedPublishes(DELAY));
        send(to, 1, transacted);
        send(to, 2, transacted);
        advance(DELAY.minusSeconds(1));
        assertThat(confirmed).containsExactly(1);
        advance(Duration.ofSeconds(2));
        send(to, 3, transacted);
        assertThat(confirmed).containsExactly(1, 2, 3);

        advance(Duration.ofMinutes(10));
        String deferral = "amq.deferred." + (topic ? "topic.a" : "queue.a");
        assertThat(client.session().addresses().queueExists(deferral)).isTrue();
        List<BrokerError> errors = new ArrayList<>();
        client.run(() -> client.session().consumers().get(deferral, true, Callback.of(_ -> {}, errors::add)));
        assertThat(errors).singleElement().isInstanceOf(BrokerError.AccessRefused.class);
        for (int number : confirmed) {
            assertThat(client.ready(queue)).isOne();
            Delivery delivery = client.result(callback -> client.session().consumers().get(queue, true, callback));
            assertThat(delivery.message().body()).hasSize(number);
            assertThat(delivery.message().deaths()).isEmpty();
        }
        advance(Duration.ofMinutes(10));
        assertThat(client.session().addresses().queueExists(deferral)).isFalse();
    }

    @Test
    void shouldPassADeferredMessageToBothSidesOfItsAddress() {
        List<String> queues = Stream.of(false, true)
                .map(topic -> client.source(new JmsDestination("a", topic, false), null).queue())
                .toList();
        PublishDestination to = client.session().addresses().route(Destination.address("a", null)).current();
        client.run(() -> client.session().producers().deferBlockedPublishes(DELAY));
        send(to, 1, false);
        send(to, 2, false);
        advance(DELAY.plusSeconds(1));
        assertThat(confirmed).containsExactly(1, 2);

        for (int number : confirmed) {
            for (String queue : queues) {
                Delivery delivery = client.result(callback -> client.session().consumers().get(queue, true, callback));
                assertThat(delivery.message().body()).hasSize(number);
            }
        }
    }

    @Test
    void shouldNotOvertakeABlockedPublishWhenAnotherProducerIsDeferred() {
        JmsDestination destination = new JmsDestination("a", false, false);
        String queue = client.source(destination, null).queue();
        PublishDestination to = client.<Route>result(callback -> client.addresses().resolve(destination, callback))
                .current();
        client.run(() -> client.session().producers().deferBlockedPublishes(DELAY));
        send(to, 1, true);
        send(to, 2, true);
        advance(DELAY.dividedBy(2));
        send(to, 3, false);
        advance(DELAY.dividedBy(2).plusSeconds(1));
        send(to, 4, false);
        advance(DELAY);
        assertThat(confirmed).containsExactly(1, 2, 3, 4);
        for (int number : confirmed) {
            Delivery delivery = client.result(callback -> client.session().consumers().get(queue, true, callback));
            assertThat(delivery.message().body()).hasSize(number);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("full")
    void shouldConfirmWithinTheCallTimeoutWhenTheDeferralQueueIsFull(boolean transacted) {
        JmsDestination destination = new JmsDestination("a", false, false);
        String queue = client.source(destination, null).queue();
        PublishDestination to = client.<Route>result(callback -> client.addresses().resolve(destination, callback))
                .current();
        client.run(() -> client.session().producers().deferBlockedPublishes(DELAY));
        List<Integer> sizes = Stream.concat(Stream.of(1), IntStream.range(0, 40).mapToObj(i -> 500_000 + i)).toList();
        for (int size : sizes) {
            send(to, size, transacted);
            for (int second = 0; second < 29 && !confirmed.contains(size); second++) {
                advance(Duration.ofSeconds(1));
            }
            assertThat(confirmed).endsWith(size);
        }
        for (int size : sizes) {
            assertThat(client.ready(queue)).isOne();
            Delivery delivery = client.result(callback -> client.session().consumers().get(queue, true, callback));
            assertThat(delivery.message().body().length).isEqualTo(size);
        }
    }

    @Test
    void shouldDeferAMessageThatIsLargerThanTheDeferralQueueButBlockAProducerThatDoesNotWait() {
        JmsDestination destination = new JmsDestination("a", false, false);
        client.source(destination, null);
        PublishDestination to = client.<Route>result(callback -> client.addresses().resolve(destination, callback))
                .current();
        client.run(() -> client.session().producers().deferBlockedPublishes(DELAY));
        send(to, 1, false);
        send(to, 16 << 20, false);
        advance(DELAY);
        advance(Duration.ofSeconds(9));
        send(to, 600_000, false);
        send(to, 600_001, false);
        advance(Duration.ofMinutes(10));
        assertThat(confirmed).containsExactly(1, 16 << 20);
    }
}
