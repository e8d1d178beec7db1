package io.sluicemq.protocol.amqp10.terminus;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.protocol.amqp10.terminus.ResolvedSource.QueueLifetime;
import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.BrokerFixture;
import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.Receiver;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.UnsignedInteger;
import org.apache.qpid.protonj2.types.UnsignedLong;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.TerminusDurability;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Subscriptions to topics and exchanges (AMQP 1.0 part 3, §3.5.3, §3.5.6; Jakarta Messaging §8.3). */
class SubscriptionTest {

    private final BrokerFixture lab = new BrokerFixture();
    private final TerminusTestClient peer = lab.connect(0, "c");
    private final TerminusTestClient producer = lab.connect(1, "p");

    private static Source withSelector(Source source, String selector) {
        return source.setFilter(SourceResolutionTest.filter("jms-selector", SourceResolutionTest.SELECTOR, selector));
    }

    private void publish(String topic, int count) {
        for (int i = 0; i < count; i++) {
            producer.publish(producer.destination(topic, "topic"), null);
        }
    }

    private QueueSpec spec(ResolvedSource node) {
        return peer.reply(reply -> peer.client.topology().describeQueue(node.queue(), reply));
    }

    /** Attaches, consumes and detaches; returns the receiver with its messages. */
    private Receiver visit(TerminusTestClient at, String link, Source source) {
        ResolvedSource node = at.source(link, source).ok();
        Receiver receiver = at.consume(node);
        at.cancel(receiver);
        at.end(node, LinkEndCause.DETACHED).ok();
        return receiver;
    }

    private static BrokerError refusedConsumer(TerminusTestClient at, ResolvedSource node) {
        return at.failure(reply -> at.client.consumers().subscribe(node.consumer(false, 0), new Receiver(),
                consumerReply(reply)));
    }

    @SuppressWarnings("unchecked")
    private static Callback<ConsumerHandle> consumerReply(Callback<?> reply) {
        return (Callback<ConsumerHandle>) reply;
    }

    // ---- bindings

    @Test
    void shouldGiveEachSubscriberAllMessagesOfATopic() {
        Receiver first = peer.consume(peer.source("one", TerminusTestClient.nonDurable("news")).ok());
        Receiver second = peer.consume(peer.source("two", TerminusTestClient.nonDurable("news")).ok());
        publish("news", 3);
        publish("other", 1);
        assertThat(first.received).isEqualTo(3);
        assertThat(second.received).isEqualTo(3);
    }

    @Test
    void shouldSupportTopicWildcards() {
        Receiver us = peer.consume(peer.source("one", TerminusTestClient.nonDurable("stocks.us.*")).ok());
        Receiver all = peer.consume(peer.source("two", TerminusTestClient.nonDurable("#")).ok());
        Receiver prefixed = peer.consume(peer.source("three", new Source().setAddress("topic://stocks.#")).ok());
        publish("stocks.us.ibm", 1);
        publish("stocks.de.sap", 1);
        assertThat(us.received).isEqualTo(1);
        assertThat(all.received).isEqualTo(2);
        assertThat(prefixed.received).isEqualTo(2);
    }

    @ParameterizedTest
    @CsvSource({"topic,any.key", "fanout,any.key", "headers,any.key", "direct,''"})
    void shouldBindWithMatchAllKeyByDefault(String type, String key) {
        peer.declareExchange("ex", type);
        Receiver plain = peer.consume(peer.source("one", new Source().setAddress("ex")).ok());
        Receiver topic = peer.consume(peer.source("two", TerminusTestClient.nonDurable("ex")).ok());
        assertThat(producer.publish(producer.destination("ex"), key)).isEqualTo(2);
        assertThat(plain.received).isEqualTo(1);
        assertThat(topic.received).isEqualTo(1);
    }

    @ParameterizedTest
    @CsvSource({"topic,1,a.*,a.b,b.b,true", "direct,0,red,red,green,true", "fanout,1,a.*,x,y,false"})
    void shouldBindByAFilter(String type, int number, String key, String first, String second, boolean honoured) {
        peer.declareExchange("ex", type);
        Map<Symbol, Object> filter =
                SourceResolutionTest.filter("key", UnsignedLong.valueOf(0x0000468C00000000L + number), key);
        ResolvedSource node = peer.source("link", new Source().setAddress("ex").setFilter(filter)).ok();
        assertThat(node.response().getFilter()).isEqualTo(honoured ? filter : null);
        Receiver receiver = peer.consume(node);
        producer.publish(producer.destination("ex"), first);
        producer.publish(producer.destination("ex"), second);
        assertThat(receiver.received).isEqualTo(honoured ? 1 : 2);
    }

    @Test
    void shouldBindWithLegacyRabbitMqAddresses() {
        Receiver one = peer.consume(peer.source("one", new Source().setAddress("/exchange/amq.direct/red")).ok());
        Receiver two = peer.consume(peer.source("two", new Source().setAddress("/topic/a.#")).ok());
        producer.publish(producer.destination("/exchange/amq.direct"), "red");
        producer.publish(producer.destination("/topic/a.b"), null);
        assertThat(one.received).isEqualTo(1);
        assertThat(two.received).isEqualTo(1);
    }

    // ---- not durable

    @Test
    void shouldReportEffectiveSource() {
        Source answer = peer.source("link", withSelector(TerminusTestClient.nonDurable("t"), "a = 1")).ok().response();
        assertThat(answer.getAddress()).isEqualTo("t");
        assertThat(answer.getCapabilities()).isEqualTo(TerminusTestClient.symbols("topic"));
        assertThat(answer.getDurable()).isEqualTo(TerminusDurability.NONE);
        assertThat(answer.getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.LINK_DETACH);
        assertThat(answer.getTimeout()).isEqualTo(UnsignedInteger.ZERO);
        assertThat(answer.getDistributionMode()).isEqualTo(Symbol.valueOf("copy"));
        assertThat(answer.getFilter()).hasSize(1);
    }

    /** The queue applies the filters, so non-matching messages are never stored. */
    @Test
    void shouldStoreFiltersInQueueArguments() {
        Source wanted = withSelector(TerminusTestClient.nonDurable("t"), "a = 1");
        wanted.getFilter().putAll(SourceResolutionTest.filter("no-local", SourceResolutionTest.NO_LOCAL, List.of()));
        ResolvedSource node = peer.source("link", wanted).ok();
        assertThat(spec(node).arguments())
                .isEqualTo(Map.of("x-topic", "t", "x-filter", "a = 1", "x-no-local", "c", "x-max-priority", 9));
        assertThat(node.filter()).isNull();
        assertThat(node.noLocal()).isFalse();
        assertThat(node.browses()).isFalse();
    }

    /** §3.5.6, without a timeout. */
    @ParameterizedTest
    @EnumSource(names = {"LINK_DETACH", "SESSION_END", "CONNECTION_CLOSE"})
    void shouldFollowExpiryPolicy(TerminusExpiryPolicy policy) {
        Source wanted = TerminusTestClient.nonDurable("t").setExpiryPolicy(policy);
        ResolvedSource node = peer.source("link", wanted).ok();
        peer.end(node, LinkEndCause.DETACHED).ok();
        assertThat(peer.queueExists(node.queue())).isEqualTo(policy != TerminusExpiryPolicy.LINK_DETACH);
        peer.end(node, LinkEndCause.SESSION_ENDED).ok();
        assertThat(peer.queueExists(node.queue())).isEqualTo(policy == TerminusExpiryPolicy.CONNECTION_CLOSE);
        peer.close();
        assertThat(producer.queueExists(node.queue())).isFalse();
    }

    @Test
    void shouldResumeASubscriptionThatWasDetached() {
        Source wanted = TerminusTestClient.nonDurable("t").setExpiryPolicy(TerminusExpiryPolicy.SESSION_END);
        ResolvedSource first = peer.source("link", wanted).ok();
        peer.end(first, LinkEndCause.DETACHED).ok();
        publish("t", 2);
        ResolvedSource again = peer.source("link", wanted).ok();
        assertThat(again.queue()).isEqualTo(first.queue());
        assertThat(peer.consume(again).received).isEqualTo(2);
        peer.end(again, LinkEndCause.CLOSED).ok();
    }

    @Test
    void shouldReplaceDetachedSubscriptionWhenDefinitionChanges() {
        Source wanted = TerminusTestClient.nonDurable("t").setExpiryPolicy(TerminusExpiryPolicy.SESSION_END);
        ResolvedSource first = peer.source("link", wanted).ok();
        peer.end(first, LinkEndCause.DETACHED).ok();
        publish("t", 2);
        ResolvedSource other = peer.source("link", withSelector(wanted.copy(), "a = 1")).ok();
        assertThat(peer.queueExists(first.queue())).isFalse();
        assertThat(peer.consume(other).received).isZero();
        // Ending the first link's session must not affect the current owner.
        peer.end(first, LinkEndCause.SESSION_ENDED).ok();
        assertThat(peer.queueExists(other.queue())).isTrue();
    }

    /** §3.5.6: a timeout in seconds, counted from the detach; another connection of the container may resume. */
    @Test
    void shouldExpireAfterTimeout() {
        Source wanted = TerminusTestClient.nonDurable("t")
                .setExpiryPolicy(TerminusExpiryPolicy.CONNECTION_CLOSE)
                .setTimeout(UnsignedInteger.valueOf(10));
        ResolvedSource node = peer.source("link", wanted).ok();
        assertThat(node.response().getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.LINK_DETACH);
        assertThat(node.response().getTimeout()).isEqualTo(UnsignedInteger.valueOf(10));
        Receiver receiver = peer.consume(node);
        lab.loops.advance(TimeUnit.SECONDS.toNanos(60));
        assertThat(peer.queueExists(node.queue())).isTrue();
        assertThat(refusedConsumer(peer, peer.source("link", wanted).ok()))
                .isInstanceOf(BrokerError.ExclusiveUse.class);
        peer.cancel(receiver);
        peer.end(node, LinkEndCause.SESSION_ENDED).ok();
        peer.close();
        publish("t", 1);
        lab.loops.advance(TimeUnit.SECONDS.toNanos(9));
        TerminusTestClient later = lab.connect(0, "c");
        assertThat(visit(later, "link", wanted).received).isEqualTo(1);
        lab.loops.advance(TimeUnit.SECONDS.toNanos(11));
        assertThat(later.queueExists(node.queue())).isFalse();
    }

    @Test
    void shouldNotExpireWithPolicyNever() {
        Source wanted = TerminusTestClient.nonDurable("t").setExpiryPolicy(TerminusExpiryPolicy.NEVER);
        visit(peer, "link", wanted);
        peer.close();
        publish("t", 1);
        TerminusTestClient later = lab.connect(0, "c");
        ResolvedSource node = later.source("link", wanted).ok();
        assertThat(node.response().getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.NEVER);
        assertThat(node.response().getDurable()).isEqualTo(TerminusDurability.NONE);
        Receiver receiver = later.consume(node);
        assertThat(receiver.received).isEqualTo(1);
        later.cancel(receiver);
        later.end(node, LinkEndCause.CLOSED).ok();
        assertThat(later.queueExists(node.queue())).isFalse();
    }

    /** §2.6.1: the stealing link takes over the subscription, which survives the old link's end. */
    @Test
    void shouldTransferSubscriptionToStealingLink() {
        Source wanted = TerminusTestClient.nonDurable("t").setExpiryPolicy(TerminusExpiryPolicy.SESSION_END);
        ResolvedSource first = peer.source("link", wanted).ok();
        ResolvedSource second = peer.source("link", wanted).ok();
        peer.end(first, LinkEndCause.FAILED).ok();
        peer.end(first, LinkEndCause.SESSION_ENDED).ok();
        assertThat(peer.queueExists(second.queue())).isTrue();
        peer.end(second, LinkEndCause.SESSION_ENDED).ok();
        assertThat(peer.queueExists(second.queue())).isFalse();
    }

    // ---- durable

    @Test
    void shouldKeepOfflineDurableSubscription() {
        ResolvedSource node = peer.source("S", TerminusTestClient.durable("t")).ok();
        assertThat(node.lifetime()).isEqualTo(QueueLifetime.DURABLE);
        assertThat(node.exclusive()).isTrue();
        assertThat(node.response().getDurable()).isEqualTo(TerminusDurability.CONFIGURATION);
        assertThat(node.response().getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.NEVER);
        assertThat(spec(node).durable()).isTrue();
        peer.end(node, LinkEndCause.SESSION_ENDED).ok();
        peer.close();
        publish("t", 10);
        TerminusTestClient later = lab.connect(1, "c");
        assertThat(visit(later, "S", TerminusTestClient.durable("t")).received).isEqualTo(10);
    }

    /** C079: another topic, selector or no-local begins a new subscription, which is empty. */
    @Test
    void shouldResumeIfUnchangedAndReplaceOtherwise() {
        Source first = withSelector(TerminusTestClient.durable("t"), "a = 1");
        visit(peer, "S", first);
        publish("t", 10);
        ResolvedSource unchanged = peer.source("S", first).ok();
        assertThat(peer.ready(unchanged.queue())).isEqualTo(10);

        Source otherSelector = withSelector(TerminusTestClient.durable("t"), "a = 2");
        assertThat(visit(peer, "S", otherSelector).received).isZero();
        publish("t", 4);
        assertThat(visit(peer, "S", otherSelector).received).isEqualTo(4);

        publish("t", 4);
        Source otherTopic = withSelector(TerminusTestClient.durable("u"), "a = 2");
        assertThat(visit(peer, "S", otherTopic).received).isZero();
        publish("t", 1);
        publish("u", 2);
        assertThat(visit(peer, "S", otherTopic).received).isEqualTo(2);

        publish("u", 5);
        Source noLocal = withSelector(TerminusTestClient.durable("u"), "a = 2");
        noLocal.getFilter().putAll(SourceResolutionTest.filter("no-local", SourceResolutionTest.NO_LOCAL, List.of()));
        assertThat(visit(peer, "S", noLocal).received).isZero();
        assertThat(spec(peer.source("S", noLocal).ok()).arguments()).containsEntry("x-no-local", "c");
    }

    @Test
    void shouldHaveOneActiveLinkForADurableSubscriptionThatIsNotShared() {
        Receiver active = peer.consume(peer.source("S", TerminusTestClient.durable("t")).ok());
        ResolvedSource second = peer.source("S", TerminusTestClient.durable("t")).ok();
        BrokerError refused = refusedConsumer(peer, second);
        assertThat(Amqp10Error.of(refused).condition()).isEqualTo(AmqpError.RESOURCE_LOCKED);
        peer.end(second, LinkEndCause.DETACHED).ok();
        assertThat(peer.source("S", TerminusTestClient.durable("u")).refusal()).isEqualTo(AmqpError.RESOURCE_LOCKED);
        publish("t", 1);
        assertThat(active.received).isEqualTo(1);
    }

    /** C079: the subscription's definition survives a restart. */
    @Test
    void shouldResumeOrReplaceAfterRestart() {
        Source wanted = withSelector(TerminusTestClient.durable("t"), "a = 1");
        visit(peer, "S", wanted);
        visit(peer, "shared|global", TerminusTestClient.durable("t", "shared", "global"));
        BrokerFixture restarted = lab.crashAndReopen();
        TerminusTestClient again = restarted.connect(1, "c");
        TerminusTestClient publisher = restarted.connect(0, "p");
        PublishDestination topic = publisher.destination("t", "topic");
        assertThat(publisher.publish(topic, null)).isEqualTo(2);
        assertThat(visit(again, "S", wanted).received).isEqualTo(1);
        assertThat(visit(again, "shared|global2", TerminusTestClient.durable("t", "shared", "global")).received)
                .isEqualTo(1);
        assertThat(publisher.publish(topic, null)).isEqualTo(2);
        assertThat(visit(again, "S", TerminusTestClient.durable("t")).received).isZero();
    }

    @Test
    void shouldIsolateContainersAndSubscriptions() {
        ResolvedSource one = peer.source("b:c", TerminusTestClient.durable("t")).ok();
        ResolvedSource two = lab.connect(0, "c:b").source("c", TerminusTestClient.durable("t")).ok();
        assertThat(one.queue()).isNotEqualTo(two.queue());
    }

    @Test
    void shouldDeleteADurableSubscriptionWhenItsLinkIsClosed() {
        ResolvedSource node = peer.source("S", TerminusTestClient.durable("t")).ok();
        peer.end(node, LinkEndCause.CLOSED).ok();
        assertThat(peer.queueExists(node.queue())).isFalse();
    }

    @Test
    void shouldKeepNamedSubscriptionOnLinkError() {
        for (Source wanted : List.of(
                TerminusTestClient.durable("t"), TerminusTestClient.durable("t", "shared"),
                TerminusTestClient.nonDurable("t").setTimeout(UnsignedInteger.ONE))) {
            ResolvedSource node = peer.source("S" + wanted.getCapabilities().length + wanted.getTimeout(), wanted).ok();
            peer.end(node, LinkEndCause.FAILED).ok();
            assertThat(peer.queueExists(node.queue())).isTrue();
        }
        ResolvedSource own =
                peer.source("own", TerminusTestClient.nonDurable("t").setExpiryPolicy(TerminusExpiryPolicy.SESSION_END))
                        .ok();
        peer.end(own, LinkEndCause.FAILED).ok();
        assertThat(peer.queueExists(own.queue())).isFalse();
    }

    @Test
    void shouldNotModifyNonSubscriptionQueue() {
        peer.declareQueue("subscription:c:S");
        assertThat(peer.source("S", TerminusTestClient.durable("t")).refusal())
                .isEqualTo(AmqpError.PRECONDITION_FAILED);
        assertThat(peer.<ResolvedSource>ask(answer -> peer.termini.lookup("S", answer)).refusal())
                .isEqualTo(AmqpError.NOT_FOUND);
        assertThat(peer.queueExists("subscription:c:S")).isTrue();
    }

    @Test
    void shouldFollowATopicWhoseExchangeWasDeleted() {
        peer.declareExchange("t", "fanout");
        visit(peer, "S", TerminusTestClient.durable("t"));
        publish("t", 1);
        peer.<Void>reply(reply -> peer.client.topology().deleteExchange("t", false, reply));
        ResolvedSource again = peer.source("S", TerminusTestClient.durable("t")).ok();
        publish("t", 1);
        assertThat(peer.ready(again.queue())).isEqualTo(2);
    }

    /** The queue was deleted externally while the link was detached. */
    @Test
    void shouldRecreateDeletedQueue() {
        Source wanted = TerminusTestClient.nonDurable("t").setExpiryPolicy(TerminusExpiryPolicy.SESSION_END);
        ResolvedSource first = peer.source("link", wanted).ok();
        peer.end(first, LinkEndCause.DETACHED).ok();
        peer.<Long>reply(reply -> peer.client.topology().deleteQueue(first.queue(), false, false, reply));
        Receiver receiver = peer.consume(peer.source("link", wanted).ok());
        publish("t", 1);
        assertThat(receiver.received).isEqualTo(1);
    }

    // ---- looking up

    private TerminusTestClient.Attached<ResolvedSource> lookup(String link) {
        return peer.ask(answer -> peer.termini.lookup(link, answer));
    }

    @Test
    void shouldUnsubscribeByLookingUpAndClosing() {
        Source wanted = withSelector(TerminusTestClient.durable("t"), "a = 1");
        wanted.getFilter().putAll(SourceResolutionTest.filter("no-local", SourceResolutionTest.NO_LOCAL, List.of()));
        visit(peer, "S", wanted);
        ResolvedSource found = lookup("S").ok();
        assertThat(found.response().getAddress()).isEqualTo("t");
        assertThat(found.response().getDurable()).isEqualTo(TerminusDurability.CONFIGURATION);
        assertThat(found.response().getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.NEVER);
        assertThat(new HashMap<>(found.response().getFilter()).keySet())
                .containsExactlyInAnyOrder(Symbol.valueOf("jms-selector"), Symbol.valueOf("no-local"));
        assertThat(found.response().getCapabilities()).isEqualTo(TerminusTestClient.symbols("topic"));
        peer.end(found, LinkEndCause.DETACHED).ok();
        assertThat(peer.queueExists(found.queue())).isTrue();
        peer.end(found, LinkEndCause.CLOSED).ok();
        assertThat(peer.queueExists(found.queue())).isFalse();
        assertThat(lookup("S").refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldNotUnsubscribeWhileALinkIsActive() {
        Receiver active = peer.consume(peer.source("S", TerminusTestClient.durable("t")).ok());
        ResolvedSource found = lookup("S").ok();
        assertThat(peer.end(found, LinkEndCause.CLOSED).refusal()).isEqualTo(AmqpError.RESOURCE_LOCKED);
        assertThat(active.cancelled).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"S,S,false", "S|2,S,false", "S|global,S|global,true", "S|global3,S|global,true",
        "S|global,S|global2,true"})
    void shouldFindSharedSubscriptionsByEachOfTheirLinkNames(String attached, String lookedUp, boolean global) {
        Source wanted = global
                ? TerminusTestClient.durable("t", "shared", "global")
                : TerminusTestClient.durable("t", "shared");
        visit(peer, attached, wanted);
        ResolvedSource found = lookup(lookedUp).ok();
        assertThat(found.response().getCapabilities()).contains(TerminusTestClient.symbols("shared"));
        assertThat(List.of(found.response().getCapabilities()).contains(Symbol.valueOf("global"))).isEqualTo(global);
        peer.end(found, LinkEndCause.CLOSED).ok();
        assertThat(lookup(lookedUp).refusal()).isEqualTo(AmqpError.NOT_FOUND);
    }

    // ---- shared

    @Test
    void shouldShareADurableSubscription() {
        TerminusTestClient second = lab.connect(1, "another");
        Source wanted = TerminusTestClient.durable("t", "shared", "global");
        ResolvedSource one = peer.source("S|global", wanted).ok();
        ResolvedSource two = second.source("S|global", wanted).ok();
        ResolvedSource three = peer.source("S|global2", wanted).ok();
        assertThat(List.of(two.queue(), three.queue())).containsOnly(one.queue());
        assertThat(one.response().getCapabilities()).isEqualTo(TerminusTestClient.symbols("topic", "shared", "global"));
        Receiver first = peer.consume(one);
        Receiver other = second.consume(two);
        publish("t", 10);
        assertThat(first.received + other.received).isEqualTo(10);
        assertThat(first.received).isPositive();
        assertThat(other.received).isPositive();
        peer.cancel(first);
        // Closing one of several links keeps the subscription.
        peer.end(one, LinkEndCause.CLOSED).ok();
        assertThat(peer.queueExists(one.queue())).isTrue();
        second.cancel(other);
        second.end(two, LinkEndCause.CLOSED).ok();
        assertThat(peer.queueExists(one.queue())).isFalse();
    }

    @Test
    void shouldShareAmongTheLinksOfAContainerOnlyUnlessItIsGlobal() {
        ResolvedSource mine = peer.source("S", TerminusTestClient.durable("t", "shared")).ok();
        ResolvedSource mineToo = peer.source("S|2", TerminusTestClient.durable("t", "shared")).ok();
        ResolvedSource another = lab.connect(1, "another").source("S", TerminusTestClient.durable("t", "shared")).ok();
        ResolvedSource global = peer.source("S|global", TerminusTestClient.durable("t", "shared", "global")).ok();
        assertThat(mineToo.queue()).isEqualTo(mine.queue());
        assertThat(another.queue()).isNotEqualTo(mine.queue());
        assertThat(global.queue()).isNotIn(mine.queue(), another.queue());
    }

    /** C065: a different selector replaces the subscription, which is still shared. */
    @Test
    void shouldReplaceInactiveSharedSubscription() {
        visit(peer, "S", withSelector(TerminusTestClient.durable("t", "shared"), "a = 'b'"));
        publish("t", 10);
        Source changed = withSelector(TerminusTestClient.durable("t", "shared"), "a = 'c'");
        ResolvedSource one = peer.source("S", changed).ok();
        Receiver first = peer.consume(one);
        assertThat(first.received).isZero();
        Receiver second = peer.consume(peer.source("S|2", changed).ok());
        publish("t", 10);
        assertThat(first.received + second.received).isEqualTo(10);
        assertThat(spec(one).arguments()).containsEntry("x-filter", "a = 'c'");
        assertThat(peer.source("S|3", withSelector(TerminusTestClient.durable("t", "shared"), "a = 'd'")).refusal())
                .isEqualTo(AmqpError.RESOURCE_LOCKED);
        assertThat(first.cancelled).isFalse();
    }

    /** Jakarta Messaging §8.3.4: shared and unshared durable subscriptions of a client have different names. */
    @Test
    void shouldRefuseMixingSharedAndUnshared() {
        visit(peer, "U", TerminusTestClient.durable("t"));
        assertThat(peer.source("U", TerminusTestClient.durable("t", "shared")).refusal())
                .isEqualTo(AmqpError.NOT_ALLOWED);
        visit(peer, "S", TerminusTestClient.durable("t", "shared"));
        assertThat(peer.source("S", TerminusTestClient.durable("t")).refusal()).isEqualTo(AmqpError.NOT_ALLOWED);
    }

    @Test
    void shouldEndAVolatileSharedSubscriptionWithItsLastLink() {
        Source wanted = TerminusTestClient.nonDurable("t", "shared");
        ResolvedSource one = peer.source("S|volatile1", wanted).ok();
        ResolvedSource two = peer.source("S|volatile2", wanted).ok();
        ResolvedSource durable = peer.source("S", TerminusTestClient.durable("t", "shared")).ok();
        assertThat(two.queue()).isEqualTo(one.queue()).isNotEqualTo(durable.queue());
        Receiver first = peer.consume(one);
        Receiver second = peer.consume(two);
        publish("t", 4);
        assertThat(first.received + second.received).isEqualTo(4);
        peer.cancel(first);
        peer.end(one, LinkEndCause.CLOSED).ok();
        assertThat(peer.queueExists(one.queue())).isTrue();
        peer.cancel(second);
        peer.end(two, LinkEndCause.DETACHED).ok();
        assertThat(peer.queueExists(one.queue())).isFalse();
    }

    @Test
    void shouldEndAVolatileSharedSubscriptionThatWasNeverConsumedFrom() {
        ResolvedSource node =
                peer.source("S|global-volatile1", TerminusTestClient.nonDurable("t", "shared", "global")).ok();
        assertThat(node.response().getExpiryPolicy()).isEqualTo(TerminusExpiryPolicy.LINK_DETACH);
        peer.end(node, LinkEndCause.DETACHED).ok();
        assertThat(peer.queueExists(node.queue())).isFalse();
    }
}
