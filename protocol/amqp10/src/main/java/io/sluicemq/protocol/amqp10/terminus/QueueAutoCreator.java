package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.TopologyOperations;
import io.sluicemq.api.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Map;

/** Auto-creates queues with priority support. */
@LoopOwned
final class QueueAutoCreator {

    /** Every queue created here supports priorities 0 to 9 (§3.2.1). */
    static final Map<String, Object> WITH_PRIORITIES = Map.of("x-max-priority", 9);

    private final TopologyOperations client;

    QueueAutoCreator(TopologyOperations client) {
        this.client = client;
    }

    /** Creates a durable, non-exclusive queue unless it already exists. */
    void create(String name, Map<String, Object> extraArguments, TerminusCallback<Void> callback) {
        Map<String, Object> arguments = new HashMap<>(WITH_PRIORITIES);
        arguments.putAll(extraArguments);
        arguments.put(QueueSpec.AUTO_CREATED, true);
        client.declareQueue(new QueueSpec(name, true, false, false, arguments), new BrokerCallbackAdapter<>(
                status -> callback.onSuccess(null),
                error -> {
                    // Another client created the queue first, with different settings.
                    if (error instanceof BrokerError.Inequivalent || error instanceof BrokerError.Locked) {
                        callback.onSuccess(null);
                    } else {
                        callback.onFailure(Amqp10Error.of(error));
                    }
                }));
    }
}
