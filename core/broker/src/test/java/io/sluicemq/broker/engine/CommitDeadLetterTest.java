package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.session.ServerSession;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.config.BrokerConfig;
import io.sluicemq.testkit.ManualLoopGroup;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A commit that dead-letters a message from a full address may replace that message. */
class CommitDeadLetterTest {

    private static AddressRule blockAtOne(String address) {
        return AddressRule.of(address).with(MAX_SIZE_MESSAGES, 1L).with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK);
    }

    @ParameterizedTest
    @ValueSource(strings = {"q", "amq.fanout"})
    void shouldCommitAndCountTheDeadLetterUntilItReachesItsTarget(String limited) {
        BrokerConfig config = new BrokerConfig(List.of("/"), 1L << 40, () -> "n")
                .withAddressSettings(new AddressSettings(List.of(blockAtOne(limited), blockAtOne("dead"))));
        TestBroker broker = new TestBroker(new ManualLoopGroup(2), config);
        TestClient producer = broker.connect(0);
        TestClient worker = broker.connect(1);
        producer.declares("dead", Map.of());
        producer.declares("q", Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", "dead"));
        producer.binds("amq.fanout", "q");
        producer.publishesConfirmed(message("amq.fanout", "", "a")).result();
        RecordingCallback<Void> blocked = producer.publishesConfirmed(message("amq.fanout", "", "blocked"));
        VirtualHost host = ((ServerSession) producer.client).host();
        CapacityAccount account =
                limited.equals("q") ? host.table().queue("q").queue().account() : host.multicastAccount(limited, "");

        replace(worker, "b").result();
        assertThat(account.usedMessages()).isOne();

        RecordingCallback<Void> commit = replace(worker, "longer");
        assertThat(account.usedMessages()).as("with a blocked dead letter").isEqualTo(2);
        assertDrains(producer, "dead", "a", "b");
        commit.result();
        assertThat(blocked.done).isFalse();

        assertDrains(worker, "q", "longer", "blocked");
        assertThat(account.usedBytes()).isZero();
        assertThat(account.usedMessages()).isZero();
    }

    private static RecordingCallback<Void> replace(TestClient worker, String text) {
        var rejected = worker.gets("q");
        return worker.asks(reply -> {
            BrokerSession.Transaction transaction = worker.client.beginTransaction();
            transaction.settle(List.of(rejected), Outcome.REJECTED);
            transaction.publish(message("amq.fanout", "", text));
            transaction.commit(reply);
        });
    }

    private static void assertDrains(TestClient client, String queue, String... texts) {
        for (String text : texts) {
            var delivery = client.gets(queue);
            assertThat(TestBroker.text(delivery)).isEqualTo(text);
            client.settles(delivery, Outcome.ACCEPTED);
        }
    }
}
