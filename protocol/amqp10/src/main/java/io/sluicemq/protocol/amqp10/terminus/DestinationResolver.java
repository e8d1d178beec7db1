package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.AddressOperations;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.ConsumerOperations.ReplyAddress;
import io.sluicemq.api.QualifiedQueueName;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.PublishDestination.UnroutableOutcome;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/** Resolves addresses against the current topology, without caching, and auto-creates queues where allowed. */
@LoopOwned
final class DestinationResolver {

    private final BrokerSession client;
    private final boolean autoCreateQueues;
    private final AddressOperations addresses;

    DestinationResolver(BrokerSession client, boolean autoCreateQueues) {
        this.client = client;
        this.autoCreateQueues = autoCreateQueues;
        this.addresses = client.addresses();
    }

    /** Returns null unless the address is a fully qualified queue name. */
    QualifiedQueueName qualifiedName(LinkAddress address) {
        return switch (address) {
            case LinkAddress.Name name -> addresses.qualifiedName(name.name(), false);
            case LinkAddress.Queue queue when queue.create() -> addresses.qualifiedName(queue.name(), false);
            case LinkAddress.Topic topic when !topic.exchangeOnly() -> addresses.qualifiedName(topic.name(), true);
            default -> null;
        };
    }

    /** Checks that a multicast name's queue belongs to its address, auto-creating it where allowed. */
    void ensureBound(QualifiedQueueName name, TerminusCallback<Void> callback) {
        if (name.multicast()) {
            addresses.findTopicQueue(
                    name.address(), name.queue(), autoCreateQueues,
                    BrokerCallbackAdapter.chain(callback, callback::onSuccess));
        } else {
            callback.onSuccess(null);
        }
    }

    void resolve(String address, DestinationKind kind, TerminusCallback<PublishDestination> callback) {
        LinkAddress parsed = LinkAddress.parse(address, kind);
        QualifiedQueueName qualified = qualifiedName(parsed);
        if (qualified != null) {
            if (!failIfDenied("", qualified.queue(), callback)) {
                ensureBound(qualified, TerminusCallback.chain(
                        callback, bound -> queue(qualified.queue(), !qualified.multicast(), callback)));
            }
            return;
        }
        switch (parsed) {
            case LinkAddress.Invalid invalid -> callback.onFailure(Amqp10Error.invalid(invalid.reason()));
            case LinkAddress.Name name when isExchangeOnly(name.name()) -> exchange(
                    name.name(), null, UnroutableOutcome.ACCEPTED, callback);
            case LinkAddress.Name name -> queue(name.name(), true, callback);
            case LinkAddress.Queue queue -> queue(queue.name(), queue.create(), callback);
            case LinkAddress.Topic topic -> topic(topic, callback);
            case LinkAddress.Exchange exchange -> exchange(
                    exchange.name(), exchange.key(),
                    exchange.rabbit() ? UnroutableOutcome.RELEASED : UnroutableOutcome.ACCEPTED,
                    callback);
        }
    }

    /** Returns whether the name belongs to an exchange and not also to a queue. */
    boolean isExchangeOnly(String name) {
        return exchangeExists(name) && !addresses.queueExists(name);
    }

    boolean exchangeExists(String exchange) {
        return client.checkExchange(exchange) != BrokerSession.NO_EXCHANGE;
    }

    private void queue(String name, boolean create, TerminusCallback<PublishDestination> callback) {
        if (addresses.isRemote(name)) {
            callback.onSuccess(PublishDestination.queue(name));
            return;
        }
        if (name.startsWith(ReplyAddress.PREFIX)) {
            client.findReplyAddress(name, BrokerCallbackAdapter.chain(callback, found -> {
                if (found) {
                    callback.onSuccess(PublishDestination.queue(name));
                } else {
                    callback.onFailure(Amqp10Error.notFound("reply address", name));
                }
            }));
            return;
        }
        if (failIfDenied("", name, callback)) {
            return;
        }
        client.describeQueue(name, new BrokerCallbackAdapter<>(
                spec -> callback.onSuccess(PublishDestination.queue(name)),
                missing -> create(
                        name, create, missing,
                        TerminusCallback.chain(callback,
                                created -> callback.onSuccess(PublishDestination.queue(name))))));
    }

    /** Auto-creates a queue if requested and allowed; otherwise fails with {@code missing}. */
    void create(String name, boolean requested, BrokerError missing, TerminusCallback<Void> callback) {
        if (!requested || !autoCreateQueues) {
            callback.onFailure(Amqp10Error.of(missing));
            return;
        }
        addresses.autoCreateQueue(name, BrokerCallbackAdapter.chain(callback, callback::onSuccess));
    }

    private void topic(LinkAddress.Topic topic, TerminusCallback<PublishDestination> callback) {
        AddressOperations.TopicRoute route = addresses.topic(topic.name());
        if (topic.exchangeOnly() || route.routingKey() == null) {
            exchange(topic.name(), null, UnroutableOutcome.ACCEPTED, callback);
        } else if (!failIfDenied(route.exchange(), route.routingKey(), callback)) {
            callback.onSuccess(
                    new PublishDestination(route.exchange(), route.routingKey(), UnroutableOutcome.ACCEPTED));
        }
    }

    private void exchange(String name, String key, UnroutableOutcome unroutable,
            TerminusCallback<PublishDestination> callback) {
        if (failIfDenied(name, key, callback)) {
            return;
        }
        switch (client.checkExchange(name)) {
            case BrokerSession.NO_EXCHANGE -> callback.onFailure(Amqp10Error.notFound("exchange", name));
            case BrokerSession.INTERNAL_EXCHANGE -> callback.onFailure(new Amqp10Error(
                    AmqpError.NOT_ALLOWED, "exchange '" + name + "' is internal and cannot be published to"));
            default -> callback.onSuccess(new PublishDestination(name, key, unroutable));
        }
    }

    private boolean failIfDenied(String exchange, String key, TerminusCallback<PublishDestination> callback) {
        BrokerError refusal = client.checkPublishAccess(exchange, key);
        if (refusal != null) {
            callback.onFailure(Amqp10Error.of(refusal));
        }
        return refusal != null;
    }
}
