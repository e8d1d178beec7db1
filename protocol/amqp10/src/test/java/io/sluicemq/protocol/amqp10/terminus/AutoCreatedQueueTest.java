package io.sluicemq.protocol.amqp10.terminus;

import static io.sluicemq.broker.settings.AddressConfigKeys.DEAD_LETTER_ADDRESS;
import static io.sluicemq.broker.settings.AddressConfigKeys.EXPIRY_ADDRESS;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_DELIVERY_ATTEMPTS;
import static io.sluicemq.broker.settings.AddressConfigKeys.NO_ADDRESS;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.topology.DeadLetterSettings;
import io.sluicemq.api.topology.RedeliveryBackoff;
import io.sluicemq.broker.session.ServerSession;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.options.QueueOptions;
import io.sluicemq.protocol.amqp10.terminus.TerminusTestClient.BrokerFixture;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The settings of auto-created and subscription queues. */
class AutoCreatedQueueTest {

    private final BrokerFixture lab = new BrokerFixture(new AddressSettings(List.of(
            rule("#", 3, "DLQ", null),
            rule("orders.#", null, "orders.failed", "orders.expired"),
            rule("orders.plain", DeadLetterSettings.UNLIMITED, NO_ADDRESS, NO_ADDRESS),
            rule("twice", null, "same", "same"),
            rule("stocks.*", 1, null, "stale"))));
    private final TerminusTestClient peer = lab.connect(0, "c");

    private static AddressRule rule(String match, Integer attempts, String deadLetterAddress, String expired) {
        return AddressRule.of(match)
                .with(MAX_DELIVERY_ATTEMPTS, attempts)
                .with(DEAD_LETTER_ADDRESS, deadLetterAddress)
                .with(EXPIRY_ADDRESS, expired);
    }

    /** The settings in effect for a queue. */
    private DeadLetterSettings settings(String queue) {
        QueueOptions options = ((ServerSession) peer.client).host().table().queue(queue).queue().options();
        return deadLetters(
                options.hasDeliveryLimit() ? (int) options.deliveryLimit() + 1 : DeadLetterSettings.UNLIMITED,
                options.deadLetterRoutingKey(), options.expiryAddress());
    }

    @Test
    void shouldApplyAddressSettings() {
        peer.target("orders.eu").ok();

        assertThat(peer.arguments("orders.eu")).isEqualTo(Map.of("x-max-priority", 9, "x-made-by-use", true));
        assertThat(settings("orders.eu")).isEqualTo(deadLetters(3, "orders.failed", "orders.expired"));
    }

    @Test
    void shouldCreateDeadLetterQueuesWithoutDeadLetterSettings() {
        peer.source("orders.eu").ok();
        peer.source("twice").ok();

        assertThat(List.of("orders.failed", "orders.expired", "same"))
                .allSatisfy(name -> assertThat(peer.arguments(name))
                        .isEqualTo(Map.of("x-max-priority", 9, "x-made-by-use", true)));
        assertThat(List.of("orders.failed", "orders.expired", "same")).map(this::settings)
                .containsOnly(deadLetters(DeadLetterSettings.UNLIMITED, null, null));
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
        assertThat(settings("DLQ")).isEqualTo(deadLetters(DeadLetterSettings.UNLIMITED, null, null));
        assertThat(peer.arguments("orders.expired")).containsOnlyKeys("x-max-priority", "x-made-by-use");
        assertThat(settings("orders.expired")).isEqualTo(deadLetters(DeadLetterSettings.UNLIMITED, null, null));
    }

    @Test
    void shouldLetSpecificPatternClearSettings() {
        peer.target("orders.plain").ok();

        assertThat(peer.arguments("orders.plain")).containsOnlyKeys("x-max-priority", "x-made-by-use");
        assertThat(settings("orders.plain")).isEqualTo(deadLetters(DeadLetterSettings.UNLIMITED, null, null));
    }

    @Test
    void shouldApplyTopicSettingsToSubscription() {
        String durable = peer.source("name", TerminusTestClient.durable("stocks.ibm")).ok().queue();
        String nonDurable = peer.source("link", TerminusTestClient.nonDurable("stocks.ibm")).ok().queue();

        for (String queue : List.of(durable, nonDurable)) {
            assertThat(peer.arguments(queue)).containsEntry("x-topic", "stocks.ibm");
            assertThat(settings(queue)).isEqualTo(deadLetters(1, "DLQ", "stale"));
        }
        assertThat(peer.queueExists("DLQ")).isTrue();
        assertThat(peer.queueExists("stale")).isTrue();
    }

    @Test
    void shouldKeepQueuesAndApplyNewSettingsAfterReconfiguration() {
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
        assertThat(List.of(durable, nonDurable, "orders.eu", "new")).map(this::settings)
                .containsOnly(deadLetters(7, "other", null));
    }

    @Test
    void shouldMatchLaterPlainDeclaration() {
        peer.target("orders.eu").ok();

        peer.declareQueue("orders.eu");
    }

    private static DeadLetterSettings deadLetters(int attempts, String deadLetterAddress, String expiryAddress) {
        return new DeadLetterSettings(attempts, deadLetterAddress, expiryAddress, RedeliveryBackoff.UNSET);
    }
}
