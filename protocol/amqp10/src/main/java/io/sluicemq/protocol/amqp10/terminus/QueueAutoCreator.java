package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.DeadLetterSettings;
import io.sluicemq.api.TopologyOperations;
import io.sluicemq.api.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * Auto-creates queues with priority support and the configured dead-letter and expiry settings. Missing dead-letter and
 * expiry queues are created too, without such settings of their own.
 */
@LoopOwned
final class QueueAutoCreator {

    /** Every queue created here supports priorities 0 to 9 (§3.2.1). */
    static final Map<String, Object> WITH_PRIORITIES = Map.of("x-max-priority", 9);

    private static final String DEFAULT_EXCHANGE = "";

    private final TopologyOperations client;

    QueueAutoCreator(TopologyOperations client) {
        this.client = client;
    }

    /** Creates a durable, non-exclusive queue unless it already exists. */
    void create(String name, TerminusCallback<Void> callback) {
        arguments(name, WITH_PRIORITIES,
                TerminusCallback.chain(callback, arguments -> declare(name, arguments, callback)));
    }

    /**
     * Adds the address settings to the queue arguments and creates the queues that they refer to.
     *
     * @param address the queue name, or the topic name for a subscription queue
     */
    void arguments(String address, Map<String, Object> given, TerminusCallback<Map<String, Object>> callback) {
        DeadLetterSettings configured = client.deadLetterSettings(address);
        String deadLetterAddress = configured.deadLetterAddress();
        String expiryAddress = configured.expiryAddress();
        if (address.equals(deadLetterAddress) || address.equals(expiryAddress)) {
            callback.onSuccess(given); // a queue must not dead-letter to itself
            return;
        }
        Map<String, Object> arguments = new HashMap<>(given);
        Set<String> needed = new LinkedHashSet<>();
        if (configured.maxDeliveryAttempts() != DeadLetterSettings.UNLIMITED) {
            // x-delivery-limit counts redeliveries, not attempts.
            arguments.put("x-delivery-limit", configured.maxDeliveryAttempts() - 1);
        }
        if (deadLetterAddress != null) {
            arguments.put("x-dead-letter-exchange", DEFAULT_EXCHANGE);
            arguments.put("x-dead-letter-routing-key", deadLetterAddress);
            needed.add(deadLetterAddress);
        }
        if (expiryAddress != null) {
            arguments.put("x-expiry-address", expiryAddress);
            needed.add(expiryAddress);
        }
        ensureQueues(needed.iterator(), TerminusCallback.chain(callback, created -> callback.onSuccess(arguments)));
    }

    private void ensureQueues(Iterator<String> names, TerminusCallback<Void> callback) {
        if (!names.hasNext()) {
            callback.onSuccess(null);
            return;
        }
        String name = names.next();
        TerminusCallback<Void> then = TerminusCallback.chain(callback, created -> ensureQueues(names, callback));
        client.describeQueue(name, new BrokerCallbackAdapter<>(
                existing -> then.onSuccess(null),
                missing -> declare(name, WITH_PRIORITIES, then)));
    }

    private void declare(String name, Map<String, Object> given, TerminusCallback<Void> callback) {
        Map<String, Object> arguments = new HashMap<>(given);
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
