package io.sluicemq.interop.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.harness.CoreClient;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.BytesMessage;
import jakarta.jms.CompletionListener;
import jakarta.jms.Connection;
import jakarta.jms.DeliveryMode;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.Topic;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The example of the HornetQ User Guide, 17.2, "Producer flow control", with the HornetQ client. */
class ProducerCreditsTest extends CoreTestBase {
    private static final int LIMIT_BYTES = 100_000;
    private static final int DEFAULT_WINDOW = 65_536;
    private static final String NAME = "exampleQueue";

    /** About 24 such messages fill the address. */
    private static final String TEXT = "x".repeat(1900);

    private void limit(String kind, String policy) throws IOException {
        start("address-settings: [{match: jms.%s.%s, max-size-bytes: %d, address-full-policy: %s}]"
                .formatted(kind, NAME, LIMIT_BYTES, policy));
    }

    private Connection producers(int window) throws Exception {
        return connect(CoreClient.HORNETQ, Map.of("ProducerWindowSize", window));
    }

    private static Future<?> send(Connection connection, String kind, int messages, boolean transacted) {
        FutureTask<Void> task = new FutureTask<>(() -> {
            Session session = connection.createSession(transacted, Session.AUTO_ACKNOWLEDGE);
            MessageProducer producer = session
                    .createProducer(kind.equals("queue") ? session.createQueue(NAME) : session.createTopic(NAME));
            for (int i = 0; i < messages; i++) {
                producer.send(session.createTextMessage(i + TEXT));
                if (transacted) {
                    session.commit();
                }
            }
            return null;
        });
        Thread.ofPlatform().daemon().start(task);
        return task;
    }

    private List<MessageConsumer> consumers(String kind) throws Exception {
        Session session = session(CoreClient.HORNETQ, Map.of());
        if (kind.equals("queue")) {
            return List.of(session.createConsumer(session.createQueue(NAME)));
        }
        Topic topic = session.createTopic(NAME);
        return List.of(session.createConsumer(topic), session.createConsumer(topic),
                session.createSharedDurableConsumer(topic, "durable"));
    }

    private static void receiveInOrder(List<MessageConsumer> consumers, long messages) throws JMSException {
        for (long i = 0; i < messages; i++) {
            for (MessageConsumer consumer : consumers) {
                assertThat(receive(consumer).replace(TEXT, "")).isEqualTo(Long.toString(i));
            }
        }
    }

    private void awaitBlocked() {
        await().until(() -> server.addressStates().stream().anyMatch(address -> !address.blockedProducers().isEmpty()));
    }

    private AddressView address(String name) {
        return server.addressStates().stream().filter(each -> each.address().equals(name)).findAny().orElseThrow();
    }

    private void assertWithinLimit() {
        assertThat(address(NAME).peakBytes()).isBetween(1L, (long) LIMIT_BYTES);
    }

    @ParameterizedTest
    @CsvSource({"queue, 10", "queue, 65536", "topic, 10", "topic, 65536"})
    @Tag("example-producer-credits")
    void shouldBlockAtTheLimit(String kind, int window) throws Exception {
        limit(kind, "BLOCK");
        List<MessageConsumer> consumers = consumers(kind);
        Future<?> sending = send(producers(window), kind, 40, false);
        awaitBlocked();
        assertThat(sending).isNotDone();
        receiveInOrder(consumers, 40);
        sending.get();
        assertWithinLimit();
    }

    @ParameterizedTest
    @CsvSource({"queue, 10", "queue, 65536", "topic, 10", "topic, 65536"})
    @Tag("full")
    void shouldPageWithoutBlocking(String kind, int window) throws Exception {
        limit(kind, "PAGE");
        List<MessageConsumer> consumers = consumers(kind);
        send(producers(window), kind, 40, false).get();
        receiveInOrder(consumers, 40);
    }

    @ParameterizedTest
    @CsvSource({"HORNETQ, 1", "HORNETQ, 10", "ARTEMIS, 1", "ARTEMIS, 10"})
    @Tag("full")
    void shouldStopEachProducerWithinItsWindow(CoreClient client, int producers) throws Exception {
        int beyondLimit = producers * (DEFAULT_WINDOW / 1000);
        int messages = 200 + beyondLimit;
        limit("queue", "BLOCK");
        Connection connection = connect(client, Map.of());
        AtomicInteger sent = new AtomicInteger();
        List<FutureTask<Void>> senders = new ArrayList<>();
        while (senders.size() < producers) {
            Session session = connection.createSession();
            senders.add(new FutureTask<>(() -> {
                MessageProducer producer = session.createProducer(session.createQueue(NAME));
                producer.setDeliveryMode(DeliveryMode.NON_PERSISTENT); // sends all that its credit covers at once
                while (sent.get() < messages) {
                    BytesMessage message = session.createBytesMessage();
                    message.writeBytes(new byte[1000]);
                    producer.send(message);
                    sent.incrementAndGet();
                }
                return null;
            }));
        }
        senders.forEach(Thread.ofPlatform().daemon()::start);
        awaitBlocked();
        await().until(() -> address(NAME) instanceof AddressView state && state.creditMessages() == 0
                && state.blockedProducers().size() == producers);

        assertThat(sent.get() - address(NAME).usedMessages()).isLessThanOrEqualTo(beyondLimit);
        MessageConsumer consumer = consumers("queue").getFirst();
        for (int i = 0; i < messages; i++) {
            assertThat(consumer.receive(TestDeadline.MILLIS)).isNotNull();
        }
        assertWithinLimit();
    }

    @Test
    @Tag("full")
    void shouldKeepTheLimitWithFiftyProducers() throws Exception {
        limit("queue", "BLOCK");
        MessageConsumer consumer = consumers("queue").getFirst();
        Connection connection = producers(DEFAULT_WINDOW);
        List<Future<?>> senders = new ArrayList<>();
        while (senders.size() < 50) {
            senders.add(send(connection, "queue", 4, false));
        }
        awaitBlocked();
        for (int i = 0; i < 200; i++) {
            receive(consumer);
        }
        for (Future<?> sender : senders) {
            sender.get();
        }
        assertWithinLimit();
    }

    @ParameterizedTest
    @ValueSource(ints = 20)
    @Tag("full")
    void shouldNotBeStarvedByIdleProducers(int idle) throws Exception {
        limit("queue", "BLOCK");
        List<MessageConsumer> consumers = consumers("queue");
        Connection connection = producers(DEFAULT_WINDOW);
        for (int i = 0; i < idle; i++) {
            send(connection, "queue", 0, false).get();
        }
        send(connection, "queue", 20, false).get();
        receiveInOrder(consumers, 20);
    }

    @Test
    @Tag("extended")
    void shouldNotBeStarvedByAThousandIdleProducers() throws Exception {
        shouldNotBeStarvedByIdleProducers(1000);
    }

    @Test
    @Tag("extended")
    void shouldCompleteSendsThatWereBlockedForTwoMinutes() throws Exception {
        start("address-settings: [{match: exampleQueue, max-size-bytes: 100000, address-full-policy: BLOCK}]");
        List<MessageConsumer> queue = consumers("queue");
        List<MessageConsumer> topic = consumers("topic");
        Future<?> sending = send(producers(DEFAULT_WINDOW), "queue", 100, false);
        Future<?> committing = send(producers(DEFAULT_WINDOW), "topic", 100, true);
        awaitBlocked();
        // The first 20 seconds end with the deferral; one send then waits for credit.
        assertThatThrownBy(() -> sending.get(ShortWait.millis(145_000), TimeUnit.MILLISECONDS))
                .isInstanceOf(TimeoutException.class);
        assertThat(committing).isNotDone();
        receiveInOrder(queue, 100);
        receiveInOrder(topic, 100);
        sending.get();
        committing.get();
        assertWithinLimit();
    }

    @Test
    @Tag("extended")
    void shouldRecoverDeferredMessages() throws Exception {
        limit("queue", "BLOCK");
        Connection connection = producers(-1);
        send(connection, "queue", 40, false).get();
        connection.close();
        restart();
        assertThat(address("amq.deferred.queue." + NAME).usedMessages()).isPositive();
        receiveInOrder(consumers("queue"), 40);
        assertWithinLimit();
    }

    @ParameterizedTest
    @EnumSource
    @Tag("full")
    void shouldStopAProducerOfLargeMessages(CoreClient client) throws Exception {
        start("address-settings: [{match: exampleQueue, max-size-bytes: 200000, address-full-policy: BLOCK}]");
        Session session = session(client, Map.of());
        MessageProducer producer = session.createProducer(session.createQueue(NAME));
        producer.setDeliveryMode(DeliveryMode.NON_PERSISTENT);
        AtomicInteger sent = new AtomicInteger();
        FutureTask<Void> sending = new FutureTask<>(() -> {
            for (; sent.get() < 10; sent.incrementAndGet()) {
                producer.send(session.createTextMessage("x".repeat(52_000))); // the last chunk needs little credit
            }
            return null;
        });
        Thread.ofPlatform().daemon().start(sending);
        awaitBlocked();
        MessageConsumer consumer = consumers("queue").getFirst();
        for (int received = 0; received < 10; received++) {
            assertThat(sent).as("one in the queue and one blocked").hasValueLessThanOrEqualTo(received + 2);
            receive(consumer);
        }
        sending.get();
    }

    @ParameterizedTest
    @EnumSource
    @Tag("full")
    void shouldNotConfirmABlockedSendAfterAReconnect(CoreClient client) throws Exception {
        start("address-settings: [{match: exampleQueue, max-size-bytes: 6000, address-full-policy: BLOCK}]");
        Connection connection =
                connect(client,
                        Map.of("ReconnectAttempts", 1000, "RetryInterval", 50L, "ConfirmationWindowSize", 1 << 20,
                                "ProducerWindowSize", -1));
        connection.start();
        Session session = connection.createSession();
        restartAndReconnect(connection);
        AtomicInteger confirmed = new AtomicInteger();
        MessageProducer producer = session.createProducer(session.createQueue(NAME));
        for (int i = 0; i < 2; i++) {
            producer.send(session.createTextMessage(i + TEXT), new CompletionListener() {
                @Override
                public void onCompletion(Message message) {
                    confirmed.incrementAndGet();
                }

                @Override
                public void onException(Message message, Exception error) {
                    confirmed.set(Integer.MIN_VALUE);
                }
            });
        }
        await().until(() -> confirmed.get() > 0);
        List<MessageConsumer> consumers = consumers("queue");
        assertThat(confirmed).hasValue(1);
        receiveInOrder(consumers, 2);
        await().until(() -> confirmed.get() == 2);
    }

    @ParameterizedTest
    @ValueSource(ints = {DEFAULT_WINDOW, -1})
    @Tag("full")
    void shouldReceiveChunksThatAreThemselvesLarge(int window) throws Exception {
        start("limits: {message-memory: 64MiB}");
        Session session =
                session(CoreClient.ARTEMIS, Map.of("MinLargeMessageSize", 1_100_000, "ProducerWindowSize", window));
        session.createProducer(session.createQueue(NAME)).send(session.createTextMessage("x".repeat(1_200_000)));
        assertThat(receive(session.createConsumer(session.createQueue(NAME))).length()).isEqualTo(1_200_000);
    }

    @Test
    @Tag("full")
    void shouldSendLargeMessagesBesideAnAbandonedOne() throws Exception {
        start("limits: {message-memory: 16MiB}");
        Connection connection = connect(CoreClient.ARTEMIS, Map.of("ProducerWindowSize", -1));
        Session first = connection.createSession();
        Session second = connection.createSession();
        MessageProducer producer = second.createProducer(second.createQueue(NAME));
        Message unfinished = first.createBytesMessage();
        InputStream failing = InputStream.nullInputStream();
        failing.close();
        unfinished.setObjectProperty(
                "JMS_AMQ_InputStream", new SequenceInputStream(new ByteArrayInputStream(new byte[1_200_000]), failing));
        assertThatThrownBy(() -> first.createProducer(first.createQueue(NAME)).send(unfinished))
                .isInstanceOf(JMSException.class);
        String text = "x".repeat(1_300_000);
        producer.send(second.createTextMessage(text));
        connection.start();
        assertThat(receive(second.createConsumer(second.createQueue(NAME)))).isEqualTo(text);
    }
}
