package io.sluicemq.broker.feature.mqttsession;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.ServiceNames;
import io.sluicemq.api.topology.SubscriptionQueueName;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.Map;
import java.util.UUID;

/** Names the queues of resumable sessions and of retained messages. No client can declare these names. */
final class SessionQueues {
    /** A last-value queue whose key is the topic. */
    static final QueueSpec RETAINED = new QueueSpec(
            ServiceNames.RETAINED_QUEUE, true, false, false, Map.of("x-last-value-key", "AMQAddress"),
            QueueKind.RETAINED);

    private static final String PREFIX = QueueKind.SESSION.reservedName();

    private SessionQueues() {}

    static String ofClient(String clientId) {
        return name(SubscriptionQueueName.MQTT_SESSION + clientId);
    }

    /** The group becomes one word, so that no two pairs have the same name. */
    static String ofGroup(String group, String key) {
        return name(PREFIX + "shared." + group.replace("%", "%25").replace(".", "%2E") + "." + key);
    }

    private static String name(String name) {
        return PublishDestination.fits(name) ? name : PREFIX + "long." + UUID.nameUUIDFromBytes(name.getBytes(UTF_8));
    }
}
