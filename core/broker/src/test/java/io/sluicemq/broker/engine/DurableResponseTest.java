package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The response to every command that changes durable state waits for the journal. */
class DurableResponseTest {

    enum Command {
        PUBLISH,
        SETTLE,
        COMMIT,
        DECLARE,
        BIND,
        UNBIND,
        DELETE,
        PURGE
    }

    private static RecordingCallback<?> asks(TestClient client, Delivery delivery, Command command, boolean durable) {
        BindingSpec bound = new BindingSpec("amq.direct", "q", false, "bound", Map.of());
        return switch (command) {
            case PUBLISH -> client.publishesConfirmed(
                    durable ? persistent("q", "m") : TestBroker.message("", "q", "m"));
            case SETTLE -> client.settles(delivery, Outcome.ACCEPTED);
            case COMMIT -> client.<Void>asks(reply -> {
                BrokerSession.Transaction transaction = client.client.beginTransaction();
                transaction.publish(persistent("q", "m"));
                transaction.commit(reply);
            });
            case DECLARE -> client.<QueueStatus>asks(reply -> declare(client, "new", durable, reply));
            case BIND -> client.<Void>asks(reply -> client.client.topology().bind(
                    new BindingSpec("amq.direct", "q", false, "other", Map.of()), reply));
            case UNBIND -> client.<Void>asks(reply -> client.client.topology().unbind(bound, reply));
            case DELETE -> client.<Long>asks(reply -> client.client.topology().deleteQueue("q", false, false, reply));
            case PURGE -> client.<Long>asks(reply -> client.client.topology().purgeQueue("q", reply));
        };
    }

    private static void declare(TestClient client, String name, boolean durable,
            Callback<QueueStatus> reply) {
        client.client.topology().declareQueue(new QueueSpec(name, durable, false, false, Map.of()), reply);
    }

    private static Delivery prepare(TestClient client, boolean durable) {
        client.<QueueStatus>asks(reply -> declare(client, "q", durable, reply)).result();
        client.<Void>asks(reply -> client.client.topology().bind(
                new BindingSpec("amq.direct", "q", false, "bound", Map.of()), reply)).result();
        for (int i = 0; i < 2; i++) {
            client.publishes(durable ? persistent("q", "m") : TestBroker.message("", "q", "m"));
        }
        return client.gets("q");
    }

    @ParameterizedTest
    @EnumSource(Command.class)
    void shouldRespondOnceTheCommandIsDurable(Command command) {
        JournaledTestBroker broker = JournaledTestBroker.fresh(3);
        TestClient client = broker.connect(1);
        Delivery delivery = prepare(client, true);
        broker.pauseDisk();
        RecordingCallback<?> answer = asks(client, delivery, command, true);
        assertThat(answer.done).isFalse();
        broker.resumeDisk();
        assertThat(answer.done).isTrue();
        assertThat(answer.error).isNull();
    }

    @ParameterizedTest
    @EnumSource(Command.class)
    void shouldNotWaitForTheDiskIfTheQueueIsTransient(Command command) {
        JournaledTestBroker broker = JournaledTestBroker.fresh(3);
        TestClient client = broker.connect(1);
        Delivery delivery = prepare(client, false);
        broker.pauseDisk();
        RecordingCallback<?> answer = asks(client, delivery, command, false);
        assertThat(answer.done).isTrue();
        assertThat(answer.error).isNull();
    }

    @Test
    void shouldDelayExchangeCommandsAndRedeclarations() {
        JournaledTestBroker broker = JournaledTestBroker.fresh(2);
        TestClient client = broker.connect(1);
        broker.pauseDisk();
        List<RecordingCallback<?>> answers = new ArrayList<>();
        for (int i = 0; i < 2; i++) {
            answers.add(client.<QueueStatus>asks(reply -> declare(client, "q", true, reply)));
        }
        answers.add(client.<Void>asks(reply -> client.client.topology().declareExchange(
                new ExchangeSpec("e", "direct", true, false, false, Map.of()), reply)));
        answers.add(client.<Void>asks(reply -> client.client.topology().deleteExchange("e", false, reply)));
        assertThat(answers).noneMatch(answer -> answer.done);
        broker.resumeDisk();
        assertThat(answers).allMatch(answer -> answer.done && answer.error == null);
    }
}
