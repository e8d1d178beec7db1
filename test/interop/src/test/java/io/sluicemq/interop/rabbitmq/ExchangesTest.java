package io.sluicemq.interop.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.rabbitmq.client.BuiltinExchangeType;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.testkit.TestDeadline;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Declaring and deleting exchanges, and direct, fanout and topic routing. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class ExchangesTest {

    @Test
    @Spec("0-9-1 basic.publish default exchange")
    void shouldRouteThroughTheDefaultExchangeByQueueName(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.publish("", queue, "a");
        assertThat(lab.drain(queue)).containsExactly("a");
    }

    @Test
    @Spec({"0-9-1 queue.bind", "0-9-1 §3.1.3.1"})
    void shouldRouteDirectByEqualKey(InteropFixture lab) throws Exception {
        String direct = lab.exchange(BuiltinExchangeType.DIRECT);
        String red = lab.boundQueue(direct, "red");
        String both = lab.boundQueue(direct, "red");
        lab.bind(both, direct, "blue");
        lab.publish(direct, "red", "1");
        lab.publish(direct, "blue", "2");
        lab.publish(direct, "green", "3");
        assertThat(lab.drain(red)).containsExactly("1");
        assertThat(lab.drain(both)).containsExactly("1", "2");
    }

    @Test
    @Spec("0-9-1 §3.1.3.2")
    void shouldRouteFanoutToEachQueueOnce(InteropFixture lab) throws Exception {
        String fanout = lab.exchange(BuiltinExchangeType.FANOUT);
        String one = lab.boundQueue(fanout, "x");
        lab.bind(one, fanout, "y");
        String two = lab.boundQueue(fanout, "");
        lab.publish(fanout, "whatever", "1");
        assertThat(lab.drain(one)).containsExactly("1");
        assertThat(lab.drain(two)).containsExactly("1");
    }

    @ParameterizedTest
    @CsvSource({
        "stock.*.nyse, stock.ibm.nyse, true",
        "stock.*.nyse, stock.nyse, false",
        "stock.*.nyse, stock.ibm.x.nyse, false",
        "stock.#, stock, true",
        "stock.#, stock.ibm.nyse, true",
        "stock.#, stocks, false",
        "#.nyse, nyse, true",
        "#.#, '', true",
        "*, '', false",
        "*.*, a, false",
        "*.#, a, true",
        "#.*, '', false",
        "a.#.b.#.c, a.b.c, true",
        "a.#.b.#.c, a.x.b.y.z.c, true",
        "a.#.b.#.c, a.x.c, false",
        "a..b, a..b, true",
        "a.*.b, a..b, true",
        "'', '', true",
        "'', a, false",
        "a*, a*, true",
        "a*, ab, false"})
    @Spec("0-9-1 §3.1.3.3")
    void shouldRouteTopicsByWords(String pattern, String key, boolean matches, InteropFixture lab) throws Exception {
        String topic = lab.exchange(BuiltinExchangeType.TOPIC);
        String queue = lab.boundQueue(topic, pattern);
        lab.publish(topic, key, "m");
        assertThat(lab.depth(queue)).isEqualTo(matches ? 1 : 0);
    }

    @Test
    @Spec("0-9-1 queue.unbind")
    void shouldDeliverOnceForManyMatchingTopicBindingsAndFollowUnbind(InteropFixture lab) throws Exception {
        String topic = lab.exchange(BuiltinExchangeType.TOPIC);
        String queue = lab.boundQueue(topic, "a.#");
        lab.bind(queue, topic, "#");
        lab.bind(queue, topic, "a.*");
        lab.publish(topic, "a.b", "1");
        Channel channel = lab.channel();
        channel.queueUnbind(queue, topic, "#");
        channel.queueUnbind(queue, topic, "a.#");
        lab.publish(topic, "a.b", "2");
        channel.queueUnbind(queue, topic, "a.*");
        lab.publish(topic, "a.b", "3");
        assertThat(lab.drain(queue)).containsExactly("1", "2");
        channel.queueUnbind(queue, topic, "never.bound");
    }

    @ParameterizedTest
    @CsvSource({"amq.direct, direct", "amq.fanout, fanout", "amq.topic, topic", "amq.headers, headers",
        "amq.match, headers"})
    @Spec("0-9-1 exchange.declare predeclared")
    void shouldHaveThePredeclaredExchanges(String name, String type, InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        channel.exchangeDeclarePassive(name);
        channel.exchangeDeclare(name, type, true);
    }

    @ParameterizedTest
    @ValueSource(strings = {"direct", "fanout", "topic", "headers"})
    @Spec("0-9-1 exchange.declare")
    void shouldDeclareTheSameExchangeAgain(String type, InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        String name = lab.deleteExchangeAfterTest(lab.name("again"));
        channel.exchangeDeclare(name, type, true, false, Map.of());
        channel.exchangeDeclare(name, type, true, false, Map.of());
        channel.exchangeDeclarePassive(name);
        channel.exchangeDelete(name);
        channel.exchangeDelete(name);
        assertThat(lab.exchangeExists(name)).isFalse();
    }

    @ParameterizedTest
    @CsvSource({
        "fanout, false, false, false, received 'fanout' but current is 'direct', type",
        "direct, true, false, false, received 'true' but current is 'false', durable",
        "direct, false, true, false, received 'true' but current is 'false', auto_delete",
        "direct, false, false, true, received 'true' but current is 'false', internal"})
    @Spec("0-9-1 exchange.declare equivalence")
    void shouldRejectInequivalentRedeclaration(String type, boolean durable, boolean autoDelete, boolean internal,
            String difference, String property, InteropFixture lab) throws Exception {
        String name = lab.exchange(BuiltinExchangeType.DIRECT);
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.exchangeDeclare(name, type, durable, autoDelete, internal, null))
                .shouldBe(
                        AmqpCloseReason.channel(406,
                                "PRECONDITION_FAILED - inequivalent arg '" + property + "' for exchange '"
                                        + name + "' in vhost '/': " + difference,
                                "40.10"));
        assertThat(lab.exchangeExists(name)).isTrue();
    }

    @Test
    @Spec("RabbitMQ alternate-exchange")
    void shouldRefuseAnotherAlternateExchange(InteropFixture lab) throws Exception {
        String name = lab.exchange("direct", Map.of("alternate-exchange", "one"));
        Channel channel = lab.channel();
        AmqpCloseReason
                .of(() -> channel.exchangeDeclare(name, "direct", false, false, Map.of("alternate-exchange", "two")))
                .shouldBe(AmqpCloseReason.channel(406,
                        "PRECONDITION_FAILED - inequivalent arg 'alternate-exchange' for exchange '"
                                + name + "' in vhost '/': received 'two' but current is 'one'",
                        "40.10"));
        Channel other = lab.channel();
        AmqpCloseReason.of(() -> other.exchangeDeclare(name, "direct", false, false, Map.of()))
                .shouldBe(AmqpCloseReason.channel(406,
                        "PRECONDITION_FAILED - inequivalent arg 'alternate-exchange' for exchange '"
                                + name
                                + "' in vhost '/': received none but current is the value 'one' of type 'longstr'",
                        "40.10"));
    }

    @Test
    @Spec("0-9-1 exchange.declare passive")
    void shouldRejectPassiveDeclarationOfAMissingExchange(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.exchangeDeclarePassive("nowhere"))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no exchange 'nowhere' in vhost '/'", "40.10"));
        assertThat(lab.channel().isOpen()).as("the connection stays open").isTrue();
    }

    @Test
    @Spec("0-9-1 exchange.declare unknown type")
    void shouldRefuseAnUnknownType(InteropFixture lab) throws Exception {
        Connection connection = lab.connect();
        Channel channel = connection.createChannel();
        AmqpCloseReason.of(() -> channel.exchangeDeclare(lab.name("x"), "x-unheard-of", false))
                .shouldBe(AmqpCloseReason.connection(503, "COMMAND_INVALID - unknown exchange type 'x-unheard-of'",
                        "40.10"));
    }

    @Test
    @Spec("0-9-1 exchange.declare reserved names")
    void shouldRefuseReservedNames(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.exchangeDeclare("amq.mine", "direct"))
                .shouldBe(AmqpCloseReason.channel(403,
                        "ACCESS_REFUSED - exchange name 'amq.mine' contains reserved prefix 'amq.*'", "40.10"));
        Channel other = lab.channel();
        AmqpCloseReason.of(() -> other.exchangeDelete("amq.direct"))
                .shouldBe(AmqpCloseReason.channel(403,
                        "ACCESS_REFUSED - deletion of system exchange 'amq.direct' in vhost '/' not allowed",
                        "40.20"));
    }

    @Test
    @Spec({"0-9-1 exchange.declare default exchange", "0-9-1 exchange.delete default exchange",
        "0-9-1 queue.bind default exchange", "0-9-1 queue.unbind default exchange"})
    void shouldRejectChangesToTheDefaultExchange(InteropFixture lab) throws Exception {
        String refusal = "ACCESS_REFUSED - operation not permitted on the default exchange";
        Channel declaring = lab.channel();
        AmqpCloseReason.of(() -> declaring.exchangeDeclare("", "direct", true))
                .shouldBe(AmqpCloseReason.channel(403, refusal, "40.10"));
        Channel deleting = lab.channel();
        AmqpCloseReason.of(() -> deleting.exchangeDelete("")).shouldBe(AmqpCloseReason.channel(403, refusal, "40.20"));
        String queue = lab.queue();
        Channel binding = lab.channel();
        AmqpCloseReason.of(() -> binding.queueBind(queue, "", "key"))
                .shouldBe(AmqpCloseReason.channel(403, refusal, "50.20"));
        Channel unbinding = lab.channel();
        AmqpCloseReason.of(() -> unbinding.queueUnbind(queue, "", queue))
                .shouldBe(AmqpCloseReason.channel(403, refusal, "50.50"));
    }

    @Test
    @Spec("0-9-1 exchange.delete if-unused")
    void shouldHonourIfUnused(InteropFixture lab) throws Exception {
        String used = lab.exchange(BuiltinExchangeType.DIRECT);
        lab.boundQueue(used, "key");
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.exchangeDelete(used, true))
                .shouldBe(AmqpCloseReason.channel(406,
                        "PRECONDITION_FAILED - exchange '" + used + "' in vhost '/' in use",
                        "40.20"));
        lab.channel().exchangeDelete(used, false);
        assertThat(lab.exchangeExists(used)).isFalse();
        String unused = lab.exchange(BuiltinExchangeType.DIRECT);
        lab.channel().exchangeDelete(unused, true);
        assertThat(lab.exchangeExists(unused)).isFalse();
    }

    @Test
    @Spec("RabbitMQ auto-delete exchanges")
    void shouldDeleteAnAutoDeleteExchangeWithItsLastBinding(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        String exchange = lab.deleteExchangeAfterTest(lab.name("fleeting"));
        channel.exchangeDeclare(exchange, "fanout", false, true, null);
        assertThat(lab.exchangeExists(exchange)).as("not auto-deleted before its first binding").isTrue();
        String one = lab.boundQueue(exchange, "");
        String two = lab.boundQueue(exchange, "");
        channel.queueUnbind(one, exchange, "");
        assertThat(lab.exchangeExists(exchange)).isTrue();
        channel.queueDelete(two);
        assertThat(lab.exchangeExists(exchange)).isFalse();
    }

    @Test
    @Spec("RabbitMQ internal exchanges")
    void shouldRefusePublishesToAnInternalExchangeButRouteThroughIt(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        String internal = lab.deleteExchangeAfterTest(lab.name("internal"));
        channel.exchangeDeclare(internal, "fanout", false, false, true, null);
        String queue = lab.boundQueue(internal, "");
        String outer = lab.exchange(BuiltinExchangeType.FANOUT);
        channel.exchangeBind(internal, outer, "");
        lab.publish(outer, "", "through");
        assertThat(lab.drain(queue)).containsExactly("through");
        AmqpCloseReason.of(channel, () -> channel.basicPublish(internal, "", null, InteropFixture.bytes("straight")))
                .shouldBe(AmqpCloseReason.channel(403,
                        "ACCESS_REFUSED - cannot publish to internal exchange '" + internal + "' in vhost '/'",
                        "60.40"));
        assertThat(lab.depth(queue)).isZero();
    }

    @Test
    @Spec("0-9-1 basic.publish unknown exchange")
    void shouldRefusePublishesToAnUnknownExchange(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        AmqpCloseReason.of(channel, () -> channel.basicPublish("nowhere", "key", null, InteropFixture.bytes("m")))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no exchange 'nowhere' in vhost '/'", "60.40"));
    }

    @Test
    @Spec("0-9-1 queue.bind not found")
    void shouldRejectBindingsToMissingResources(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        Channel toExchange = lab.channel();
        AmqpCloseReason.of(() -> toExchange.queueBind(queue, "nowhere", "key"))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no exchange 'nowhere' in vhost '/'", "50.20"));
        Channel ofQueue = lab.channel();
        AmqpCloseReason.of(() -> ofQueue.queueBind("nothing", "amq.direct", "key"))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no queue 'nothing' in vhost '/'", "50.20"));
    }

    @Test
    @Spec("RabbitMQ exchange.bind")
    void shouldRouteOnceThroughExchangeCycles(InteropFixture lab) throws Exception {
        String source = lab.exchange(BuiltinExchangeType.TOPIC);
        String middle = lab.exchange(BuiltinExchangeType.DIRECT);
        String last = lab.exchange(BuiltinExchangeType.FANOUT);
        String queue = lab.boundQueue(middle, "a.b");
        lab.bind(queue, last, "");
        Channel channel = lab.channel();
        channel.exchangeBind(middle, source, "a.*");
        channel.exchangeBind(last, middle, "a.b");
        channel.exchangeBind(source, last, "");
        lab.publish(source, "a.b", "1");
        lab.publish(source, "b.a", "2");
        assertThat(lab.drain(queue)).containsExactly("1");
        channel.exchangeUnbind(middle, source, "a.*");
        lab.publish(source, "a.b", "3");
        assertThat(lab.drain(queue)).isEmpty();
        channel.exchangeDelete(last);
        lab.publish(middle, "a.b", "4");
        assertThat(lab.drain(queue)).containsExactly("4");
    }

    @Test
    @Spec("RabbitMQ exchange.bind not found")
    void shouldRejectBindingsToMissingExchanges(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        AmqpCloseReason.of(() -> channel.exchangeBind("nothing", "amq.direct", "key"))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no exchange 'nothing' in vhost '/'", "40.30"));
        Channel other = lab.channel();
        AmqpCloseReason.of(() -> other.exchangeBind("amq.direct", "nothing", "key"))
                .shouldBe(AmqpCloseReason.channel(404, "NOT_FOUND - no exchange 'nothing' in vhost '/'", "40.30"));
    }

    @Test
    @Spec("RabbitMQ alternate-exchange")
    void shouldHandUnroutableMessagesToTheAlternateExchange(InteropFixture lab) throws Exception {
        String last = lab.exchange(BuiltinExchangeType.FANOUT);
        String lost = lab.boundQueue(last, "");
        String second = lab.exchange("direct", Map.of("alternate-exchange", last));
        String first = lab.exchange("direct", Map.of("alternate-exchange", second));
        String queue = lab.boundQueue(first, "known");
        lab.publish(first, "known", "1");
        lab.publish(first, "unknown", "2");
        assertThat(lab.drain(queue)).containsExactly("1");
        assertThat(lab.drain(lost)).containsExactly("2");
        Channel channel = lab.channel();
        channel.confirmSelect();
        channel.addReturnListener(returned -> {
            throw new AssertionError("returned, though the alternate exchange has routed it");
        });
        channel.basicPublish(first, "unknown", true, null, InteropFixture.bytes("3"));
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        assertThat(lab.drain(lost)).containsExactly("3");
    }

    @Test
    @Spec("RabbitMQ alternate-exchange")
    void shouldDropIfTheAlternateExchangeIsMissingOrCyclic(InteropFixture lab) throws Exception {
        String missing = lab.exchange("direct", Map.of("alternate-exchange", "nowhere"));
        String other = lab.name("circle");
        String circle = lab.exchange("direct", Map.of("alternate-exchange", other));
        lab.channel().exchangeDeclare(lab.deleteExchangeAfterTest(other), "direct", false, false,
                Map.of("alternate-exchange", circle));
        assertThatCode(() -> {
            lab.publish(missing, "k", "1");
            lab.publish(circle, "k", "2");
        }).doesNotThrowAnyException();
    }

    @Test
    @Spec("0-9-1 exchange.declare no-wait")
    void shouldSupportNoWait(InteropFixture lab) throws Exception {
        Channel channel = lab.channel();
        String exchange = lab.deleteExchangeAfterTest(lab.name("hasty"));
        String queue = lab.deleteAfterTest(lab.name("hasty"));
        channel.exchangeDeclareNoWait(exchange, "direct", false, false, false, null);
        channel.queueDeclareNoWait(queue, true, false, false, null);
        channel.queueBindNoWait(queue, exchange, "k", null);
        channel.basicPublish(exchange, "k", null, InteropFixture.bytes("1"));
        assertThat(InteropFixture.text(channel.basicGet(queue, true))).isEqualTo("1");
        channel.queueDeleteNoWait(queue, false, false);
        channel.exchangeDeleteNoWait(exchange, false);
        channel.exchangeDeclarePassive("amq.direct");
        assertThat(lab.queueExists(queue)).isFalse();
        assertThat(lab.exchangeExists(exchange)).isFalse();
    }
}
