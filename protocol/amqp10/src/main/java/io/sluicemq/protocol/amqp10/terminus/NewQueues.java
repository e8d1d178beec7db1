package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Client;
import io.sluicemq.api.Client.QueueSpec;
import io.sluicemq.api.Undeliverable;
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
final class NewQueues {

    /** Every queue created here supports priorities 0 to 9 (§3.2.1). */
    static final Map<String, Object> WITH_PRIORITIES = Map.of("x-max-priority", 9);

    private static final String DEFAULT_EXCHANGE = "";

    private final Client client;

    NewQueues(Client client) {
        this.client = client;
    }

    /** Creates a durable, non-exclusive queue unless it already exists. */
    void make(String name, Answer<Void> answer) {
        arguments(name, WITH_PRIORITIES, Answer.passing(answer, arguments -> declare(name, arguments, answer)));
    }

    /**
     * Adds the address settings to the queue arguments and creates the queues that they refer to.
     *
     * @param address the queue name, or the topic name for a subscription queue
     */
    void arguments(String address, Map<String, Object> given, Answer<Map<String, Object>> answer) {
        Undeliverable configured = client.undeliverable(address);
        String letters = configured.deadLetterAddress();
        String expired = configured.expiryAddress();
        if (address.equals(letters) || address.equals(expired)) {
            answer.done(given); // a queue must not dead-letter to itself
            return;
        }
        Map<String, Object> arguments = new HashMap<>(given);
        Set<String> needed = new LinkedHashSet<>();
        if (configured.maxDeliveryAttempts() != Undeliverable.UNLIMITED) {
            // x-delivery-limit counts redeliveries, not attempts.
            arguments.put("x-delivery-limit", configured.maxDeliveryAttempts() - 1);
        }
        if (letters != null) {
            arguments.put("x-dead-letter-exchange", DEFAULT_EXCHANGE);
            arguments.put("x-dead-letter-routing-key", letters);
            needed.add(letters);
        }
        if (expired != null) {
            arguments.put("x-expiry-address", expired);
            needed.add(expired);
        }
        need(needed.iterator(), Answer.passing(answer, made -> answer.done(arguments)));
    }

    private void need(Iterator<String> names, Answer<Void> answer) {
        if (!names.hasNext()) {
            answer.done(null);
            return;
        }
        String name = names.next();
        Answer<Void> then = Answer.passing(answer, made -> need(names, answer));
        client.describeQueue(name, new On<>(
                there -> then.done(null),
                missing -> declare(name, WITH_PRIORITIES, then)));
    }

    private void declare(String name, Map<String, Object> given, Answer<Void> answer) {
        Map<String, Object> arguments = new HashMap<>(given);
        arguments.put(QueueSpec.MADE_BY_USE, true);
        client.declareQueue(new QueueSpec(name, true, false, false, arguments), new On<>(
                status -> answer.done(null),
                error -> {
                    // Another client created the queue first, with different settings.
                    if (error instanceof BrokerError.Inequivalent || error instanceof BrokerError.Locked) {
                        answer.done(null);
                    } else {
                        answer.refused(TerminusError.of(error));
                    }
                }));
    }
}
