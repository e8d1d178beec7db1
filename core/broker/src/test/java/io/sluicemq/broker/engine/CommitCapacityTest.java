package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.session.ServerSession;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.config.BrokerConfig;
import io.sluicemq.testkit.ManualLoopGroup;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/** A commit needs only its net growth in the account of a queue, an exchange or a virtual host. */
@ParameterizedClass
@ValueSource(strings = {"q", "amq.fanout", "/"})
class CommitCapacityTest {

    private final TestClient worker;
    private final TestClient producer;
    private final CapacityAccount account;

    CommitCapacityTest(String limited) {
        BrokerConfig config = new BrokerConfig(List.of("/"), 1L << 40, () -> "n");
        AddressLimits limits = new AddressLimits(
                AddressLimits.NONE, 2, AddressFullPolicy.BLOCK, 80, AddressLimits.NONE, AddressLimits.NONE,
                UncooperativeProducerAction.PAUSE);
        AddressRule rule = AddressRule.of(limited)
                .with(MAX_SIZE_MESSAGES, 2L)
                .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK);
        config = limited.equals("/")
                ? config.withVirtualHostLimits(Map.of("/", limits))
                : config.withAddressSettings(new AddressSettings(List.of(rule)));
        TestBroker broker = new TestBroker(new ManualLoopGroup(2), config);
        producer = broker.connect(0);
        worker = broker.connect(1);
        producer.declares("q", Map.of());
        producer.binds("amq.fanout", "q");
        publish("a").result();
        publish("b").result();
        VirtualHost host = ((ServerSession) producer.client).host();
        CapacityAccount queue = host.table().queue("q").queue().account();
        account = switch (limited) {
            case "q" -> queue;
            case "/" -> queue.parent();
            default -> host.multicastAccount(limited, "");
        };
    }

    private RecordingCallback<Void> publish(String text) {
        return producer.publishesConfirmed(message("amq.fanout", "", text));
    }

    private RecordingCallback<Void> commit(List<Delivery> acknowledged, String... texts) {
        return commit(acknowledged, Outcome.ACCEPTED, texts);
    }

    private RecordingCallback<Void> commit(List<Delivery> settled, Outcome outcome, String... texts) {
        return worker.asks(reply -> {
            BrokerSession.Transaction transaction = worker.client.beginTransaction();
            transaction.settle(settled, outcome);
            for (String text : texts) {
                transaction.publish(message("amq.fanout", "", text));
            }
            transaction.commit(reply);
        });
    }

    private void assertDrains(String... texts) {
        for (String text : texts) {
            Delivery delivery = worker.gets("q");
            assertThat(TestBroker.text(delivery)).isEqualTo(text);
            worker.settles(delivery, Outcome.ACCEPTED);
        }
        assertThat(account.usedBytes()).isZero();
        assertThat(account.usedMessages()).isZero();
    }

    @Test
    void shouldReplaceMessagesInAFullAccountAheadOfBlockedProducers() {
        RecordingCallback<Void> blocked = publish("blocked");
        commit(List.of(worker.gets("q")), "c").result();
        commit(List.of(worker.gets("q")), "longer").result();
        assertThat(blocked.done).isFalse();
        assertThat(account.usedMessages()).isEqualTo(2);
        assertDrains("c", "longer", "blocked");
    }

    @Test
    void shouldReleaseTheSurplus() {
        RecordingCallback<Void> blocked = publish("blocked");
        commit(List.of(worker.gets("q"), worker.gets("q")), "c").result();
        assertThat(blocked.done).isTrue();
        assertDrains("c", "blocked");
    }

    @Test
    void shouldReserveAndReleaseBytesAndMessagesIndependently() {
        long usedBytes = account.usedBytes();
        commit(List.of(worker.gets("q")), "x".repeat(1001)).result();
        assertThat(account.usedBytes()).isEqualTo(usedBytes + 1000);
        commit(List.of(worker.gets("q"), worker.gets("q")), "x".repeat(2000)).result();
        assertThat(account.usedMessages()).isOne();

        commit(List.of(worker.gets("q")), "c", "d").result();

        assertThat(List.of(account.usedMessages(), account.usedBytes())).containsExactly(2L, usedBytes);
        assertDrains("c", "d");
    }

    @Test
    void shouldWaitOnlyForTheGrowth() {
        RecordingCallback<Void> commit = commit(List.of(worker.gets("q")), "c", "d");
        assertThat(commit.done).isFalse();
        producer.settles(producer.gets("q"), Outcome.ACCEPTED);
        commit.result();
        assertDrains("c", "d");
    }

    @Test
    void shouldRejectMoreMessagesThanTheLimitAndTransferNothing() {
        Delivery first = worker.gets("q");
        assertThat(commit(List.of(first), "c", "d", "e").error()).isInstanceOf(BrokerError.AddressFull.class);
        worker.settles(first, Outcome.ACCEPTED);
        assertDrains("b");
    }

    @Test
    void shouldReplaceARejectedMessage() {
        commit(List.of(worker.gets("q")), Outcome.REJECTED, "c").result();
        assertThat(account.usedMessages()).isEqualTo(2);
        assertDrains("b", "c");
    }
}
