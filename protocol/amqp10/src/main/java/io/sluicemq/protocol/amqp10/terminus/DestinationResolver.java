package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.ConsumerOperations.ReplyAddress;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.PublishDestination.UnroutableOutcome;
import java.util.Map;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/** Resolves addresses against the current topology, without caching, and auto-creates queues where allowed. */
@LoopOwned
final class DestinationResolver {

    /** Queues with this prefix are never auto-created. */
    private static final String RESERVED_PREFIX = "amq.";

    private final BrokerSession client;
    private final boolean autoCreateQueues;
    private final QueueAutoCreator queueCreator;
    private final QualifiedQueueResolver qualifiedQueues;

    DestinationResolver(BrokerSession client, boolean autoCreateQueues, QueueAutoCreator queueCreator) {
        this.client = client;
        this.autoCreateQueues = autoCreateQueues;
        this.queueCreator = queueCreator;
        this.qualifiedQueues = new QualifiedQueueResolver(client, this);
    }

    QualifiedQueueResolver qualifiedQueues() {
        return qualifiedQueues;
    }

    void resolve(String address, DestinationKind kind, TerminusCallback<PublishDestination> callback) {
        LinkAddress parsed = LinkAddress.parse(address, kind);
        QualifiedQueueResolver.QualifiedName qualified = qualifiedQueues.parse(parsed);
        if (qualified != null) {
            if (!failIfDenied("", qualified.queue(), callback)) {
                qualifiedQueues.ensureBound(qualified, TerminusCallback.chain(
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
        return exchangeExists(name) && !queueExists(name);
    }

    boolean queueExists(String name) {
        boolean[] queue = new boolean[1];
        client.describeQueue(name, new BrokerCallbackAdapter<>(spec -> queue[0] = true, error -> {}));
        return queue[0];
    }

    boolean exchangeExists(String exchange) {
        return client.checkExchange(exchange) != BrokerSession.NO_EXCHANGE;
    }

    private void queue(String name, boolean create, TerminusCallback<PublishDestination> callback) {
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
                        name, Map.of(), create, missing,
                        TerminusCallback.chain(callback,
                                created -> callback.onSuccess(PublishDestination.queue(name))))));
    }

    /** Auto-creates a queue if requested and allowed; otherwise fails with {@code missing}. */
    void create(String name, Map<String, Object> extraArguments, boolean requested, BrokerError missing,
            TerminusCallback<Void> callback) {
        if (!requested || !autoCreateQueues || name.startsWith(RESERVED_PREFIX)) {
            callback.onFailure(Amqp10Error.of(missing));
            return;
        }
        queueCreator.create(name, extraArguments, callback);
    }

    private void topic(LinkAddress.Topic topic, TerminusCallback<PublishDestination> callback) {
        if (topic.exchangeOnly() || exchangeExists(topic.name())) {
            exchange(topic.name(), null, UnroutableOutcome.ACCEPTED, callback);
        } else if (!failIfDenied(LinkAddress.TOPIC_EXCHANGE, topic.name(), callback)) {
            callback.onSuccess(
                    new PublishDestination(LinkAddress.TOPIC_EXCHANGE, topic.name(), UnroutableOutcome.ACCEPTED));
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
