package io.sluicemq.interop.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.link.LinkState;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Federation by excess capacity (ARTEMIS-4314) and with a fixed window. */
class FederationTest extends LinkedBrokers {

    @Test
    @Tag("example-two-way-federation")
    void shouldPullLittleForAStalledConsumerAndReturnItWhenTheConsumerLeaves() throws Exception {
        Node a = start("a", "").declare("q");
        Node b = start("b", entry("federations", a.port(), "queues: [q], duplex: true")).declare("q");
        a.publish("q", 0, 500);

        Subscriber stalled = b.consume("q", 5, false);
        eventually(() -> assertThat(stalled.received()).hasSize(5));
        a.awaitLink("q", LinkState.NO_CAPACITY);
        assertThat(b.status().received()).isBetween(5L, 15L);

        stalled.channel().close();
        Subscriber local = a.consume("q", 100, true);
        eventually(() -> assertThat(local.received().stream().sorted().toList()).isEqualTo(range(500)));
    }

    @Test
    @Tag("example-two-way-federation")
    void shouldNotSendMessagesBackWhileBothSidesConsume() throws Exception {
        Node a = start("a", "").declare("q");
        Node b = start("b", entry("federations", a.port(), "queues: [q]")).declare("q");
        a.reload(entry("federations", b.port(), "queues: [q]"));
        Subscriber onA = a.consume("q", 1, true);
        Subscriber onB = b.consume("q", 1, true);
        a.awaitLink("q", LinkState.FLOWING);
        eventually(() -> assertThat(a.broker.links().getLast().destinations())
                .anyMatch(link -> link.outgoing() && link.state() == LinkState.FLOWING && link.credit() > 0));

        a.publish("q", 0, 500);

        eventually(() -> assertThat(Stream.concat(onA.received().stream(), onB.received().stream()).sorted().toList())
                .isEqualTo(range(500)));
        assertThat(onB.received()).isNotEmpty();
        assertThat(a.status().received()).isZero();
    }

    @Test
    @Tag("full")
    void shouldNotGiveTheCreditOfAFastConsumerToASlowOne() throws Exception {
        Node a = start("a", "").declare("q");
        Node b = start("b", entry("federations", a.port(), "queues: [q]")).declare("q");
        a.publish("q", 0, 300);
        Subscriber fast = b.consume("q", 300, true);
        fast.awaitInOrder(300);
        fast.channel().close();
        a.awaitLink("q", LinkState.NO_DEMAND);
        a.publish("q", 0, 100);

        b.consume("q", 1, false).awaitInOrder(1);

        a.awaitLink("q", LinkState.NO_CAPACITY);
        assertThat(b.channel.messageCount("q")).isLessThan(5);
    }

    @Test
    @Tag("full")
    void shouldPullTheWholeBacklogWithAFixedWindow() throws Exception {
        Node a = start("a", "").declare("q");
        Node b = start("b", entry("federations", a.port(), "queues: [q], consumer-window-size: 16KiB")).declare("q");
        a.publish("q", 0, 200);

        b.consume("q", 1, false);

        b.awaitReady("q", 199);
    }

    @Test
    @Tag("full")
    void shouldPassDemandAlongAChainWithinMaxHops() throws Exception {
        Node a = start("a", "").declare("q");
        Node b = start("b", entry("federations", a.port(), "queues: [q]")).declare("q");
        Node c = start("c", entry("federations", b.port(), "queues: [q], max-hops: 2")).declare("q");
        b.publish("q", 0, 10);
        a.publish("q", 10, 100);

        Subscriber subscriber = c.consume("q", 10, true);
        subscriber.awaitInOrder(10);
        b.awaitLink("q", LinkState.NO_DEMAND);
        a.awaitReady("q", 90);

        b.reload(entry("federations", a.port(), "queues: [q], max-hops: 2"));
        subscriber.awaitInOrder(100);
    }

    @Test
    @Tag("full")
    void shouldLetTheApplicationDeclareAnUpstreamQueueWithItsOwnSettings() throws Exception {
        Node a = start("a", "");
        Node b = start("b", entry("federations", a.port(), "queues: [q]"));
        b.channel.queueDeclare("q", false, false, false, Map.of("x-max-length", 100));
        Subscriber subscriber = b.consume("q", 10, true);
        b.awaitLink("q", LinkState.REFUSED, "no queue 'q'");

        a.channel.queueDeclare("q", false, false, false, Map.of("x-max-length", 100));
        a.publish("q", 0, 10);

        subscriber.awaitInOrder(10);
    }
}
