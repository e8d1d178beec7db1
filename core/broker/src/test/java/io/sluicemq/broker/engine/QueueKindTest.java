package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.host.BrokerQueueOwner;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.session.ServerSession;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QueueKindTest {
    private final JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(1)
            .withAddressSettings(new AddressSettings(
                    List.of(AddressRule.of("#").with(AddressConfigKeys.MAX_SIZE_MESSAGES, 7L)))));
    private final TestClient client = broker.connect(0);

    private RecordingCallback<QueueStatus> declareAsBroker(String name, QueueKind kind) throws Exception {
        VirtualHost host = ((ServerSession) client.client).host();
        Map<String, Object> arguments =
                kind == QueueKind.RETAINED ? Map.of("x-last-value-key", "AMQAddress") : Map.of();
        QueueSpec spec = new QueueSpec(name, true, false, false, arguments, kind);
        QueueOptions options = QueueOptions.parse(spec, "/");
        return client.asks(reply -> host.topology().declareQueue(
                new BrokerQueueOwner(host, "test"), spec, options, new CrossLoopCallback<>(client.loop, reply)));
    }

    @ParameterizedTest
    @CsvSource({"amq.mqtt.session.a, SESSION", "amq.link.a, LINK", "amq.retained, RETAINED",
        "amq.deferred.queue.a, DEFERRAL"})
    void shouldRefuseANameThatWouldRecoverWithAnotherRole(String name, QueueKind kind) throws Exception {
        assertThat(declareAsBroker(name, QueueKind.CLIENT).error()).isInstanceOf(BrokerError.NotAllowed.class);
        assertThat(declareAsBroker("q", kind).error()).isInstanceOf(BrokerError.NotAllowed.class);
        assertThat(client.<QueueStatus>asks(reply -> client.declareDurable(name, Map.of(), reply)).error())
                .isInstanceOf(BrokerError.AccessRefused.class);
        assertThat(declareAsBroker(name, kind).result().name()).isEqualTo(name);
    }

    @ParameterizedTest
    @CsvSource({"q, CLIENT, true, true", "amq.link.a, LINK, true, false", "amq.retained, RETAINED, false, false",
        "amq.deferred.queue.a, DEFERRAL, false, false"})
    void shouldApplyTheRulesOfARecoveredRole(String name, QueueKind kind, boolean limited, boolean bindable)
            throws Exception {
        declareAsBroker(name, kind).result();
        JournaledTestBroker again = broker.crashAndReopen();
        TestClient binder = again.connect(0);

        assertThat(again.queue(name).kind()).isEqualTo(kind);
        assertThat(again.queue(name).account().limits().equals(again.setup.config().addressSettings().limitsOf("q")))
                .isEqualTo(limited);
        var bound = binder.<Void>asks(
                reply -> binder.client.topology().bind(new BindingSpec("amq.fanout", name, false, "", Map.of()),
                        reply));
        assertThat(bound.error == null).isEqualTo(bindable);
    }
}
