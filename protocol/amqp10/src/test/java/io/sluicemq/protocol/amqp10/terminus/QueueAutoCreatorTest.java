package io.sluicemq.protocol.amqp10.terminus;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.DeadLetterSettings;
import io.sluicemq.broker.capacity.AddressSettings;
import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.BrokerFixture;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The settings of auto-created and subscription queues. */
class QueueAutoCreatorTest {

    private final BrokerFixture lab = new BrokerFixture(new AddressSettings(List.of(
            rule("#", 3, "DLQ", null),
            rule("orders.#", null, "orders.failed", "orders.expired"),
            rule("orders.plain", DeadLetterSettings.UNLIMITED, AddressSettings.NO_ADDRESS, AddressSettings.NO_ADDRESS),
            rule("twice", null, "same", "same"),
            rule("stocks.*", 1, null, "stale"))));
    private final TerminusTestClient peer = lab.connect(0, "c");

    private static AddressSettings.Rule rule(String match, Integer attempts, String deadLetterAddress, String expired) {
        return new AddressSettings.Rule(match, null, null, null, null, null, null, null, attempts, deadLetterAddress,
                expired);
    }

    @Test
    void shouldApplyAddressSettings() {
        peer.target("orders.eu").ok();

        assertThat(peer.arguments("orders.eu")).isEqualTo(Map.of(
                "x-max-priority", 9, "x-made-by-use", true, "x-delivery-limit", 2, "x-dead-letter-exchange", "",
                "x-dead-letter-routing-key", "orders.failed", "x-expiry-address", "orders.expired"));
    }

    @Test
    void shouldCreateDeadLetterQueuesWithoutDeadLetterSettings() {
        peer.source("orders.eu").ok();
        peer.source("twice").ok();

        assertThat(List.of("orders.failed", "orders.expired", "same"))
                .allSatisfy(name -> assertThat(peer.arguments(name))
                        .isEqualTo(Map.of("x-max-priority", 9, "x-made-by-use", true)));
        assertThat(peer.queueExists("DLQ")).isFalse();
    }

    @Test
    void shouldKeepExistingDeadLetterQueues() {
        peer.declareQueue("orders.failed");
        peer.target("orders.eu").ok();

        assertThat(peer.arguments("orders.failed")).isEmpty();
    }

    @Test
    void shouldNotLimitDeliveriesOnAutoCreatedDeadLetterQueue() {
        peer.target("DLQ").ok();
        peer.target("orders.expired").ok();

        assertThat(peer.arguments("DLQ")).containsOnlyKeys("x-max-priority", "x-made-by-use");
        assertThat(peer.arguments("orders.expired")).containsOnlyKeys("x-max-priority", "x-made-by-use");
    }

    @Test
    void shouldLetSpecificPatternClearSettings() {
        peer.target("orders.plain").ok();

        assertThat(peer.arguments("orders.plain")).containsOnlyKeys("x-max-priority", "x-made-by-use");
    }

    @Test
    void shouldApplyTopicSettingsToSubscription() {
        String durable = peer.source("name", TerminusTestClient.durable("stocks.ibm")).ok().queue();
        String nonDurable = peer.source("link", TerminusTestClient.nonDurable("stocks.ibm")).ok().queue();

        for (String queue : List.of(durable, nonDurable)) {
            assertThat(peer.arguments(queue)).containsAllEntriesOf(Map.of(
                    "x-topic", "stocks.ibm", "x-delivery-limit", 0, "x-dead-letter-routing-key", "DLQ",
                    "x-expiry-address", "stale"));
        }
        assertThat(peer.queueExists("DLQ")).isTrue();
        assertThat(peer.queueExists("stale")).isTrue();
    }

    @Test
    void shouldKeepSettingsAfterReconfiguration() {
        String durable = peer.source("name", TerminusTestClient.durable("stocks.ibm")).ok().queue();
        String nonDurable = peer.source("link", TerminusTestClient.nonDurable("stocks.ibm")).ok().queue();
        peer.target("orders.eu").ok();
        Map<String, Object> before = peer.arguments(durable);
        lab.broker.addressSettings(new AddressSettings(List.of(rule("#", 7, "other", null))));
        lab.settle();

        assertThat(peer.source("name", TerminusTestClient.durable("stocks.ibm")).ok().queue()).isEqualTo(durable);
        assertThat(peer.source("link", TerminusTestClient.nonDurable("stocks.ibm")).ok().queue()).isEqualTo(nonDurable);
        peer.target("orders.eu").ok();
        peer.target("new").ok();
        assertThat(peer.arguments(durable)).isEqualTo(before);
        assertThat(peer.arguments("orders.eu")).containsEntry("x-delivery-limit", 2);
        assertThat(peer.arguments("new")).containsEntry("x-delivery-limit", 6);
    }

    @Test
    void shouldMatchLaterPlainDeclaration() {
        peer.target("orders.eu").ok();

        peer.declareQueue("orders.eu");
    }
}
