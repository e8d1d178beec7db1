package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.ProducerOperations;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.api.session.WaitReason;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A producer whose blocked publishes are parked in the broker, while its other traffic continues. It tells
 * the protocol when to stop and resume the client, and outlives its channel while it has parked publishes.
 * {@link ParkedPublishLimiter} handles clients that keep publishing.
 */
@LoopOwned
public abstract class ParkingProducer extends Producer {

    /** How the client reacts to {@link #onFlowChanged}. */
    public enum FlowSupport {
        /** Only a read pause stops the client. */
        NONE,
        /** The client stops on request. It is not stopped for a briefly full address, or against {@link ChannelStopPolicy}. */
        SIGNAL,
        /** Like {@link #SIGNAL}, but a blocked send fails after 60 s, so one publish is allowed periodically. */
        SIGNAL_WITH_TIMEOUT,
        /** The client stops when its window is used up, so credit is withheld from the first parked publish. */
        CREDIT
    }

    private static final long BLOCK_THRESHOLD_BYTES = 64 * 1024;
    private static final int BLOCK_THRESHOLD_MESSAGES = 256;

    /** Well below the send timeout of Qpid JMS, to allow for pauses in the client. */
    private static final long MAX_STOP_NANOS = TimeUnit.SECONDS.toNanos(25);

    final ChannelStopPolicy.Destinations destinations = new ChannelStopPolicy.Destinations();

    private final ProtocolConnection connection;
    private final FlowSupport support;
    private final RecentPublishTargets targets = new RecentPublishTargets();

    private long countedBytes;
    private int countedMessages;
    private boolean latestParked;
    private boolean blocked;
    private boolean throttled;
    private boolean pausedReading;
    private boolean stopped;
    private int unconfirmedFlowChanges;
    private boolean stopTimedOut;
    private boolean allowOnePublish;
    private Loop.@Nullable Timer stopTimer;

    protected ParkingProducer(ProtocolConnection connection, FlowSupport support) {
        super(connection.loop());
        this.connection = connection;
        this.support = support;
    }

    /** Must become false when {@link #close} is called. */
    protected abstract boolean isOpen();

    /** Stops or resumes the client. The values alternate, starting with false, while the producer is open. */
    protected void onFlowChanged(boolean active) {}

    /** Closes the producer's channel because it exceeded the limit on parked publishes. */
    protected abstract void close(BrokerError error);

    /** Returns whether a read pause would delay only this producer. If so, it throttles {@link FlowSupport#NONE}. */
    protected boolean isAloneOnConnection() {
        return false;
    }

    /**
     * Returns whether the client has no flow control, and its connection survives a rejected publish. The broker may
     * then reject its blocked publishes instead of pausing the connection.
     */
    protected boolean mayRejectExcess() {
        return false;
    }

    /** Returns whether more is parked than can be in flight when a client obeys flow control. */
    protected final boolean hasOverrunFlow() {
        return parkedBytes() > ParkedPublishLimiter.FLOW_AWARE_LIMIT_BYTES;
    }

    /** Called when the last parked publish has been admitted or rejected. */
    protected void onParkedDrained() {}

    /** Returns the latest value of {@link #onFlowChanged}; initially true. */
    public final boolean isFlowActive() {
        return !stopped;
    }

    /** Call when the client responds to an {@link #onFlowChanged}. */
    public final void onFlowConfirmed() {
        unconfirmedFlowChanges = Math.max(0, unconfirmedFlowChanges - 1);
        connection.parkedPublishes().stops.onFlowSettled();
    }

    final boolean isFlowConfirmed() {
        return unconfirmedFlowChanges == 0;
    }

    final boolean mayBePooled() {
        return support == FlowSupport.SIGNAL;
    }

    protected final boolean supportsFlow() {
        return support != FlowSupport.NONE;
    }

    @Override
    public final long maxResidentBytes() {
        return supportsFlow() ? super.maxResidentBytes() : connection.limits().maxParkedBytes() / 4;
    }

    // ---- publishing

    /**
     * Publishes in a transaction or, if that is null, with {@link ProducerOperations#publish}. The caller seals the
     * completion, to which a transaction adds no steps.
     */
    public final PublishResult publish(
            Message message, @Nullable Completion completion, @Nullable TransactionalPublisher transaction) {
        targets.count(message.exchange(), message.routingKey());
        connection.inbound().onPublished();
        if (mayBePooled()) {
            connection.parkedPublishes().stops.onPublish(this, message);
        }
        if (transaction != null) {
            PublishResult result = transaction.publish(message);
            if (!connection.requestsTimeOut()) {
                connection.parkedPublishes().onUncommitted(message);
            }
            return result;
        }
        latestParked = false;
        PublishResult result = connection.session().producers().publish(message, completion, this);
        if (!latestParked && parkedMessages() > 0 && result.queueCount() > 0) {
            connection.parkedPublishes().onOvertaken();
            connection.parkedPublishes().stops.onOvertaken(this);
        }
        connection.parkedPublishes().stops.afterPublish(this, latestParked);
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

    // ---- flow control

    @Override
    protected final void onParkedChanged() {
        long bytes = chargedBytes() - countedBytes;
        int messages = parkedMessages() - countedMessages;
        countedBytes += bytes;
        countedMessages += messages;
        if (messages > 0) {
            latestParked = true;
            allowOnePublish = false;
        }
        connection.parkedPublishes().onParkedChanged(this, bytes, messages);
    }

    @Override
    public final boolean exceedsParkingLimit() {
        return connection.parkedPublishes().isExceeded() && mayRejectExcess();
    }

    @Override
    public final @Nullable BrokerError refuseParking() {
        return connection.parkedPublishes().refuse(this);
    }

    /** @param nearLimit whether the connection as a whole is close to its limit on parked bytes */
    final void updateFlow(boolean nearLimit) {
        boolean over = nearLimit
                || support == FlowSupport.CREDIT
                || parkedBytes() >= BLOCK_THRESHOLD_BYTES
                || parkedMessages() >= BLOCK_THRESHOLD_MESSAGES;
        blocked = parkedMessages() > 0 && (blocked || over)
                && (!mayBePooled() || connection.parkedPublishes().mayStop(this));
        allowOnePublish &= blocked;
        signal();
    }

    @Override
    protected final void onThrottleChanged(boolean throttle) {
        throttled = throttle;
        connection.report().onWaitChanged(WaitReason.THROTTLED, throttle);
        if (supportsFlow()) {
            signal();
        } else if (throttle && isOpen() && isAloneOnConnection()) {
            pausedReading = true;
            connection.pauses().add(WaitReason.THROTTLED);
        } else if (!throttle && pausedReading) {
            pausedReading = false;
            connection.pauses().remove(WaitReason.THROTTLED);
        }
    }

    private void signal() {
        if (!supportsFlow() || !isOpen()) {
            return;
        }
        if (stopTimedOut && connection.parkedPublishes().hasCapacity()) {
            allowOnePublish = blocked;
        }
        boolean stop = throttled || (blocked && !allowOnePublish);
        if (stop != stopped) {
            stopped = stop;
            cancelStopTimer();
            if (stop && support == FlowSupport.SIGNAL_WITH_TIMEOUT) {
                stopTimer = loop().schedule(MAX_STOP_NANOS, this::onStopTimeout);
            }
            unconfirmedFlowChanges++;
            onFlowChanged(!stop);
        }
    }

    private void onStopTimeout() {
        stopTimedOut = true;
        signal();
    }

    private void cancelStopTimer() {
        stopTimedOut = false;
        if (stopTimer != null) {
            stopTimer.cancel();
            stopTimer = null;
        }
    }

    /** Call when the producer's channel closes. Its parked publishes stay parked. */
    public final void release() {
        cancelStopTimer();
        connection.parkedPublishes().stops.onFlowSettled();
    }
}
