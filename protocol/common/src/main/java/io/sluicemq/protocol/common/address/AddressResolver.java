package io.sluicemq.protocol.common.address;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.ConsumerOperations;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.QualifiedQueueName;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.address.PublishDestination.UnroutableOutcome;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Resolves destinations against the current topology, without caching, and auto-creates queues where allowed. */
@LoopOwned
public final class AddressResolver {

    private final BrokerSession session;
    private final AddressOperations addresses;
    private final boolean autoCreateQueues;

    public AddressResolver(BrokerSession session, boolean autoCreateQueues) {
        this.session = session;
        this.addresses = session.addresses();
        this.autoCreateQueues = autoCreateQueues;
    }

    /**
     * Resolves a producer's destination and checks its permission. The callback runs immediately for a queue or topic
     * that exists.
     */
    public void resolve(JmsDestination destination, Callback<PublishDestination> callback) {
        if (failIfInvalid(destination, callback)) {
            return;
        }
        QualifiedQueueName qualified = qualifiedName(destination);
        if (qualified != null) {
            qualifiedQueue(qualified, callback);
        } else if (destination.topic()) {
            topic(brokerName(destination), destination.temporary(), callback);
        } else {
            queue(destination.name(), !destination.temporary(), callback);
        }
    }

    boolean failIfInvalid(JmsDestination destination, Callback<?> callback) {
        String name = brokerName(destination);
        if (!name.isEmpty() && PublishDestination.fits(name)) {
            return false;
        }
        callback.onFailure(new BrokerError.InvalidArgument(
                destination.topic() ? BrokerError.Kind.EXCHANGE : BrokerError.Kind.QUEUE,
                name.substring(0, Math.min(name.length(), PublishDestination.MAX_KEY_BYTES)),
                session.virtualHost(),
                "name",
                "must have 1 to " + PublishDestination.MAX_KEY_BYTES + " bytes"));
        return true;
    }

    @Nullable
    QualifiedQueueName qualifiedName(JmsDestination destination) {
        return destination.temporary() ? null : addresses.qualifiedName(destination.name(), destination.topic());
    }

    /** Returns the name that other protocols use. It differs only for a temporary topic that its client named. */
    public String brokerName(JmsDestination destination) {
        String name = destination.name();
        return destination.topic() && destination.temporary()
                && !name.startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX)
                        ? addresses.temporaryTopicName(name)
                        : name;
    }

    /** Creates a temporary destination from an ID that the client chose, and returns its name in the broker. */
    public void createTemporary(JmsDestination destination, Callback<String> callback) {
        if (failIfInvalid(destination, callback)) {
            return;
        }
        if (!destination.topic()) {
            session.topology().declareTemporaryQueue(destination.name(), AddressOperations.WITH_PRIORITIES,
                    Callback.of(status -> callback.onSuccess(status.name()), callback::onFailure));
        } else {
            addresses.createTemporaryTopic(destination.name(), callback);
        }
    }

    public boolean exchangeExists(String exchange) {
        return session.producers().checkExchange(exchange) != PublishRefusal.NO_EXCHANGE;
    }

    // ---- producers

    public void qualifiedQueue(QualifiedQueueName name, Callback<PublishDestination> callback) {
        if (!failIfDenied("", name.queue(), callback)) {
            ensureBound(name, () -> queue(name.queue(), !name.multicast(), callback), callback::onFailure);
        }
    }

    /** @param create whether the queue may be auto-created */
    public void queue(String name, boolean create, Callback<PublishDestination> callback) {
        Runnable found = () -> callback.onSuccess(PublishDestination.queue(name));
        if (addresses.isRemote(name)) {
            found.run();
        } else if (name.startsWith(ConsumerOperations.ReplyAddress.PREFIX)) {
            Runnable missing = () -> callback.onFailure(notFound(BrokerError.Kind.QUEUE, name));
            session.consumers().findReplyAddress(name,
                    Callback.of(open -> (open ? found : missing).run(), callback::onFailure));
        } else if (!failIfDenied("", name, callback)) {
            session.topology().describeQueue(name, creatingIfMissing(name, create, found, callback::onFailure));
        }
    }

    /** @param exchangeOnly whether the topic must be an exchange, as a temporary topic is */
    public void topic(String name, boolean exchangeOnly, Callback<PublishDestination> callback) {
        AddressOperations.TopicRoute route = addresses.topic(name);
        if (exchangeOnly || route.routingKey() == null) {
            exchange(new PublishDestination(name, null, UnroutableOutcome.ACCEPTED), callback);
        } else {
            exchange(new PublishDestination(route.exchange(), route.routingKey(), UnroutableOutcome.ACCEPTED),
                    callback);
        }
    }

    /** Checks that the user can publish to the destination's exchange. */
    public void exchange(PublishDestination destination, Callback<PublishDestination> callback) {
        String name = destination.exchange();
        if (failIfDenied(name, destination.routingKey(), callback)) {
            return;
        }
        switch (session.producers().checkExchange(name)) {
            case NO_EXCHANGE -> callback.onFailure(notFound(BrokerError.Kind.EXCHANGE, name));
            case INTERNAL_EXCHANGE ->
                callback.onFailure(new BrokerError.NotAllowed(
                        BrokerError.Kind.EXCHANGE,
                        name,
                        session.virtualHost(),
                        "exchange '" + name + "' is internal and cannot be published to"));
            case null, default -> callback.onSuccess(destination);
        }
    }

    private boolean failIfDenied(String exchange, @Nullable String key, Callback<PublishDestination> callback) {
        BrokerError refusal = session.producers().checkPublishAccess(exchange, key);
        if (refusal != null) {
            callback.onFailure(refusal);
        }
        return refusal != null;
    }

    private BrokerError notFound(BrokerError.Kind kind, String name) {
        return new BrokerError.NotFound(kind, name, session.virtualHost());
    }

    // ---- consumers

    /** Checks that a multicast name's queue belongs to its address, auto-creating it where allowed. */
    public void ensureBound(QualifiedQueueName name, Runnable done, Consumer<BrokerError> failed) {
        if (name.multicast()) {
            addresses.findTopicQueue(name.address(), name.queue(), autoCreateQueues, Callback.then(done, failed));
        } else {
            done.run();
        }
    }

    /** Checks that a queue exists and is not exclusive to another connection, auto-creating it where allowed. */
    public void ensureQueue(String name, boolean create, Runnable done, Consumer<BrokerError> failed) {
        session.topology().findQueue(name, creatingIfMissing(name, create, done, failed));
    }

    private <T> Callback<T> creatingIfMissing(String name, boolean create, Runnable done,
            Consumer<BrokerError> failed) {
        return Callback.of(found -> done.run(), error -> {
            if (create && autoCreateQueues && error instanceof BrokerError.NotFound) {
                addresses.autoCreateQueue(name, Callback.then(done, failed));
            } else {
                failed.accept(error);
            }
        });
    }
}
