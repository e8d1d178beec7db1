package io.sluicemq.broker.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.journal.TopologyRecord.QueueDeclared;
import io.sluicemq.broker.recovery.RecoveredQueue;
import io.sluicemq.broker.settings.ReservedQueueNames;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RecoveredOwnershipTest {

    private static final Map<String, Object> OF_TOPIC = Map.of(QueueSpec.SUBSCRIPTION_TOPIC, "news");

    private static Ownership recover(String name, String user, Map<String, Object> arguments, Ownership recorded)
            throws Exception {
        byte[] bytes = new QueueDeclared("/", 1, name, true, false, false, user, arguments, recorded).encode();
        QueueDeclared read = (QueueDeclared) TopologyRecord.decode(ByteBuffer.wrap(bytes));
        QueueSpec spec =
                new QueueSpec(read.name(), true, false, false, read.arguments(), ReservedQueueNames.kindOf(name));
        return RecoveredOwnership.of(new RecoveredQueue("/", 1, spec, read.declaredBy(), read.ownership(), null));
    }

    @Test
    void shouldPreferTheRecordToTheNameAndTheArguments() throws Exception {
        for (Ownership each : List.of(
                Ownership.ORDINARY, Ownership.INTERNAL, Ownership.ADDRESS_QUEUE, Ownership.subscription("ann"))) {
            assertThat(recover("subscription:app:daily", "ann", OF_TOPIC, each)).isEqualTo(each);
        }
    }

    @Test
    void shouldGiveASubscriptionOfAnOlderJournalToItsCreator() throws Exception {
        assertThat(recover("subscription:app:daily", "ann", OF_TOPIC, null)).isEqualTo(Ownership.subscription("ann"));
        assertThat(recover("global-subscription:all", "ann", OF_TOPIC, null)).isEqualTo(Ownership.subscription("ann"));
    }

    @Test
    void shouldGiveTheOtherQueuesOfATopicToTheTopic() throws Exception {
        assertThat(recover("archive", "ann", OF_TOPIC, null)).isEqualTo(Ownership.ADDRESS_QUEUE);
        assertThat(recover("subscription:app:daily", null, OF_TOPIC, null)).isEqualTo(Ownership.ADDRESS_QUEUE);
        assertThat(recover("subscription:app:daily", BrokerQueueOwner.USER, OF_TOPIC, null))
                .isEqualTo(Ownership.ADDRESS_QUEUE);
    }

    @Test
    void shouldRecognizeOrdinaryAndInternalQueuesOfAnOlderJournal() throws Exception {
        assertThat(recover("subscription:app:daily", "ann", Map.of(), null)).isEqualTo(Ownership.ORDINARY);
        assertThat(recover("amq.deferred.queue.q", "ann", Map.of(), null)).isEqualTo(Ownership.INTERNAL);
        assertThat(recover("amq.link.a", "ann", Map.of("x-link", "a"), null)).isEqualTo(Ownership.INTERNAL);
    }
}
