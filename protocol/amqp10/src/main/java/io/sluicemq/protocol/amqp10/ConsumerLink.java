package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.consumer.DeliveryConstraint;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.codec.Amqp10FrameReader;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageEncoder;
import io.sluicemq.protocol.amqp10.message.MessageSizeConstraint;
import io.sluicemq.protocol.amqp10.terminus.Amqp10Error;
import io.sluicemq.protocol.amqp10.terminus.LinkEndCause;
import io.sluicemq.protocol.amqp10.terminus.LinkRetention;
import io.sluicemq.protocol.amqp10.terminus.ResolvedSource;
import io.sluicemq.protocol.amqp10.terminus.TerminusCallback;
import io.sluicemq.protocol.common.connection.OutputScheduler;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.UnsignedLong;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.ReceiverSettleMode;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.SenderSettleMode;

/**
 * A link on which the peer receives messages (part 2, §2.6): a queue consumer limited by link credit.
 *
 * <p>Invariants: no delivery starts without credit; a link that could send is waiting either in the {@link OutputScheduler} for
 * the socket or in its session for the transfer window.
 */
@LoopOwned
sealed class ConsumerLink extends Amqp10Link implements ConsumerTarget, OutputScheduler.Source
        permits PeerConsumerLink {

    /** Limits retries when the source queue is deleted between resolving and subscribing. */
    private static final int MAX_RESOLVE_ATTEMPTS = 20;

    private static final Symbol PRIORITY = Symbol.valueOf("priority");
    private static final Symbol TXN_ID = Symbol.valueOf("txn-id");

    private final Attach remoteAttach;
    private final boolean presettles;
    /** The receiver's max-message-size, unsigned; 0 means unlimited. */
    private final long maxMessageBytes;
    private final ArrayDeque<Delivery> pending = new ArrayDeque<>(0);
    /** Writes the head of {@link #resuming}, or of {@link #pending} if nothing is being resumed. */
    private final DeliveryFrameWriter current = new DeliveryFrameWriter(this);

    private final ConsumerDispositionHandler outcomes;

    /** Deliveries resumed from the previous link. They are sent first. */
    private final OutgoingResumeState resuming = new OutgoingResumeState(this);

    private ResolvedSource node;
    private ConsumerHandle consumer;
    /** State inherited but not yet restored, or state to pass on to the next link; may be null. */
    private SuspendedLinkState suspended;
    private Flow earlyFlow;
    private boolean resolving;
    private int attempts;
    private LinkEndCause endCause;
    private boolean orderlyEnd;
    /** Why the broker revokes all deliveries, including those with uncommitted outcomes; otherwise null. */
    private Amqp10Error revocation;

    private DetachedDeliveries detached;
    private TerminusExpiryPolicy expiryPolicy;
    /** If true, there are no deliveries to revoke. */
    private boolean queueDeleted;

    /** Deliveries started since the attach. Unlike delivery-count, this excludes drained credit. */
    private long begun;
    private int deliveryCount;
    /** Cumulative credit since the attach. */
    private long limit;
    private boolean draining;
    private boolean drainInFlight;
    /** Set when a drain request arrives while another is in flight. */
    private boolean drainAgain;
    /** Deliveries requeued without being sent. The queue still counts them against the consumer's limit. */
    private long returned;

    private boolean waitsForOutput;
    private boolean waitsForWindow;
    private final OutputScheduler.Window window = connection().output().newWindow(this::onWritten);

    ConsumerLink(Amqp10Session session, Attach attach, int handle) {
        super(session, attach, handle);
        this.remoteAttach = attach;
        this.outcomes = new ConsumerDispositionHandler(this, attach.getSource());
        this.presettles = attach.getSenderSettleMode() == SenderSettleMode.SETTLED;
        this.maxMessageBytes = attach.getMaxMessageSize() == null ? 0 : attach.getMaxMessageSize().longValue();
    }

    @Override
    boolean fromPeer() {
        return false;
    }

    /** Returns null before subscribing and after the broker cancels the consumer. */
    ConsumerHandle consumer() {
        return consumer;
    }

    @Override
    String roleName() {
        return "consumer";
    }

    @Override
    String address() {
        return node == null ? "" : node.queue();
    }

    @Override
    public long remainingCredit() {
        return Math.max(0, limit - begun);
    }

    ConsumerDispositionHandler outcomes() {
        return outcomes;
    }

    // ---- attach

    @Override
    void open() {
        Source requested = remoteAttach.getSource();
        resolving = true;
        if (requested != null && LinkRetention.seconds(requested) != 0) {
            claim();
        } else {
            findSource();
        }
    }

    @Override
    void onClaimGranted(SuspendedLinkState retained) {
        suspended = retained;
        if (!pending()) {
            resolving = false;
            releaseTerminus();
        } else if (retained == null) {
            findSource();
        } else {
            suspended = null;
            resuming.restore(retained, remoteAttach.getUnsettled(), !presettles, this::onReconciled);
        }
    }

    @Override
    void onClaimFailed() {
        resolving = false;
        releaseTerminus();
    }

    /** Called once the in-doubt deliveries of the previous link are settled. */
    private void onReconciled() {
        if (pending()) {
            findSource();
        } else {
            resolving = false;
            cancel();
        }
    }

    private void findSource() {
        Source requested = remoteAttach.getSource();
        TerminusCallback<ResolvedSource> callback = TerminusCallback.of(found -> {
            node = found;
            expiryPolicy = found.response().getExpiryPolicy();
            if (pending()) {
                subscribe();
            } else {
                resolving = false;
                cancel();
            }
        }, this::refuseOrEnd);
        if (requested == null) {
            connection().termini().lookup(name(), callback);
        } else {
            connection().termini().source(name(), requested, callback);
        }
    }

    private void refuseOrEnd(Amqp10Error error) {
        resolving = false;
        if (pending()) {
            refuse(error.condition(), error.description());
        } else {
            cancel();
        }
    }

    private void subscribe() {
        if (node.lifetime() == ResolvedSource.QueueLifetime.LOOKED_UP) {
            resolving = false;
            attach();
            return;
        }
        connection().session().consumers().subscribe(node.consumer(presettles, priority()), this, Callback.of(opened -> {
            resolving = false;
            consumer = opened;
            resuming.requeueUndeliverable();
            if (pending()) {
                attach();
            } else {
                cancel();
            }
        }, error -> {
            if (error instanceof BrokerError.NotFound && mayRetry()) {
                // For example, a shared subscription just lost its last link and must be recreated.
                connection().termini().onQueueLost(node);
                node = null;
                findSource();
                return;
            }
            refuseOrEnd(Amqp10Error.of(error));
        }));
    }

    private boolean mayRetry() {
        return pending() && !remoteAttach.getSource().isDynamic() && ++attempts < MAX_RESOLVE_ATTEMPTS;
    }

    private int priority() {
        Map<Symbol, Object> properties = remoteAttach.getProperties();
        return properties != null && properties.get(PRIORITY) instanceof Number number ? number.intValue() : 0;
    }

    private Attach attachResponse() {
        return new Attach()
                .setRole(Role.SENDER)
                .setSenderSettleMode(presettles || node != null && node.browses()
                        ? SenderSettleMode.SETTLED
                        : SenderSettleMode.UNSETTLED)
                .setReceiverSettleMode(
                        remoteAttach.getReceiverSettleMode() == ReceiverSettleMode.SECOND
                                ? ReceiverSettleMode.SECOND
                                : ReceiverSettleMode.FIRST)
                .setInitialDeliveryCount(0)
                .setTarget(remoteAttach.getTarget() instanceof Target target
                        ? target
                        : null);
    }

    @Override
    Attach refusal() {
        return attachResponse().setTarget((Target) null);
    }

    private void attach() {
        attach(resuming.addUnsettledMap(attachResponse())
                .setSource(node.response())
                .setMaxMessageSize(UnsignedLong.valueOf(connection().options().maxMessageBytes())));
        connection().detachedTermini().onReattached(this);
        startFlow(consumer);
    }

    /** Starts to apply the peer's credit to the consumer, once the link is attached. */
    final void startFlow(ConsumerHandle subscribed) {
        consumer = subscribed;
        if (earlyFlow != null) {
            Flow flow = earlyFlow;
            earlyFlow = null;
            flow(flow);
        }
    }

    // ---- credit

    /** Sets the cumulative number of messages that the queue may dispatch. */
    public final void updateLimit() {
        consumer.limit(Math.clamp(limit + returned - resuming.total(), 0, dispatchLimit()));
    }

    long dispatchLimit() {
        return Long.MAX_VALUE;
    }

    @Override
    void flow(Flow flow) {
        if (flow.getProperties() != null && flow.getProperties().get(TXN_ID) != null) {
            close(new ErrorCondition(AmqpError.NOT_IMPLEMENTED, "transactional acquisition is not supported"));
            return;
        }
        if (pending()) {
            earlyFlow = earlyFlow == null ? flow.copy() : merge(earlyFlow, flow);
            return;
        }
        if (!attached()) {
            return;
        }
        if (consumer == null) {
            flowWithoutConsumer(flow);
            return;
        }
        if (flow.hasLinkCredit()) {
            // The peer's delivery-count may lag behind the deliveries already sent (§2.6.7).
            int seen = flow.hasDeliveryCount() ? (int) flow.getDeliveryCount() : 0;
            long credit = Math.max(0, flow.getLinkCredit() + (seen - deliveryCount));
            limit = begun - (current.isInProgress() ? 1 : 0) + Math.min(credit, Integer.MAX_VALUE);
            updateLimit();
            requeueSurplus();
            sendIfPossible();
        }
        boolean setsDrainMode = flow.hasLinkCredit() || flow.hasDrain();
        if (setsDrainMode) {
            draining = flow.getDrain();
        }
        if (draining && setsDrainMode) {
            drain();
        } else if (flow.getEcho()) {
            sendFlow();
        }
    }

    /** Merges two flow frames. Fields omitted from the later frame keep their earlier values. */
    private static Flow merge(Flow earlier, Flow later) {
        boolean echo = earlier.getEcho() || later.getEcho();
        if (later.hasLinkCredit()) {
            return later.copy().setEcho(echo);
        }
        if (later.hasDrain()) {
            earlier.setDrain(later.getDrain());
        }
        return earlier.setEcho(echo);
    }

    /** Handles a flow on a link that was attached only to look up a subscription. */
    private void flowWithoutConsumer(Flow flow) {
        if (flow.getDrain() && flow.hasLinkCredit()) {
            int seen = flow.hasDeliveryCount() ? (int) flow.getDeliveryCount() : 0;
            session().sendFlow(handle(), seen + (int) flow.getLinkCredit(), 0, true);
        } else if (flow.getEcho()) {
            sendFlow();
        }
    }

    private void sendFlow() {
        session().sendFlow(handle(), deliveryCount, credit(), draining);
    }

    private int credit() {
        return (int) Math.max(0, limit - begun);
    }

    private void drain() {
        if (drainInFlight) {
            drainAgain = true;
            return;
        }
        drainInFlight = true;
        drainAgain = false;
        consumer.drain(Callback.always(this::onDrained));
    }

    private void onDrained() {
        drainInFlight = false;
        if (!attached() || consumer == null) {
            return;
        }
        if (!draining) {
            // The peer cancelled the drain, so restore the credit that the queue has just discarded.
            updateLimit();
        } else if (drainAgain) {
            drain();
        } else {
            finishDrainIfDone();
        }
    }

    /** Requeues pending deliveries that exceed the peer's reduced credit (§2.6.7). */
    void requeueSurplus() {
        int resumed = current.isResumed() ? 1 : 0;
        long keep =
                (current.isInProgress() ? 1 - resumed : 0) + Math.max(0, limit - begun - (resuming.size() - resumed));
        long bytes = 0;
        while (pending.size() > keep && !pending.peekLast().settled()) {
            Delivery delivery = pending.pollLast();
            returned++;
            bytes += delivery.windowBytes();
            requeue(delivery);
        }
        if (bytes > 0) {
            // These bytes were never buffered, so no flush would release them.
            consumer.written(bytes);
        }
    }

    /** Once all available messages are sent, consumes the remaining credit and notifies the peer (§2.6.7). */
    private void finishDrainIfDone() {
        if (!draining || drainInFlight || !attached() || canBegin()) {
            return;
        }
        deliveryCount += credit();
        limit = begun;
        sendFlow();
        draining = false;
    }

    // ---- deliveries

    @Override
    public void deliver(Delivery delivery) {
        if (!attached() && !pending()) {
            requeue(delivery);
            return;
        }
        pending.add(delivery);
        sendIfPossible();
    }

    /** Requeues an unsent delivery without marking it as redelivered. */
    void requeue(Delivery delivery) {
        if (!delivery.settled()) {
            connection().settleLater(delivery, Outcome.RELEASED);
        }
    }

    final void sendIfPossible() {
        if (waitsForOutput || waitsForWindow || !attached() || !canBegin()) {
            return;
        }
        if (connection().output().canSendNow()) {
            if (sendSlice()) {
                waitsForOutput = true;
                connection().output().add(this);
            }
        } else {
            waitsForOutput = true;
            connection().output().add(this);
        }
    }

    private boolean canBegin() {
        return current.isInProgress() || hasCredit() && !(pending.isEmpty() && resuming.isEmpty());
    }

    /** Returns false to postpone the delivery until the next {@link #sendIfPossible}. */
    boolean tryBegin(Delivery delivery) {
        return true;
    }

    boolean hasCredit() {
        return begun < limit;
    }

    @Override
    public boolean sendSlice() {
        waitsForOutput = false;
        waitsForWindow = false;
        int slice = 0;
        while (attached() && canBegin()) {
            if (!session().hasWindow()) {
                waitsForWindow = true;
                session().block(this);
                return false;
            }
            if (!connection().output().isWritable() || slice >= OutputScheduler.SLICE_BYTES) {
                waitsForOutput = true;
                return true;
            }
            if (current.isInProgress()) {
                slice += sendFrame();
            } else if (resuming.isEmpty()) {
                if (tryBegin(pending.peek())) {
                    slice += sendFrame();
                } else {
                    return false;
                }
            } else if (resuming.nextHasOutcome()) {
                sendOutcome();
            } else if (!resuming.loadNext(this::sendIfPossible)) {
                return false;
            } else if (resuming.skipUnreadable()) {
                updateLimit();
            } else {
                slice += sendFrame();
            }
        }
        finishDrainIfDone();
        return false;
    }

    /** Resumes a delivery that already has an outcome, so that the receiver can forget it (§2.6.13). */
    private void sendOutcome() {
        begun++;
        deliveryCount++;
        connection().write(session().channel(), resuming.pollOutcome().setHandle(handle()).setDeliveryId(
                session().nextDeliveryId()));
        session().frameSent();
    }

    @Override
    public DeliveryConstraint constraint() {
        return maxMessageBytes > 0 ? new MessageSizeConstraint(maxMessageBytes) : null;
    }

    /** Sends a frame of the first delivery; returns its size in bytes. */
    private int sendFrame() {
        if (!current.isInProgress()) {
            begin();
        }
        boolean resumed = current.isResumed();
        int length = current.writeFrame();
        if (!current.isInProgress()) {
            deliveryCount++;
            if (resumed) {
                resuming.advance();
            } else {
                window.add(current.windowBytes());
                onSent(pending.poll(), current.isSettled());
            }
        }
        return length + Amqp10FrameReader.HEADER_BYTES;
    }

    private void begin() {
        boolean resumed = !resuming.isEmpty();
        Delivery delivery = resumed ? resuming.nextDelivery() : pending.peek();
        boolean settled = presettles(delivery);
        int id = session().nextDeliveryId();
        long tag = resumed ? resuming.nextTag() : newTag(delivery, id);
        current.begin(delivery, id, tag, resumed, settled);
        begun++;
        if (!settled) {
            delivery.releaseMessage();
            session().sent().add(id, new OutgoingDelivery(this, id, tag, delivery));
        }
    }

    boolean presettles(Delivery delivery) {
        return presettles || delivery.settled();
    }

    long newTag(Delivery delivery, int deliveryId) {
        return resuming.newTag(deliveryId);
    }

    void encode(Delivery delivery, Amqp10MessageEncoder encoder) {
        encoder.prepare(delivery, connection().loop().currentTimeMillis());
    }

    /** Called after the last frame of a delivery. */
    void onSent(Delivery delivery, boolean settled) {}

    void onDisposition(OutgoingDelivery sent, Disposition disposition) {
        outcomes.onDisposition(sent, disposition);
    }

    private void onWritten(long bytes) {
        if (consumer != null) {
            consumer.written(bytes);
        }
    }

    @Override
    public void onCancelled(String reason) {
        queueDeleted = true;
        ended(AmqpError.RESOURCE_DELETED, reason);
    }

    @Override
    public void onAccessRevoked(String reason) {
        ended(AmqpError.UNAUTHORIZED_ACCESS, reason);
    }

    private void ended(Symbol condition, String reason) {
        consumer = null;
        if (pending()) {
            refuse(condition, reason);
        } else {
            detach(new ErrorCondition(condition, reason));
        }
    }

    @Override
    public void disconnectSlowConsumer(DisconnectScope scope) {
        if (pending()) {
            refuse(AmqpError.RESOURCE_LIMIT_EXCEEDED, TOO_SLOW);
        } else if (attached()) {
            revocation = Amqp10TransactionRegistry.SLOW_CONSUMER;
            connection().transactions().setRollbackOnly(this);
            detach(new ErrorCondition(AmqpError.RESOURCE_LIMIT_EXCEEDED, TOO_SLOW));
        }
    }

    @Override
    public void onAckTimeout(String reason) {
        if (isClaimReleased()) {
            forwardAckTimeout(reason);
        }
        revocation = Amqp10TransactionRegistry.ACK_TIMEOUT;
        connection().transactions().setRollbackOnly(this);
        if (attached()) {
            detach(Amqp10Exception.link(revocation.condition(), "delivery acknowledgement timed out. " + reason));
        } else {
            connection().transactions().revoke(this);
            releaseDetached(LinkEndCause.FAILED);
        }
    }

    @Override
    void onSuspendedAckTimeout(String reason) {
        if (resuming.total() > 0 && !pending()) {
            onAckTimeout(reason);
        }
    }

    /** Returns why the link's deliveries can no longer be acknowledged in a transaction, or null. */
    Amqp10Error revocation() {
        return revocation;
    }

    @Override
    public long sentBytes() {
        return current.sentBytes();
    }

    // ---- shutdown

    @Override
    void beforeDetach() {
        if (current.isInProgress() && session().isOpen()) {
            current.abort();
        }
    }

    @Override
    void release(LinkEndCause end, boolean orderly) {
        endCause = end;
        orderlyEnd = orderly;
        connection().output().remove(this);
        session().unblock(this);
        if (!resolving) {
            cancel();
        }
    }

    /** Stops using the consumer and requeues the deliveries that are not in the session's unsettled map. */
    final void requeueUnsent() {
        consumer = null;
        if (current.isInProgress() && !current.isSettled()) {
            pending.poll();
        }
        current.stop();
        while (!pending.isEmpty()) {
            requeue(pending.poll());
        }
    }

    void cancel() {
        if (consumer == null) {
            releaseDeliveries();
            releaseTerminus();
            return;
        }
        // Cancel first, so that requeued messages are not dispatched to this consumer again.
        consumer.cancel(Callback.always(() -> {
            releaseDeliveries();
            releaseTerminus();
        }));
    }

    /** Returns whether unsettled deliveries are retained for a link that reattaches under this name. */
    private boolean retainsUnsettled() {
        return hasClaim()
                && revocation == null
                && (endCause == LinkEndCause.DETACHED || endCause == LinkEndCause.SESSION_ENDED
                        || endCause == LinkEndCause.FAILED && isStolen());
    }

    private void releaseDeliveries() {
        if (revocation != null) {
            connection().transactions().revoke(this);
        }
        if (current.isResumed()) {
            resuming.advance(); // already in the session's unsettled map
            current.stop();
        }
        boolean partly = current.isInProgress();
        current.stop();
        if (partly && retainsUnsettled() && session().sent().get(current.id()) != null) {
            pending.poll(); // already in the session's unsettled map
            partly = false;
        }
        while (!pending.isEmpty()) {
            Delivery delivery = pending.poll();
            // The receiver may already have settled a partly sent delivery, or added it to a transaction.
            OutgoingDelivery started = partly && !current.isSettled() ? session().sent().get(current.id()) : null;
            if (!partly) {
                requeue(delivery);
            } else if (started != null && !started.isOutcomePending()) {
                removeUnsettled(current.id());
                connection().settleLater(delivery, Outcome.RETURNED);
            }
            partly = false;
        }
        Source source = remoteAttach.getSource();
        boolean live = endCause == LinkEndCause.DETACHED && endError() == null && revocation == null && !isStolen();
        if (live && session().isOpen() && source != null && LinkRetention.survivesDetach(source)) {
            detached = DetachedDeliveries.hold(
                    this, LinkRetention.seconds(source), () -> releaseDetached(LinkEndCause.FAILED));
        }
        if (detached == null) {
            releaseUnsettled(0);
        }
    }

    @Override
    boolean hasDetachedDeliveries() {
        return detached != null;
    }

    @Override
    void releaseDetached(LinkEndCause cause) {
        if (detached != null) {
            long elapsedSeconds = detached.close();
            detached = null;
            endCause = cause;
            releaseUnsettled(elapsedSeconds);
            releaseClaim(suspended);
        }
    }

    final void removeSettled(OutgoingDelivery sent) {
        if (session().sent().remove(sent.id()) != null && detached != null && detached.onSettled()) {
            releaseDetached(LinkEndCause.DETACHED);
        }
    }

    /** Suspends or settles the deliveries that have no outcome. {@code elapsedSeconds} shortens their retention. */
    private void releaseUnsettled(long elapsedSeconds) {
        List<SuspendedLinkState.Outgoing> retained = new ArrayList<>();
        session().sent().forEach(sent -> {
            if (sent.link() == this && !sent.isOutcomePending()) {
                removeUnsettled(sent.id());
                if (retainsUnsettled() && retained.size() < ResumableLinkRegistry.MAX_DELIVERIES_PER_LINK) {
                    retained.add(suspend(sent));
                } else {
                    connection().settleLater(
                            sent.delivery(),
                            outcomes.outcomeAtLinkEnd(expiryPolicy, endCause, orderlyEnd));
                }
            }
        });
        resuming.end(retainsUnsettled(), retained);
        if (!retained.isEmpty()) {
            long seconds = LinkRetention.seconds(remoteAttach.getSource());
            suspended = new SuspendedLinkState(
                    List.of(), retained, resuming.epoch(),
                    seconds < 0 ? seconds : Math.max(0, seconds - elapsedSeconds));
        }
    }

    /** Also records the revocation, so that a transaction cannot commit a late acknowledgement. */
    private void removeUnsettled(int deliveryId) {
        session().sent().remove(deliveryId);
        if (revocation != null) {
            session().onRevoked(deliveryId, revocation);
        } else if (!queueDeleted) {
            session().onRevoked(deliveryId, Amqp10TransactionRegistry.LINK_DETACHED);
        }
    }

    private SuspendedLinkState.Outgoing suspend(OutgoingDelivery sent) {
        return sent.delivery() instanceof CrossConnectionDelivery moved
                ? new SuspendedLinkState.Outgoing(sent.tag(), moved.original(), moved.loop(), orderlyEnd)
                : new SuspendedLinkState.Outgoing(sent.tag(), sent.delivery(), connection().loop(), orderlyEnd);
    }

    private void releaseTerminus() {
        if (suspended != null && endCause == LinkEndCause.CLOSED) {
            // The link was closed before it restored the inherited state.
            suspended.discard(connection().loop());
            suspended = null;
        }
        if (detached == null) {
            releaseClaim(suspended);
        }
        if (node != null && node.lifetime() == ResolvedSource.QueueLifetime.LOOKED_UP
                && endCause == LinkEndCause.CLOSED) {
            connection().discardSuspended(this);
        }
        if (node == null) {
            onReleased();
            return;
        }
        ResolvedSource source = node;
        node = null;
        if (endCause == LinkEndCause.DETACHED && source.endsWithSession()) {
            connection().detachedTermini().add(
                    this, source.response().getExpiryPolicy(), (cause, done) -> end(source, cause, done));
        }
        end(source, endCause, this::onReleased);
    }

    private void end(ResolvedSource ended, LinkEndCause cause, Runnable done) {
        connection().termini().onLinkEnded(ended, cause, cleanupCallback(done));
    }
}
