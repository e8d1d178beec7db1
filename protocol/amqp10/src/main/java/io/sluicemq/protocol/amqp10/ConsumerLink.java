package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Consumer;
import io.sluicemq.api.ConsumerSink;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Reply;
import io.sluicemq.api.connection.WindowOwner;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.FrameReader;
import io.sluicemq.protocol.amqp10.terminus.Answer;
import io.sluicemq.protocol.amqp10.terminus.Keeping;
import io.sluicemq.protocol.amqp10.terminus.LinkEnd;
import io.sluicemq.protocol.amqp10.terminus.SourceNode;
import io.sluicemq.protocol.amqp10.terminus.TerminusError;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.UnsignedLong;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.ReceiverSettleMode;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.SenderSettleMode;

/**
 * A link on which the peer receives messages (part 2, §2.6): a queue consumer limited by link credit.
 *
 * <p>Invariants: no delivery starts without credit; a link that could send is waiting either in the {@link Output} for
 * the socket or in its session for the transfer window.
 */
@LoopOwned
final class ConsumerLink extends Link implements ConsumerSink, WindowOwner, Output.Source {

    /** The number of bytes a link sends before yielding to other links. */
    private static final int SLICE_BYTES = 64 * 1024;

    /** Limits retries when the source queue is deleted between resolving and subscribing. */
    private static final int MOST_ATTEMPTS = 20;

    private static final Symbol PRIORITY = Symbol.valueOf("priority");

    private final Attach peersAttach;
    private final boolean presettles;
    /** The receiver's max-message-size, unsigned; 0 means unlimited. */
    private final long mostBytes;
    private final ArrayDeque<Delivery> pending = new ArrayDeque<>(0);
    /** Writes the head of {@link #resuming}, or of {@link #pending} if nothing is being resumed. */
    private final CurrentDelivery current = new CurrentDelivery(this);

    private final ReceiverOutcomes outcomes;

    /** Deliveries resumed from the previous link. They are sent first. */
    private final SentBefore resuming = new SentBefore(this);

    private SourceNode node;
    private Consumer consumer;
    /** State inherited but not yet restored, or state to pass on to the next link; may be null. */
    private KeptLink kept;
    private Flow earlyFlow;
    private boolean asking;
    private int attempts;
    private LinkEnd ends;
    private boolean orderlyEnd;
    private boolean wasCut;
    /** If true, there are no deliveries to revoke. */
    private boolean queueDeleted;

    /** Deliveries started since the attach. Unlike delivery-count, this excludes drained credit. */
    private long begun;
    private int deliveryCount;
    /** Cumulative credit since the attach. */
    private long limit;
    private boolean draining;
    private boolean drainAsked;
    /** Set when a drain request arrives while another is in flight. */
    private boolean drainAgain;
    /** Deliveries requeued without being sent. The queue still counts them against the consumer's limit. */
    private long returned;

    private boolean waitsForOutput;
    private boolean waitsForWindow;
    private long owedBytes;

    ConsumerLink(AmqpSession session, Attach attach, int handle) {
        super(session, attach, handle);
        this.peersAttach = attach;
        this.outcomes = new ReceiverOutcomes(this, attach.getSource());
        this.presettles = attach.getSenderSettleMode() == SenderSettleMode.SETTLED;
        this.mostBytes = attach.getMaxMessageSize() == null ? 0 : attach.getMaxMessageSize().longValue();
    }

    @Override
    boolean fromPeer() {
        return false;
    }

    /** Returns null before subscribing and after the broker cancels the consumer. */
    Consumer consumer() {
        return consumer;
    }

    @Override
    String roleInWords() {
        return "consumer";
    }

    @Override
    String addressInWords() {
        return node == null ? "" : node.queue();
    }

    @Override
    long creditLeft() {
        return Math.max(0, limit - begun);
    }

    ReceiverOutcomes outcomes() {
        return outcomes;
    }

    // ---- attach

    @Override
    void open() {
        Source wanted = peersAttach.getSource();
        asking = true;
        if (wanted != null && Keeping.seconds(wanted) != 0) {
            claim();
        } else {
            findSource();
        }
    }

    @Override
    void claimed(KeptLink left) {
        kept = left;
        if (!pending()) {
            asking = false;
            leaveNode();
        } else if (left == null) {
            findSource();
        } else {
            kept = null;
            resuming.take(left, peersAttach.getUnsettled(), !presettles, this::resolved);
        }
    }

    @Override
    void claimFailed() {
        asking = false;
        leaveNode();
    }

    /** Called once the in-doubt deliveries of the previous link are settled. */
    private void resolved() {
        if (pending()) {
            findSource();
        } else {
            asking = false;
            cancel();
        }
    }

    private void findSource() {
        Source wanted = peersAttach.getSource();
        Answer<SourceNode> answer = new Answer<>() {
            @Override
            public void done(SourceNode found) {
                node = found;
                if (pending()) {
                    subscribe();
                } else {
                    asking = false;
                    cancel();
                }
            }

            @Override
            public void refused(TerminusError error) {
                asking = false;
                refuseOrEnd(error);
            }
        };
        if (wanted == null) {
            connection().termini().lookup(name(), answer);
        } else {
            connection().termini().source(name(), wanted, answer);
        }
    }

    private void refuseOrEnd(TerminusError error) {
        if (pending()) {
            refuse(error.condition(), error.description());
        } else {
            cancel();
        }
    }

    private void subscribe() {
        if (node.tenure() == SourceNode.Tenure.LOOKED_UP) {
            asking = false;
            attach();
            return;
        }
        connection().client().subscribe(node.consumer(presettles, priority()), this, new Reply<>() {
            @Override
            public void done(Consumer opened) {
                asking = false;
                consumer = opened;
                resuming.giveBackRefused();
                if (pending()) {
                    attach();
                } else {
                    cancel();
                }
            }

            @Override
            public void failed(BrokerError error) {
                if (error instanceof BrokerError.NotFound && mayAskAgain()) {
                    // For example, a shared subscription just lost its last link and must be recreated.
                    connection().termini().lost(node);
                    node = null;
                    findSource();
                    return;
                }
                asking = false;
                if (pending()) {
                    TerminusError told = TerminusError.of(error);
                    refuse(told.condition(), told.description());
                } else {
                    cancel();
                }
            }
        });
    }

    private boolean mayAskAgain() {
        return pending() && !peersAttach.getSource().isDynamic() && ++attempts < MOST_ATTEMPTS;
    }

    private int priority() {
        Map<Symbol, Object> properties = peersAttach.getProperties();
        return properties != null && properties.get(PRIORITY) instanceof Number number ? number.intValue() : 0;
    }

    private Attach answer() {
        return new Attach()
                .setRole(Role.SENDER)
                .setSenderSettleMode(presettles || node != null && node.browses()
                        ? SenderSettleMode.SETTLED
                        : SenderSettleMode.UNSETTLED)
                .setReceiverSettleMode(
                        peersAttach.getReceiverSettleMode() == ReceiverSettleMode.SECOND
                                ? ReceiverSettleMode.SECOND
                                : ReceiverSettleMode.FIRST)
                .setInitialDeliveryCount(0)
                .setTarget(peersAttach.getTarget() instanceof Target target
                        ? target
                        : null);
    }

    @Override
    Attach refusal() {
        return answer().setTarget((Target) null);
    }

    private void attach() {
        attach(resuming.tell(answer())
                .setSource(node.answer())
                .setMaxMessageSize(UnsignedLong.valueOf(connection().options().maxMessageBytes())));
        connection().leftTermini().takenUp(this);
        if (earlyFlow != null) {
            Flow flow = earlyFlow;
            earlyFlow = null;
            flow(flow);
        }
    }

    // ---- credit

    /** Sets the cumulative number of messages that the queue may dispatch. */
    private void tellLimit() {
        consumer.limit(Math.max(0, limit + returned - resuming.total()));
    }

    @Override
    void flow(Flow flow) {
        if (pending()) {
            earlyFlow = earlyFlow == null ? flow.copy() : joined(earlyFlow, flow);
            return;
        }
        if (!attached()) {
            return;
        }
        if (consumer == null) {
            withoutMessages(flow);
            return;
        }
        if (flow.hasLinkCredit()) {
            // The peer's delivery-count may lag behind the deliveries already sent (§2.6.7).
            int seen = flow.hasDeliveryCount() ? (int) flow.getDeliveryCount() : 0;
            long credit = Math.max(0, flow.getLinkCredit() + (seen - deliveryCount));
            limit = begun - (current.isUnderWay() ? 1 : 0) + Math.min(credit, Integer.MAX_VALUE);
            tellLimit();
            giveBackSurplus();
            sendIfPossible();
        }
        boolean saysHow = flow.hasLinkCredit() || flow.hasDrain();
        if (saysHow) {
            draining = flow.getDrain();
        }
        if (draining && saysHow) {
            drain();
        } else if (flow.getEcho()) {
            tellCredit();
        }
    }

    /** Merges two flow frames. Fields omitted from the later frame keep their earlier values. */
    private static Flow joined(Flow earlier, Flow later) {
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
    private void withoutMessages(Flow flow) {
        if (flow.getDrain() && flow.hasLinkCredit()) {
            int seen = flow.hasDeliveryCount() ? (int) flow.getDeliveryCount() : 0;
            session().sendFlow(handle(), seen + (int) flow.getLinkCredit(), 0, true);
        } else if (flow.getEcho()) {
            tellCredit();
        }
    }

    private void tellCredit() {
        session().sendFlow(handle(), deliveryCount, credit(), draining);
    }

    private int credit() {
        return (int) Math.max(0, limit - begun);
    }

    private void drain() {
        if (drainAsked) {
            drainAgain = true;
            return;
        }
        drainAsked = true;
        drainAgain = false;
        consumer.drain(new Reply<>() {
            @Override
            public void done(Void result) {
                drainAnswered();
            }

            @Override
            public void failed(BrokerError error) {
                drainAnswered();
            }
        });
    }

    private void drainAnswered() {
        drainAsked = false;
        if (!attached() || consumer == null) {
            return;
        }
        if (!draining) {
            // The peer cancelled the drain, so restore the credit that the queue has just discarded.
            tellLimit();
        } else if (drainAgain) {
            drain();
        } else {
            drainedIfDone();
        }
    }

    /** Requeues pending deliveries that exceed the peer's reduced credit (§2.6.7). */
    private void giveBackSurplus() {
        int resumed = current.isResumed() ? 1 : 0;
        long keep = (current.isUnderWay() ? 1 - resumed : 0) + Math.max(0, limit - begun - (resuming.size() - resumed));
        long bytes = 0;
        while (pending.size() > keep && !pending.peekLast().settled()) {
            Delivery delivery = pending.pollLast();
            returned++;
            bytes += delivery.windowBytes();
            giveBack(delivery);
        }
        if (bytes > 0) {
            // These bytes were never buffered, so no flush would release them.
            consumer.written(bytes);
        }
    }

    /** Once all available messages are sent, consumes the remaining credit and notifies the peer (§2.6.7). */
    private void drainedIfDone() {
        if (!draining || drainAsked || !attached() || canBegin()) {
            return;
        }
        deliveryCount += credit();
        limit = begun;
        tellCredit();
        draining = false;
    }

    // ---- deliveries

    @Override
    public void deliver(Delivery delivery) {
        if (!attached() && !pending()) {
            giveBack(delivery);
            return;
        }
        pending.add(delivery);
        sendIfPossible();
    }

    /** Requeues an unsent delivery without marking it as redelivered. */
    private void giveBack(Delivery delivery) {
        if (!delivery.settled()) {
            connection().settleLater(delivery, Outcome.RELEASED);
        }
    }

    private void sendIfPossible() {
        if (waitsForOutput || waitsForWindow || !attached() || !canBegin()) {
            return;
        }
        if (connection().output().isFree()) {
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
        return current.isUnderWay() || begun < limit && !(pending.isEmpty() && resuming.isEmpty());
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
            if (!connection().output().hasRoom() || slice >= SLICE_BYTES) {
                waitsForOutput = true;
                return true;
            }
            if (!current.isUnderWay() && resuming.isNextOver()) {
                sendOutcome();
            } else if (!current.isUnderWay() && resuming.isEmpty() && mostBytes != 0 && isTooLarge(pending.peek())) {
                passOver(pending.poll());
            } else {
                slice += sendFrame();
            }
        }
        drainedIfDone();
        return false;
    }

    /** Resumes a delivery that already has an outcome, so that the receiver can forget it (§2.6.13). */
    private void sendOutcome() {
        begun++;
        deliveryCount++;
        connection().write(session().channel(), resuming.takeOver().setHandle(handle()).setDeliveryId(
                session().takeDeliveryId()));
        session().frameSent();
    }

    private boolean isTooLarge(Delivery delivery) {
        return Long.compareUnsigned(current.lengthOf(delivery), mostBytes) > 0;
    }

    /** Leaves a message that exceeds the receiver's max-message-size (§2.7.3) to other consumers. */
    private void passOver(Delivery delivery) {
        connection().log().line(LogEvent.MESSAGE_TOO_LARGE,
                "Skipped a message in queue '{}': it exceeds max-message-size {} of link '{}'", delivery.queue(),
                Long.toUnsignedString(mostBytes), name());
        returned++;
        int bytes = delivery.windowBytes();
        if (!delivery.settled()) {
            connection().settleLater(delivery, Outcome.RELEASED_ELSEWHERE);
        }
        if (consumer != null) {
            tellLimit();
            consumer.written(bytes);
            if (draining) {
                // The drain must include any message dispatched in place of this one.
                drain();
            }
        }
    }

    /** Sends a frame of the first delivery; returns its size in bytes. */
    private int sendFrame() {
        if (!current.isUnderWay()) {
            begin();
        }
        boolean resumed = current.isResumed();
        int length = current.writeFrame();
        if (!current.isUnderWay()) {
            deliveryCount++;
            if (resumed) {
                resuming.sent();
            } else {
                pending.poll();
                owe(current.windowBytes());
            }
        }
        return length + FrameReader.HEAD_BYTES;
    }

    private void begin() {
        boolean resumed = !resuming.isEmpty();
        Delivery delivery = resumed ? resuming.nextDelivery() : pending.peek();
        boolean settled = presettles || delivery.settled();
        int id = session().takeDeliveryId();
        long tag = resumed ? resuming.nextTag() : resuming.newTag(id);
        current.begin(delivery, id, tag, resumed, settled);
        begun++;
        if (!settled) {
            session().sent().add(id, new Sent(this, id, tag, delivery));
        }
    }

    private void owe(int bytes) {
        if (owedBytes == 0) {
            connection().owes(this);
        }
        owedBytes += bytes;
    }

    @Override
    public void giveBack() {
        long bytes = owedBytes;
        owedBytes = 0;
        if (consumer != null && bytes > 0) {
            consumer.written(bytes);
        }
    }

    @Override
    public void cancelled(String reason) {
        queueDeleted = true;
        ended(AmqpError.RESOURCE_DELETED, reason);
    }

    @Override
    public void revoked(String reason) {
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
    public void tooSlow(Cut cut) {
        if (pending()) {
            refuse(AmqpError.RESOURCE_LIMIT_EXCEEDED, TOO_SLOW);
        } else if (attached()) {
            wasCut = true;
            connection().transactions().doom(this);
            detach(new ErrorCondition(AmqpError.RESOURCE_LIMIT_EXCEEDED, TOO_SLOW));
        }
    }

    /** If true, the link's deliveries can no longer be acknowledged in a transaction. */
    boolean isCut() {
        return wasCut;
    }

    @Override
    public long sentBytes() {
        return current.sentBytes();
    }

    @Override
    public void creditWanted() {
        throw new IllegalStateException("AMQP 1.0 links do not use shared consumer credit");
    }

    @Override
    public void creditReturned(int messages) {
        throw new IllegalStateException("AMQP 1.0 links do not use shared consumer credit");
    }

    // ---- shutdown

    @Override
    void beforeDetach() {
        if (current.isUnderWay() && session().isOpen()) {
            current.abort();
        }
    }

    @Override
    void release(LinkEnd end, boolean orderly) {
        ends = end;
        orderlyEnd = orderly;
        connection().output().remove(this);
        session().unblock(this);
        if (!asking) {
            cancel();
        }
    }

    private void cancel() {
        if (consumer == null) {
            giveBackAll();
            leaveNode();
            return;
        }
        // Cancel first, so that requeued messages are not dispatched to this consumer again.
        consumer.cancel(new Reply<>() {
            @Override
            public void done(Void result) {
                giveBackAll();
                leaveNode();
            }

            @Override
            public void failed(BrokerError error) {
                giveBackAll();
                leaveNode();
            }
        });
    }

    /** Returns whether unsettled deliveries are retained for a link that reattaches under this name. */
    private boolean keeps() {
        return claims()
                && (ends == LinkEnd.DETACHED || ends == LinkEnd.SESSION_ENDED || ends == LinkEnd.FAILED && isStolen());
    }

    private void giveBackAll() {
        if (wasCut) {
            connection().transactions().takeBack(this);
        }
        if (current.isResumed()) {
            resuming.sent(); // already in the session's unsettled map
            current.stop();
        }
        boolean partly = current.isUnderWay();
        current.stop();
        if (partly && keeps() && session().sent().get(current.id()) != null) {
            pending.poll(); // already in the session's unsettled map
            partly = false;
        }
        while (!pending.isEmpty()) {
            Delivery delivery = pending.poll();
            // The receiver may already have settled a partly sent delivery, or added it to a transaction.
            Sent started = partly && !current.isSettled() ? session().sent().get(current.id()) : null;
            if (!partly) {
                giveBack(delivery);
            } else if (started != null && !started.isBound()) {
                forget(current.id());
                connection().settleLater(delivery, Outcome.RETURNED);
            }
            partly = false;
        }
        List<KeptLink.Sent> left = new ArrayList<>();
        session().sent().forEach(sent -> {
            if (sent.link() == this && !sent.isBound()) {
                forget(sent.id());
                if (keeps() && left.size() < LinkRegistry.MOST_DELIVERIES_OF_LINK) {
                    left.add(kept(sent));
                } else {
                    connection().settleLater(
                            sent.delivery(), outcomes.atEnd(node.answer().getExpiryPolicy(), ends, orderlyEnd));
                }
            }
        });
        resuming.end(keeps(), left);
        if (!left.isEmpty()) {
            kept = new KeptLink(List.of(), left, resuming.epoch(), Keeping.seconds(peersAttach.getSource()));
        }
    }

    /** Also records the revocation if the broker detached the link, since the receiver may not know yet. */
    private void forget(int deliveryId) {
        session().sent().remove(deliveryId);
        if (wasCut) {
            session().tookBack(deliveryId, Transactions.CUT);
        } else if (ends == LinkEnd.FAILED && !queueDeleted) {
            session().tookBack(deliveryId, Transactions.ENDED);
        }
    }

    private KeptLink.Sent kept(Sent sent) {
        return sent.delivery() instanceof MovedDelivery moved
                ? new KeptLink.Sent(sent.tag(), moved.delivery(), moved.loop(), orderlyEnd)
                : new KeptLink.Sent(sent.tag(), sent.delivery(), connection().loop(), orderlyEnd);
    }

    private void leaveNode() {
        if (kept != null && ends == LinkEnd.CLOSED) {
            // The link was closed before it restored the inherited state.
            kept.drop(connection().loop());
            kept = null;
        }
        letGo(kept);
        if (node != null && node.tenure() == SourceNode.Tenure.LOOKED_UP && ends == LinkEnd.CLOSED) {
            connection().forgetKept(this);
        }
        if (node == null) {
            released();
            return;
        }
        SourceNode left = node;
        node = null;
        if (ends == LinkEnd.DETACHED && left.endsWithSession()) {
            connection().leftTermini().leave(
                    this, left.answer().getExpiryPolicy(), (how, done) -> end(left, how, done));
        }
        end(left, ends, this::released);
    }

    private void end(SourceNode ended, LinkEnd how, Runnable done) {
        connection().termini().ended(ended, how, whenLeft(done));
    }
}
