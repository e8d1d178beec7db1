package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.ClientProducer;
import io.sluicemq.api.producer.ProducerOperations;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.ProtocolConnection.Phase;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A producer whose blocked publishes are parked in the broker, while its other traffic continues. It outlives its channel
 * while it has parked publishes, which delay a graceful close of the connection.
 */
@LoopOwned
public abstract class ParkingProducer extends ClientProducer {

    private final ProtocolConnection connection;
    private final RecentPublishTargets targets = new RecentPublishTargets();
    private int countedMessages;

    protected ParkingProducer(ProtocolConnection connection, FlowSupport support) {
        super(connection.loop(), connection.inbound().report(), support);
        this.connection = connection;
    }

    /** Called when the last parked publish has been admitted or rejected. */
    protected void onParkedDrained() {}

    /**
     * Publishes in a transaction or, if that is null, with {@link ProducerOperations#publish}. The caller seals the
     * completion, to which a transaction adds no steps.
     */
    public final PublishResult publish(
            Message message, @Nullable Completion completion, @Nullable TransactionalPublisher transaction) {
        targets.count(message.exchange(), message.routingKey());
        connection.inbound().onPublished();
        control().beforePublish(message);
        PublishResult result = transaction == null
                ? connection.session().producers().publish(message, completion, this)
                : transaction.publish(message, this);
        control().afterPublish(message, result, transaction != null);
        return result;
    }

    /** Returns the error to report for a refused publish. */
    public final BrokerError explain(PublishRefusal refusal, Message message) {
        BrokerError.Kind kind = BrokerError.Kind.EXCHANGE;
        String host = connection.session().virtualHost();
        return switch (refusal) {
            case NO_EXCHANGE -> new BrokerError.NotFound(kind, message.exchange(), host);
            case INTERNAL_EXCHANGE ->
                new BrokerError.NotAllowed(kind, message.exchange(), host, "cannot publish to an internal exchange");
            case MATCHING_LIMIT ->
                new BrokerError.InvalidArgument(
                        kind, message.exchange(), host, "message", PublishRefusal.MATCHING_LIMIT_REASON);
            case NO_DIVERT_TARGET ->
                new BrokerError.NotAllowed(kind, message.exchange(), host, PublishRefusal.NO_DIVERT_TARGET_REASON);
            case NO_ACCESS -> accessError(message);
        };
    }

    private BrokerError accessError(Message message) {
        for (List<String> keys : List.of(List.of(message.routingKey()), message.extraKeys(), message.hiddenKeys())) {
            for (String key : keys) {
                BrokerError error = connection.session().producers().checkPublishAccess(message.exchange(), key);
                if (error != null) {
                    return error;
                }
            }
        }
        return new BrokerError.Unavailable("permissions changed while the message was being published");
    }

    /** Returns the recent destinations, for {@link ConnectionDetails.Channel#targets}. */
    public final List<ConnectionDetails.Target> targets() {
        return targets.list(description());
    }

    @Override
    protected final void afterParkedChanged() {
        int delta = parkedMessages() - countedMessages;
        countedMessages += delta;
        if (countedMessages == 0 && (connection.running() || connection.phase() == Phase.CLOSING_BY_PEER)) {
            onParkedDrained();
        }
        connection.onParkedChanged(delta);
    }

    /** Call when the producer's channel closes. Its parked publishes stay parked. */
    public final void release() {
        control().onClosed();
    }
}
