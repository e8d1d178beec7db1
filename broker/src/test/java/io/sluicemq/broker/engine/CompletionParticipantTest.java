package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.broker.config.BrokerConfig;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.journal.CompletionParticipant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A completion participant that finishes later, on its own thread, delays the response to every command. */
class CompletionParticipantTest {

    private final List<Completion> held = new ArrayList<>();
    private final List<CompletionParticipant.Command> seen = new ArrayList<>();
    private boolean holding;

    private final CompletionParticipant witness = (command, completion) -> {
        assertThat(completion.loop().isCurrent()).isTrue();
        if (holding) {
            seen.add(command);
            completion.addPending();
            held.add(completion);
        }
    };

    private static RecordingCallback<?> asks(TestClient client, Delivery delivery,
            CompletionParticipant.Command command, boolean durable) {
        BrokerSession.BindingSpec bound = new BrokerSession.BindingSpec("amq.direct", "q", false, "bound", Map.of());
        return switch (command) {
            case PUBLISH -> client.publishesConfirmed(
                    durable ? persistent("q", "m") : TestBroker.message("", "q", "m"));
            case SETTLE -> client.settles(delivery, Outcome.ACCEPTED);
            case COMMIT -> client.<Void>asks(reply -> {
                BrokerSession.Transaction transaction = client.client.beginTransaction();
                transaction.publish(persistent("q", "m"));
                transaction.commit(reply);
            });
            case DECLARE -> client.<BrokerSession.QueueStatus>asks(reply -> declare(client, "new", durable, reply));
            case BIND -> client.<Void>asks(reply -> client.client.bind(
                    new BrokerSession.BindingSpec("amq.direct", "q", false, "other", Map.of()), reply));
            case UNBIND -> client.<Void>asks(reply -> client.client.unbind(bound, reply));
            case DELETE -> client.<Long>asks(reply -> client.client.deleteQueue("q", false, false, reply));
            case PURGE -> client.<Long>asks(reply -> client.client.purgeQueue("q", reply));
        };
    }

    private static void declare(TestClient client, String name, boolean durable,
            Callback<BrokerSession.QueueStatus> reply) {
        client.client.declareQueue(new BrokerSession.QueueSpec(name, durable, false, false, Map.of()), reply);
    }

    private static Delivery prepare(TestClient client, boolean durable) {
        client.<BrokerSession.QueueStatus>asks(reply -> declare(client, "q", durable, reply)).result();
        client.<Void>asks(reply -> client.client.bind(
                new BrokerSession.BindingSpec("amq.direct", "q", false, "bound", Map.of()), reply)).result();
        for (int i = 0; i < 2; i++) {
            client.publishes(durable ? persistent("q", "m") : TestBroker.message("", "q", "m"));
        }
        return client.gets("q");
    }

    private void letGoFromOutside() {
        Thread other = new Thread(() -> held.forEach(Completion::succeedFromAnyThread));
        other.start();
        try {
            other.join();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @ParameterizedTest
    @EnumSource(CompletionParticipant.Command.class)
    void shouldDelayTheResponseAfterTheCommandIsDurable(CompletionParticipant.Command command) {
        JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(3).withWitness(witness));
        TestClient client = broker.connect(1);
        Delivery delivery = prepare(client, true);
        holding = true;
        RecordingCallback<?> answer = asks(client, delivery, command, true);
        assertThat(seen).containsExactly(command);
        assertThat(answer.done).isFalse();
        letGoFromOutside();
        assertThat(answer.done).isFalse();
        broker.settle();
        assertThat(answer.done).isTrue();
        assertThat(answer.error).isNull();
    }

    @ParameterizedTest
    @EnumSource(CompletionParticipant.Command.class)
    void shouldWaitForTheJournalWhenTheParticipantIsFaster(CompletionParticipant.Command command) {
        JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(3).withWitness(witness));
        TestClient client = broker.connect(1);
        Delivery delivery = prepare(client, true);
        holding = true;
        broker.pauseDisk();
        RecordingCallback<?> answer = asks(client, delivery, command, true);
        letGoFromOutside();
        broker.settle();
        assertThat(answer.done).isFalse();
        broker.resumeDisk();
        assertThat(answer.done).isTrue();
    }

    @ParameterizedTest
    @EnumSource(CompletionParticipant.Command.class)
    void shouldDelayTheResponseOfAnInMemoryBroker(CompletionParticipant.Command command) {
        TestBroker broker = new TestBroker(
                new io.sluicemq.testkit.ManualLoopGroup(3),
                new BrokerConfig(List.of("/"), 1L << 40).withParticipant(witness), null, state -> {});
        TestClient client = broker.connect(1);
        Delivery delivery = prepare(client, false);
        holding = true;
        RecordingCallback<?> answer = asks(client, delivery, command, false);
        assertThat(seen).containsExactly(command);
        assertThat(answer.done).isFalse();
        letGoFromOutside();
        broker.settle();
        assertThat(answer.done).isTrue();
    }

    @Test
    void shouldDelayExchangeCommandsAndRedeclarations() {
        JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2).withWitness(witness));
        TestClient client = broker.connect(1);
        prepare(client, true);
        holding = true;
        List<RecordingCallback<?>> answers = new ArrayList<>();
        answers.add(client.<BrokerSession.QueueStatus>asks(reply -> declare(client, "q", true, reply)));
        answers.add(client.<Void>asks(reply -> client.client.declareExchange(
                new BrokerSession.ExchangeSpec("e", "direct", true, false, false, Map.of()), reply)));
        answers.add(client.<Void>asks(reply -> client.client.deleteExchange("e", false, reply)));
        assertThat(seen).containsExactly(
                CompletionParticipant.Command.DECLARE, CompletionParticipant.Command.DECLARE,
                CompletionParticipant.Command.DELETE);
        assertThat(answers).noneMatch(answer -> answer.done);
        letGoFromOutside();
        broker.settle();
        assertThat(answers).allMatch(answer -> answer.done && answer.error == null);
    }
}
