package io.sluicemq.protocol.amqp10.terminus;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.topology.PublishDestination;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Addresses of the form {@code address::queue}. */
class QualifiedQueueNameTest {

    private final TerminusTestClient.BrokerFixture broker = new TerminusTestClient.BrokerFixture();
    private final TerminusTestClient peer = broker.connect(0, "c");

    @Test
    void shouldResolveAnycastName() {
        assertThat(peer.destination("orders::orders")).isEqualTo(PublishDestination.queue("orders"));
        assertThat(peer.source("orders::orders", "queue").ok().queue()).isEqualTo("orders");
        assertThat(peer.publish(peer.destination("orders", "topic"), null)).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"news", "amq.fanout"})
    void shouldSubscribeQueuesAndAddressThemIndividually(String topic) {
        assertThat(peer.source("link", TerminusTestClient.durable(topic + "::b")).ok().browses()).isFalse();
        assertThat(peer.source(topic + "::a", "queue").ok().queue()).isEqualTo("a");

        peer.publish(peer.destination(topic, "topic"), null);
        peer.publish(peer.destination(topic + "::b"), null);

        assertThat(peer.ready("a")).isOne();
        assertThat(peer.ready("b")).isEqualTo(2);
    }

    @Test
    void shouldCreateAnycastQueuesForAnUnknownAddress() {
        peer.source("jobs::a", "queue").ok();
        peer.source("jobs::b").ok();

        assertThat(peer.publish(peer.destination("jobs", "topic"), null)).isZero();
        assertThat(peer.publish(peer.destination("jobs", "queue"), null)).isOne();
        assertThat(peer.publish(peer.destination("jobs"), null)).isOne();

        assertThat(peer.ready("a")).isOne();
        assertThat(peer.ready("b")).isOne();
    }

    @Test
    void shouldRejectQueueOfAnotherAddress() {
        peer.source("news::a").ok();

        assertThat(peer.source("prices::a").refusal()).isEqualTo(AmqpError.NOT_FOUND);
        assertThat(peer.target("prices::a").refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldNotCreateQueueIfAutoCreationIsDisabled() {
        assertThat(broker.connect(1, "d", false).source("news::a").refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldPreferQueueWithTheLiteralName() {
        peer.declareQueue("a::b");

        assertThat(peer.source("a::b").ok().queue()).isEqualTo("a::b");
    }
}
