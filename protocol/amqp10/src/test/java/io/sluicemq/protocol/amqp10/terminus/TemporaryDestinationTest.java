package io.sluicemq.protocol.amqp10.terminus;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.BrokerFixture;
import java.util.Map;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.DeleteOnClose;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinks;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoLinksOrMessages;
import org.apache.qpid.protonj2.types.messaging.DeleteOnNoMessages;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.junit.jupiter.api.Test;

/** Temporary queues and topics (AMQP 1.0 part 3, §3.5.9 to §3.5.13). */
class TemporaryDestinationTest {

    private static final Symbol LIFETIME = Symbol.valueOf("lifetime-policy");

    private final BrokerFixture lab = new BrokerFixture();
    private final TerminusTestClient owner = lab.connect(0, "owner");
    private final TerminusTestClient other = lab.connect(1, "other");

    private static Target wanted(Object lifetime, String... capabilities) {
        Target target = new Target()
                .setDynamic(true)
                .setExpiryPolicy(TerminusExpiryPolicy.LINK_DETACH)
                .setCapabilities(TerminusTestClient.symbols(capabilities));
        return lifetime == null ? target : target.setDynamicNodeProperties(Map.of(LIFETIME, lifetime));
    }

    private ResolvedTarget temporary(String capability) {
        return owner.target(wanted(DeleteOnClose.getInstance(), capability)).ok();
    }

    private boolean exchangeExists(String name) {
        return other.loop.call(() -> other.client.producers().checkExchange(name) != PublishRefusal.NO_EXCHANGE);
    }

    /** C067: any connection can send, only the owner can receive, and the queue is deleted with its link. */
    @Test
    void shouldCreateExclusiveTemporaryQueue() {
        ResolvedTarget creating = temporary("temporary-queue");
        Target answer = creating.response();
        String name = answer.getAddress();
        assertThat(answer.isDynamic()).isTrue();
        assertThat(answer.getDynamicNodeProperties()).isEqualTo(Map.of(LIFETIME, DeleteOnClose.getInstance()));
        assertThat(answer.getCapabilities()).isEqualTo(TerminusTestClient.symbols("temporary-queue"));
        assertThat(answer.getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.LINK_DETACH);

        PublishDestination fromOther = other.destination(name, "temporary-queue");
        assertThat(other.publish(fromOther, null)).isEqualTo(1);
        assertThat(other.source(name, "temporary-queue").refusal()).isEqualTo(AmqpError.RESOURCE_LOCKED);
        assertThat(other.source(name).refusal()).isEqualTo(AmqpError.RESOURCE_LOCKED);
        ResolvedSource source = owner.source(name, "temporary-queue").ok();
        assertThat(owner.consume(source).received).isEqualTo(1);

        owner.end(creating, LinkEndCause.CLOSED).ok();
        assertThat(other.publish(fromOther, null)).isZero();
        assertThat(fromOther.unroutable()).isEqualTo(PublishDestination.UnroutableOutcome.NOT_FOUND);
        assertThat(other.target(name, "temporary-queue").refusal()).isEqualTo(AmqpError.NOT_FOUND);
        assertThat(other.target(name).refusal()).isEqualTo(AmqpError.NOT_FOUND);
        assertThat(owner.queueExists(name)).isFalse();
    }

    @Test
    void shouldDeleteTemporaryNodesWithConnection() {
        String queue = temporary("temporary-queue").response().getAddress();
        String topic = temporary("temporary-topic").response().getAddress();
        assertThat(exchangeExists(topic)).isTrue();
        owner.close();
        assertThat(other.queueExists(queue)).isFalse();
        assertThat(exchangeExists(topic)).isFalse();
        assertThat(other.target(queue).refusal()).isEqualTo(AmqpError.NOT_FOUND);
        assertThat(other.target(topic, "temporary-topic").refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldFanOutTemporaryTopic() {
        ResolvedTarget creating = temporary("temporary-topic");
        String name = creating.response().getAddress();
        TerminusTestClient.Receiver first =
                owner.consume(owner.source("one", TerminusTestClient.nonDurable(name, "temporary-topic")).ok());
        TerminusTestClient.Receiver second =
                owner.consume(owner.source("two", TerminusTestClient.nonDurable(name, "temporary-topic")).ok());
        assertThat(other.publish(other.destination(name, "temporary-topic"), "any")).isEqualTo(2);
        assertThat(other.publish(other.destination(name), null)).isEqualTo(2);
        assertThat(first.received).isEqualTo(2);
        assertThat(second.received).isEqualTo(2);
        owner.end(creating, LinkEndCause.CLOSED).ok();
        assertThat(exchangeExists(name)).isFalse();
        assertThat(other.target(name, "temporary-topic").refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldCreateNodeForReceivingLink() {
        ResolvedSource queue = owner.source("link", new Source().setDynamic(true)).ok();
        assertThat(queue.response().isDynamic()).isTrue();
        assertThat(queue.response().getDynamicNodeProperties()).containsEntry(LIFETIME, DeleteOnClose.getInstance());
        assertThat(queue.queue()).isEqualTo(queue.response().getAddress());
        TerminusTestClient.Receiver receiver = owner.consume(queue);
        other.publish(other.destination(queue.response().getAddress()), null);
        assertThat(receiver.received).isEqualTo(1);
        owner.cancel(receiver);
        owner.end(queue, LinkEndCause.CLOSED).ok();
        assertThat(owner.queueExists(queue.queue())).isFalse();
    }

    @Test
    void shouldCreateTopicForReceivingLink() {
        ResolvedSource topic = owner.source(
                "link", new Source().setDynamic(true).setCapabilities(TerminusTestClient.symbols("temporary-topic")))
                .ok();
        String name = topic.response().getAddress();
        assertThat(topic.response().isDynamic()).isTrue();
        assertThat(topic.response().getCapabilities()).isEqualTo(TerminusTestClient.symbols("temporary-topic"));
        TerminusTestClient.Receiver receiver = owner.consume(topic);
        other.publish(other.destination(name, "topic"), null);
        assertThat(receiver.received).isEqualTo(1);
        owner.cancel(receiver);
        owner.end(topic, LinkEndCause.CLOSED).ok();
        assertThat(exchangeExists(name)).isFalse();
        assertThat(owner.queueExists(topic.queue())).isFalse();
    }

    /** With the session-end policy, the node outlives a detach. */
    @Test
    void shouldKeepANodeAsLongAsItsTerminusLives() {
        ResolvedTarget node = owner.target(wanted(null).setExpiryPolicy(TerminusExpiryPolicy.SESSION_END)).ok();
        String name = node.response().getAddress();
        owner.end(node, LinkEndCause.DETACHED).ok();
        assertThat(owner.queueExists(name)).isTrue();
        owner.end(node, LinkEndCause.SESSION_ENDED).ok();
        assertThat(owner.queueExists(name)).isFalse();
        owner.end(node, LinkEndCause.SESSION_ENDED).ok();

        ResolvedTarget never = owner.target(wanted(null).setExpiryPolicy(TerminusExpiryPolicy.NEVER)).ok();
        assertThat(never.response().getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.CONNECTION_CLOSE);
        owner.end(never, LinkEndCause.SESSION_ENDED).ok();
        assertThat(owner.queueExists(never.response().getAddress())).isTrue();
        owner.close();
        assertThat(other.queueExists(never.response().getAddress())).isFalse();
    }

    @Test
    void shouldKeepANodeAsLongAsLinksOfItsConnectionUseIt() {
        ResolvedTarget creating = owner.target(wanted(DeleteOnNoLinks.getInstance())).ok();
        String name = creating.response().getAddress();
        assertThat(creating.response().getDynamicNodeProperties()).containsEntry(LIFETIME,
                DeleteOnNoLinks.getInstance());
        ResolvedSource source = owner.source(name).ok();
        ResolvedTarget sender = owner.target(name).ok();
        owner.end(creating, LinkEndCause.CLOSED).ok();
        assertThat(owner.publish(PublishDestination.queue(name), null)).isEqualTo(1);
        owner.end(sender, LinkEndCause.CLOSED).ok();
        assertThat(owner.queueExists(name)).isTrue();
        owner.end(source, LinkEndCause.CLOSED).ok();
        assertThat(owner.queueExists(name)).isFalse();
    }

    @Test
    void shouldRefuseUnsupportedLifetimePolicies() {
        assertThat(owner.target(wanted(DeleteOnNoMessages.getInstance())).refusal())
                .isEqualTo(AmqpError.NOT_IMPLEMENTED);
        assertThat(owner.target(wanted(DeleteOnNoLinksOrMessages.getInstance())).refusal())
                .isEqualTo(AmqpError.NOT_IMPLEMENTED);
        assertThat(owner.target(wanted("for ever")).refusal()).isEqualTo(AmqpError.INVALID_FIELD);
    }

    @Test
    void shouldTolerateAlreadyDeletedNode() {
        ResolvedTarget queue = temporary("temporary-queue");
        owner.<Long>reply(
                reply -> owner.client.topology().deleteQueue(queue.response().getAddress(), false, false, reply));
        assertThat(owner.end(queue, LinkEndCause.CLOSED).error()).isNull();
        ResolvedTarget topic = temporary("temporary-topic");
        owner.<Void>reply(reply -> owner.client.topology().deleteExchange(topic.response().getAddress(), false, reply));
        assertThat(owner.end(topic, LinkEndCause.CLOSED).error()).isNull();
    }
}
