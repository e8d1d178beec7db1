package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.InvalidClientIDException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Declarations and deletions among three connected shards, of which {@code a} is the owner. */
@Tag("full")
class SharedDefinitionsTest {

    private static final List<String> ALL = List.of("a", "b", "c");

    private static ShardedBrokers shards;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        shards = ShardedBrokers.start(directory, "", "a", "b", "c");
        for (String name : ALL) {
            shards.channel(name).exchangeDeclare("ready-" + name, "fanout");
        }
    }

    @AfterAll
    static void stop() throws Exception {
        shards.close();
    }

    static void publish(Channel channel, String exchange, String key) throws Exception {
        channel.basicPublish(exchange, key, MessageProperties.PERSISTENT_BASIC, key.getBytes(UTF_8));
        channel.waitForConfirmsOrDie(60_000);
    }

    /** Returns the messages in a shard's partition, or -1 if it has none. Does not restart the expiry timer. */
    static long depth(ShardedBrokers shards, String shard, String queue) {
        return shards.broker(shard).addressStates().stream()
                .filter(each -> each.address().equals(queue))
                .mapToLong(each -> each.usedMessages())
                .findFirst()
                .orElse(-1);
    }

    private static List<Long> depths(String queue) {
        return ALL.stream().map(shard -> depth(shards, shard, queue)).toList();
    }

    private static boolean hasExchange(String shard, String name) throws Exception {
        Channel channel = shards.channel(shard);
        try {
            channel.exchangeDeclarePassive(name);
            return true;
        } catch (IOException e) {
            assertThat(e).rootCause().hasMessageContaining("NOT_FOUND");
            return false;
        } finally {
            channel.getConnection().abort();
        }
    }

    static ConnectionFactory jms(ShardedBrokers shards, String protocol, String shard) {
        String address = "127.0.0.1:" + shards.port(shard);
        return switch (protocol) {
            case "amqp" -> new JmsConnectionFactory("amqp://" + address);
            case "core" -> new org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory("tcp://" + address);
            default -> new org.apache.activemq.ActiveMQConnectionFactory("tcp://" + address);
        };
    }

    private static Connection connect(String protocol, String shard, String clientId) throws Exception {
        Connection connection = jms(shards, protocol, shard).createConnection("guest", "guest");
        try {
            connection.setClientID(clientId);
            connection.start();
            return shards.closing(connection);
        } catch (InvalidClientIDException e) {
            connection.close();
            throw e;
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"a", "b"})
    void shouldApplyEachChangeEverywhereBeforeAnswering(String shard) throws Exception {
        String name = "routed-" + shard;
        Channel channel = shards.channel(shard);
        Channel other = shards.channel("c");
        channel.exchangeDeclare(name, "direct", true);
        channel.queueDeclare(name, true, false, false, Map.of("x-max-length", 5));
        channel.queueBind(name, name, "key");
        publish(other, name, "key");
        channel.queueUnbind(name, name, "key");
        publish(other, name, "key");

        assertThat(depths(name)).containsExactly(0L, 0L, 1L);
        assertThatThrownBy(() -> other.queueDeclare(name, true, false, false, null))
                .rootCause().hasMessageContaining("inequivalent arg 'x-max-length'");
        assertThat(channel.queueDelete(name).getMessageCount()).isEqualTo(1);
        assertThat(depths(name)).containsOnly(-1L);
        channel.exchangeDelete(name);
        assertThat(hasExchange("c", name)).isFalse();
    }

    @Test
    void shouldLetOneOfTwoConflictingDeclarationsWin() throws Exception {
        List<Callable<String>> declarations = new ArrayList<>();
        for (String shard : List.of("b", "c")) {
            Channel channel = shards.channel(shard);
            declarations.add(() -> {
                try {
                    return channel.queueDeclare("contested", shard.equals("b"), false, false, null).getQueue();
                } catch (IOException e) {
                    return e.getCause().getMessage().contains("inequivalent arg 'durable'") ? "refused" : e.toString();
                }
            });
        }
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            assertThat(threads.invokeAll(declarations)).extracting(Future::resultNow)
                    .containsExactlyInAnyOrder("contested", "refused");
        }
    }

    @Test
    void shouldKeepAnExclusiveQueueOnItsShard() throws Exception {
        Channel channel = shards.channel("b");
        channel.queueDeclare("private", false, true, false, null);
        channel.queueBind("private", "amq.direct", "private");
        channel.queueDeclare("after-private", false, false, false, null);

        assertThat(depths("private")).containsExactly(-1L, 0L, -1L);
    }

    @Test
    void shouldPurgeAndCheckAllPartitions() throws Exception {
        Channel channel = shards.channel("b");
        channel.queueDeclare("spread", true, false, false, null);
        publish(shards.channel("a"), "", "spread");
        assertThat(channel.queuePurge("spread").getMessageCount()).isEqualTo(1);
        publish(shards.channel("c"), "", "spread");

        assertThatThrownBy(() -> shards.channel("b").queueDelete("spread", false, true))
                .rootCause().hasMessageContaining("not empty");
        assertThat(depths("spread")).containsExactly(0L, 0L, 1L);
        assertThat(channel.queuePurge("spread").getMessageCount()).isEqualTo(1);

        Channel consumer = shards.channel("c");
        String tag = consumer.basicConsume("spread", (_, _) -> {}, _ -> {});
        assertThatThrownBy(() -> shards.channel("b").queueDelete("spread", true, false))
                .rootCause().hasMessageContaining("in use");
        consumer.basicCancel(tag);
        channel.queueDelete("spread", true, true);
        assertThat(depths("spread")).containsOnly(-1L);
    }

    @Test
    void shouldAutoDeleteAQueueWithTheLastConsumerOfAllShards() throws Exception {
        Channel first = shards.channel("b");
        Channel last = shards.channel("c");
        first.queueDeclare("auto", false, false, true, null);
        List<String> received = new CopyOnWriteArrayList<>();
        String tag = last.basicConsume("auto", true, (_, _) -> received.add("message"), _ -> received.add("cancel"));
        first.basicCancel(first.basicConsume("auto", (_, _) -> {}, _ -> {}));
        // The declaration waits for the decision about the deletion.
        first.queueDeclare("auto", false, false, true, null);
        publish(first, "", "auto");

        eventually(() -> assertThat(received).containsExactly("message"));
        last.basicCancel(tag);
        eventually(() -> assertThat(depths("auto")).containsOnly(-1L));
    }

    @Test
    void shouldKeepAnAutoDeleteExchangeForTheLocalQueueOfAnotherShard() throws Exception {
        Channel first = shards.channel("b");
        Channel last = shards.channel("c");
        first.exchangeDeclare("shared-auto", "fanout", false, true, null);
        String one = first.queueDeclare().getQueue();
        String other = last.queueDeclare().getQueue();
        first.queueBind(one, "shared-auto", "");
        last.queueBind(other, "shared-auto", "");
        first.queueDelete(one);

        assertThatThrownBy(() -> shards.channel("b").exchangeDelete("shared-auto", true))
                .rootCause().hasMessageContaining("in use");
        last.queueDelete(other);
        for (String shard : ALL) {
            eventually(() -> assertThat(hasExchange(shard, "shared-auto")).isFalse());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"amqp", "core", "openwire"})
    void shouldShareADurableSubscriptionButNotItsClientId(String protocol) throws Exception {
        String name = "durable-" + protocol;
        Connection subscriber = connect(protocol, "b", name);
        Session session = subscriber.createSession(false, Session.AUTO_ACKNOWLEDGE);
        session.createDurableSubscriber(session.createTopic(name), "s").close();
        Session producer = connect(protocol, "c", name + "-producer").createSession(false, Session.AUTO_ACKNOWLEDGE);
        producer.createProducer(producer.createTopic(name)).send(producer.createTextMessage("backlog"));

        assertThatThrownBy(() -> connect(protocol, "a", name)).isInstanceOf(InvalidClientIDException.class);
        subscriber.close();
        session = connect(protocol, "a", name).createSession(false, Session.AUTO_ACKNOWLEDGE);
        try (MessageConsumer consumer = session.createDurableSubscriber(session.createTopic(name), "s")) {
            assertThat(consumer.receive(60_000).getBody(String.class)).isEqualTo("backlog");
        }
        session.unsubscribe("s");
        assertThat(shards.broker("c").addressStates()).noneMatch(each -> each.address().contains(name + ".s"));
    }

    @Test
    void shouldEndASharedNonDurableSubscriptionWithItsLastConsumer() throws Exception {
        Session session = shards.closing(jms(shards, "amqp", "b").createConnection("guest", "guest"))
                .createSession();
        MessageConsumer consumer = session.createSharedConsumer(session.createTopic("volatile"), "workers");

        assertThat(shards.broker("c").addressStates()).anyMatch(each -> each.address().contains("workers"));
        consumer.close();
        eventually(() -> assertThat(shards.broker("c").addressStates())
                .noneMatch(each -> each.address().contains("workers")));
    }
}
