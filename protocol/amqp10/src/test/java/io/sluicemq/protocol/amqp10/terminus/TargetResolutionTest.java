package io.sluicemq.protocol.amqp10.terminus;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.ConsumerOperations.ReplyAddress;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.PublishDestination.UnroutableOutcome;
import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.Attached;
import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.BrokerFixture;
import java.util.ArrayList;
import java.util.List;
import org.apache.qpid.protonj2.types.UnsignedInteger;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.messaging.TerminusDurability;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Target resolution (AMQP 1.0 part 3, §3.5.4). */
class TargetResolutionTest {

    private final BrokerFixture lab = new BrokerFixture();
    private final TerminusTestClient peer = lab.connect(0, "c");

    @Test
    void shouldAutoCreateMissingQueue() {
        assertThat(peer.destination("orders")).isEqualTo(PublishDestination.queue("orders"));
        assertThat(peer.queueExists("orders")).isTrue();
        assertThat(peer.publish(peer.destination("orders"), null)).isEqualTo(1);
        assertThat(peer.ready("orders")).isEqualTo(1);
    }

    @Test
    void shouldPreferAQueueToAnExchangeOfTheSameName() {
        peer.declareExchange("both", "topic");
        assertThat(peer.destination("both").exchange()).isEqualTo("both");
        peer.declareQueue("both");
        assertThat(peer.destination("both")).isEqualTo(PublishDestination.queue("both"));
        assertThat(peer.destination("both", "topic").exchange()).isEqualTo("both");
    }

    @ParameterizedTest
    @CsvSource({"q,queue", "queue://q,", "/queue/q,", "q,temporary-queue"})
    void shouldSelectQueueByCapabilityOrPrefix(String address, String capability) {
        peer.declareQueue("q");
        peer.declareExchange("q", "fanout");
        String[] capabilities = capability == null ? new String[0] : new String[] {capability};
        assertThat(peer.destination(address, capabilities)).isEqualTo(PublishDestination.queue("q"));
    }

    @ParameterizedTest
    @CsvSource({"stocks.us,topic", "topic://stocks.us,", "/topic/stocks.us,"})
    void shouldPublishATopicByItsNameAsKey(String address, String capability) {
        String[] capabilities = capability == null ? new String[0] : new String[] {capability};
        assertThat(peer.destination(address, capabilities))
                .isEqualTo(new PublishDestination("amq.topic", "stocks.us", UnroutableOutcome.ACCEPTED));
        assertThat(peer.queueExists("stocks.us")).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"ex,topic", "ex,", "/exchange/ex,"})
    void shouldPublishToAnExchangeWithTheSubjectAsKey(String address, String capability) {
        peer.declareExchange("ex", "direct");
        String[] capabilities = capability == null ? new String[0] : new String[] {capability};
        PublishDestination destination = peer.destination(address, capabilities);
        assertThat(destination).isEqualTo(new PublishDestination("ex", null, UnroutableOutcome.ACCEPTED));
        assertThat(destination.keyOf("red")).isEqualTo("red");
        assertThat(destination.keyOf(null)).isEmpty();
        assertThat(destination.keyOf("ü".repeat(127))).isNotNull();
        assertThat(destination.keyOf("ü".repeat(128))).isNull();
    }

    @Test
    void shouldResolveRabbitMqAddresses() {
        peer.declareQueue("a/b c");
        peer.declareExchange("e/x", "direct");
        assertThat(peer.destination("/queues/a%2Fb%20c")).isEqualTo(PublishDestination.queue("a/b c"));
        assertThat(peer.destination("/queues/a%2fb c", "queue")).isEqualTo(PublishDestination.queue("a/b c"));
        assertThat(peer.destination("/exchanges/e%2Fx"))
                .isEqualTo(new PublishDestination("e/x", "", UnroutableOutcome.RELEASED));
        assertThat(peer.destination("/exchanges/e%2Fx/k%C3%BC%2F")).isEqualTo(
                new PublishDestination("e/x", "kü/", UnroutableOutcome.RELEASED));
        assertThat(peer.destination("/exchanges/amq.topic/")).isEqualTo(
                new PublishDestination("amq.topic", "", UnroutableOutcome.RELEASED));
        assertThat(peer.destination("/exchange/amq.topic/a/b")).isEqualTo(
                new PublishDestination("amq.topic", "a/b", UnroutableOutcome.ACCEPTED));
    }

    @ParameterizedTest
    @ValueSource(strings = {
        "/queues/", "/queues/a/b", "/queues/%zz", "/queues/%C3", "/queues/%C3%28", "/queues/a%2", "/exchanges/",
        "/exchanges//k", "/exchanges/a/b/c", "/exchanges/a/%", "queue://", "topic://", "/queue/", "/exchange/"
    })
    void shouldRefuseMalformedAddresses(String address) {
        assertThat(peer.target(address).refusal()).isEqualTo(AmqpError.INVALID_FIELD);
    }

    @Test
    void shouldRefuseOverlongNames() {
        assertThat(peer.target("n".repeat(255)).error()).isNull();
        assertThat(peer.target("n".repeat(256)).refusal()).isEqualTo(AmqpError.INVALID_FIELD);
        assertThat(peer.target("n".repeat(256), "topic").refusal()).isEqualTo(AmqpError.INVALID_FIELD);
    }

    @ParameterizedTest
    @CsvSource({
        "/queues/none,", "/amq/queue/none,", "none,temporary-queue", "none,temporary-topic", "amq.none,",
        "amq.none,queue",
        "/exchanges/none,", "/exchange/none/key,", "amq.rabbitmq.reply-to.none,"
    })
    void shouldReportNotFoundWithoutAutoCreation(String address, String capability) {
        String[] capabilities = capability == null ? new String[0] : new String[] {capability};
        assertThat(peer.target(address, capabilities).refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldNotAutoCreateWhenDisabled() {
        TerminusTestClient strict = lab.connect(1, "s", false);
        assertThat(strict.target("orders").refusal()).isEqualTo(AmqpError.NOT_FOUND);
        strict.declareQueue("orders");
        assertThat(strict.destination("orders")).isEqualTo(PublishDestination.queue("orders"));
    }

    @Test
    void shouldRefuseInternalExchanges() {
        peer.declareExchange("internal-x", "topic");
        assertThat(peer.target("internal-x").refusal()).isEqualTo(AmqpError.NOT_ALLOWED);
    }

    /** §3.5.4: the response describes the actual target. */
    @Test
    void shouldReportEffectiveTarget() {
        Target answer = peer.target(new Target()
                .setAddress("topic://t")
                .setCapabilities(TerminusTestClient.symbols("queue", "fancy"))
                .setDurable(TerminusDurability.UNSETTLED_STATE)
                .setExpiryPolicy(TerminusExpiryPolicy.CONNECTION_CLOSE)
                .setTimeout(UnsignedInteger.valueOf(9))).ok().response();
        assertThat(answer.getAddress()).isEqualTo("topic://t");
        assertThat(answer.getCapabilities()).isNull();
        assertThat(answer.getDurable()).isEqualTo(TerminusDurability.NONE);
        assertThat(answer.getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.CONNECTION_CLOSE);
        assertThat(answer.getTimeout()).isEqualTo(UnsignedInteger.valueOf(9));
        assertThat(peer.target("q", "queue").ok().response().getCapabilities())
                .isEqualTo(TerminusTestClient.symbols("queue"));
        assertThat(peer.target("t", "topic").ok().response().getCapabilities())
                .isEqualTo(TerminusTestClient.symbols("topic"));
    }

    // ---- the anonymous relay

    private AnonymousRelay relay(String address) {
        return (AnonymousRelay) peer.target(address).ok();
    }

    private Attached<PublishDestination> resolve(AnonymousRelay relay, String to, DestinationKind kind) {
        return peer.ask(answer -> relay.resolve(to, kind, answer));
    }

    @Test
    void shouldRelayByToField() {
        AnonymousRelay relay = relay(null);
        assertThat(relay.response().getAddress()).isNull();
        assertThat(resolve(relay, "orders", DestinationKind.ANY).ok()).isEqualTo(PublishDestination.queue("orders"));
        assertThat(peer.queueExists("orders")).isTrue();
        assertThat(resolve(relay, "orders", DestinationKind.TOPIC).ok().exchange()).isEqualTo("amq.topic");
        assertThat(resolve(relay, "/exchanges/amq.direct/k", DestinationKind.ANY).ok().routingKey()).isEqualTo("k");
        assertThat(resolve(relay, "/queues/none", DestinationKind.ANY).refusal()).isEqualTo(AmqpError.NOT_FOUND);
        assertThat(resolve(relay, null, DestinationKind.ANY).refusal()).isEqualTo(AmqpError.PRECONDITION_FAILED);
        assertThat(resolve(relay, "gone", DestinationKind.TEMPORARY_QUEUE).refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldCacheDestinationsWhileValid() {
        AnonymousRelay relay = relay("");
        assertThat(relay.cached("t", DestinationKind.ANY)).isNull();
        PublishDestination queue = resolve(relay, "t", DestinationKind.ANY).ok();
        assertThat(relay.cached("t", DestinationKind.ANY)).isEqualTo(queue);
        assertThat(relay.cached("t", DestinationKind.TOPIC)).isNull();
        PublishDestination topic = resolve(relay, "t", DestinationKind.TOPIC).ok();
        assertThat(relay.cached("t", DestinationKind.TOPIC)).isEqualTo(topic);
        peer.declareExchange("t", "fanout");
        assertThat(relay.cached("t", DestinationKind.TOPIC).exchange()).isEqualTo("t");
        assertThat(resolve(relay, "t", DestinationKind.TOPIC).ok().exchange()).isEqualTo("t");
        relay.invalidate("t");
        assertThat(relay.cached("t", DestinationKind.ANY)).isNull();
        for (int i = 0; i < 1_001; i++) {
            resolve(relay, "topic://" + i, DestinationKind.ANY).ok();
        }
        assertThat(relay.cached("topic://0", DestinationKind.ANY)).isNull();
        assertThat(relay.cached("topic://1", DestinationKind.ANY)).isNotNull();
    }

    /** Message order is preserved while the queue is being auto-created. */
    @Test
    void shouldCompleteLookupsInOrder() {
        AnonymousRelay relay = relay(null);
        List<Integer> order = new ArrayList<>();
        peer.loop.run(() -> relay.resolve("orders", DestinationKind.ANY, numbered(order, 1)));
        assertThat(order).isEmpty();
        // The queue exists before the first callback, which waits for the journal.
        lab.loops.runAll();
        assertThat(peer.queueExists("orders")).isTrue();
        assertThat(order).isEmpty();
        peer.loop.run(() -> relay.resolve("orders", DestinationKind.ANY, numbered(order, 2)));
        assertThat(relay.cached("orders", DestinationKind.ANY)).isNull();
        lab.settle();
        assertThat(order).containsExactly(1, 2);
        assertThat(relay.cached("orders", DestinationKind.ANY)).isNotNull();
    }

    private static TerminusCallback<PublishDestination> numbered(List<Integer> order, int number) {
        return new TerminusCallback<>() {
            @Override
            public void onSuccess(PublishDestination result) {
                order.add(number);
            }

            @Override
            public void onFailure(Amqp10Error error) {
                order.add(-number);
            }
        };
    }

    /** An AMQP 1.0 responder replies to an AMQP 0-9-1 direct reply-to address. */
    @Test
    void shouldRelayToReplyAddresses() {
        TerminusTestClient requester = lab.connect(1, "r");
        TerminusTestClient.Receiver replies = new TerminusTestClient.Receiver();
        ReplyAddress address = requester.loop.call(() -> requester.client.consumers().openReplyAddress(replies));
        AnonymousRelay relay = relay(null);
        PublishDestination destination = resolve(relay, address.name(), DestinationKind.ANY).ok();
        assertThat(peer.publish(destination, null)).isEqualTo(1);
        assertThat(replies.received).isEqualTo(1);
        requester.loop.run(address::close);
        assertThat(relay.cached(address.name(), DestinationKind.ANY)).isNull();
        assertThat(resolve(relay, address.name(), DestinationKind.ANY).refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldReadTheKindFromAnAnnotation() {
        assertThat(DestinationKind.ofAnnotation((byte) 0)).isEqualTo(DestinationKind.QUEUE);
        assertThat(DestinationKind.ofAnnotation((byte) 3)).isEqualTo(DestinationKind.TEMPORARY_TOPIC);
        assertThat(DestinationKind.ofAnnotation((byte) 4)).isEqualTo(DestinationKind.ANY);
        assertThat(DestinationKind.ofAnnotation((byte) -1)).isEqualTo(DestinationKind.ANY);
        assertThat(DestinationKind.ofAnnotation("queue")).isEqualTo(DestinationKind.ANY);
        assertThat(DestinationKind.ofAnnotation(null)).isEqualTo(DestinationKind.ANY);
    }
}
