package io.sluicemq.api.link;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.Map;

/** The queues and exchanges that RabbitMQ policies federate from one upstream. Immutable, and compared by value. */
public interface FederatedResources {

    boolean includesQueue(QueueSpec queue);

    boolean includesExchange(String name);

    /** Returns the arguments of the queues that collect the messages of exchanges on the upstream. */
    Map<String, Object> queueArguments();

    /** Returns the name that a federated exchange has on the upstream. */
    String upstreamExchange(String local);

    /** Returns whether pulled messages keep their user ID. */
    boolean trustsUserId();
}
