package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import java.util.Map;

/**
 * Resolves the fully qualified queue names of Artemis. {@code orders::orders} is the queue {@code orders};
 * {@code news::archive} is the queue {@code archive}, which subscribes to the topic or exchange {@code news}.
 */
@LoopOwned
final class QualifiedQueueResolver {

    private static final String SEPARATOR = "::";

    record QualifiedName(String address, String queue, boolean multicast) {}

    private final BrokerSession client;
    private final DestinationResolver destinations;

    QualifiedQueueResolver(BrokerSession client, DestinationResolver destinations) {
        this.client = client;
        this.destinations = destinations;
    }

    /** Returns null if the address is not qualified, or is the literal name of a queue or exchange. */
    QualifiedName parse(LinkAddress address) {
        String text = switch (address) {
            case LinkAddress.Name name -> name.name();
            case LinkAddress.Queue queue when queue.create() -> queue.name();
            case LinkAddress.Topic topic when !topic.exchangeOnly() -> topic.name();
            default -> "";
        };
        int at = text.indexOf(SEPARATOR);
        if (at <= 0 || text.endsWith(SEPARATOR) || destinations.queueExists(text) || destinations.exchangeExists(text)) {
            return null;
        }
        String prefix = text.substring(0, at);
        String queue = text.substring(at + SEPARATOR.length());
        return new QualifiedName(prefix, queue, address instanceof LinkAddress.Topic || !prefix.equals(queue));
    }

    /** Checks that a multicast name's queue belongs to its address, or auto-creates it as a durable subscription. */
    void ensureBound(QualifiedName name, TerminusCallback<Void> callback) {
        if (!name.multicast()) {
            callback.onSuccess(null);
            return;
        }
        client.describeExchange(name.address(), new BrokerCallbackAdapter<>(
                exchange -> ensureBound(
                        name, exchange.name(), null, TopicSubscriptionResolver.keyForAll(exchange), callback),
                missing -> ensureBound(name, LinkAddress.TOPIC_EXCHANGE, name.address(), name.address(), callback)));
    }

    /** @param requiredKey the key that an existing binding must have, or null for any */
    private void ensureBound(
            QualifiedName name, String exchange, String requiredKey, String newKey, TerminusCallback<Void> callback) {
        client.isBound(exchange, name.queue(), requiredKey, BrokerCallbackAdapter.chain(callback, status -> {
            if (status == BrokerSession.BindingStatus.YES) {
                callback.onSuccess(null);
                return;
            }
            client.describeQueue(name.queue(), new BrokerCallbackAdapter<>(
                    found -> bind(name, exchange, newKey, callback),
                    // The client chose the name, so creation is a separate step that needs the configure permission.
                    missing -> destinations.create(
                            name.queue(), Map.of(QueueSpec.SUBSCRIPTION_TOPIC, name.address()), true, missing,
                            TerminusCallback.chain(callback, created -> bind(name, exchange, newKey, callback)))));
        }));
    }

    private void bind(QualifiedName name, String exchange, String key, TerminusCallback<Void> callback) {
        client.describeQueue(name.queue(), BrokerCallbackAdapter.chain(callback, queue -> {
            if (name.address().equals(SubscriptionInfo.of(queue.arguments()).topic())) {
                client.declareBoundQueue(
                        queue, exchange, key, BrokerCallbackAdapter.chain(callback, bound -> callback.onSuccess(null)));
            } else {
                callback.onFailure(Amqp10Error.notFound("queue", name.address() + SEPARATOR + name.queue()));
            }
        }));
    }
}
