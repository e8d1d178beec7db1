package io.sluicemq.broker.flow;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.SessionRateLimits.RateClaim;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.ExchangeUsageCharge;
import io.sluicemq.broker.resource.capacity.KeyDemand;
import io.sluicemq.broker.resource.capacity.KeyShares;
import io.sluicemq.broker.resource.container.PublisherCharges;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** An admission request for a single message. Owned by the submitting loop. */
@LoopOwned
public abstract class MessageAdmissionRequest extends AdmissionRequest {

    private final LoopCounters counters;
    private final int sizeBytes;
    private Message message;
    private @Nullable MulticastAccounts exchange;
    private QueueProxy[] routed;

    /** @param exchange the accounts of the message's topics or exchanges, or null */
    protected MessageAdmissionRequest(LoopCounters counters, Message message, QueueProxy[] targets,
            @Nullable MulticastAccounts exchange) {
        super(targets, exchange == null ? exchanges(null) : exchange.all().toArray(CapacityAccount[]::new));
        this.counters = counters;
        this.message = message;
        this.sizeBytes = message.sizeBytes();
        this.routed = targets;
        this.exchange = exchange;
    }

    protected final @Nullable MulticastAccounts exchange() {
        return exchange;
    }

    public final Message message() {
        return message;
    }

    /** Exchanges the message for a probe with its address, or the probe for the message. */
    protected final void replaceMessage(Message other) {
        message = other;
    }

    /** Returns the message, or a placeholder of its size if {@link #message} is a probe. */
    protected Message sizedMessage() {
        return message;
    }

    /** Replaces the targets, and counts the message against no topic or exchange. */
    protected final void redirect(QueueProxy[] targets) {
        redirect(targets, null);
    }

    protected final void redirect(QueueProxy[] targets, @Nullable MulticastAccounts accounts) {
        routed = targets;
        exchange = accounts;
        setTargets(targets, accounts == null ? exchanges(null) : accounts.all().toArray(CapacityAccount[]::new));
    }

    /** Treats the other queues of its route as having dropped the message. */
    protected final void retainTargets(QueueProxy[] kept) {
        setTargets(kept, exchanges());
    }

    /** Saves memory by using the other request's arrays. Returns false if its targets or accounts differ. */
    protected final boolean shareRouteWith(MessageAdmissionRequest other) {
        if (!Arrays.equals(routed, other.targets()) || !Arrays.equals(routed, targets())
                || !Objects.equals(exchange, other.exchange)) {
            return false;
        }
        routed = other.targets();
        exchange = other.exchange;
        setTargets(routed, other.exchanges());
        return true;
    }

    @Override
    protected List<Message> routedMessages() {
        return List.of(message);
    }

    @Override
    protected KeyDemand keyDemand(QueueProxy target, KeyShares shares) {
        return message.format() == RouteProbe.FORMAT ? KeyDemand.UNKNOWN : shares.demandOf(List.of(message));
    }

    @Override
    protected void addMessagesTo(RateClaim rates) {
        rates.add(message, targets(), sizeBytes);
    }

    private @Nullable PublisherCharges publisherCharges() {
        return routed.length > 0 ? routed[0].queue().publisherCharges() : null;
    }

    @Override
    final boolean mayExceedVirtualHost(int target) {
        return publisherCharges() instanceof PublisherCharges charges
                && charges.mayExceedLimit(message.routingKey(), sizedMessage(), target > 0);
    }

    @Override
    public final void refreshTargets(RoutingView host) {
        if (publisherCharges() != null) {
            List<QueueProxy> added = host.lateSubscribers(message, routed);
            routed = Stream.concat(Stream.of(routed), added.stream()).toArray(QueueProxy[]::new);
            addTargets(added);
        }
    }

    /** Returns the {@link #targets}, and those that the drop policy has removed. */
    protected final QueueProxy[] routed() {
        return routed;
    }

    /** Attaches the exchange charge to the message and returns which targets have capacity reserved. */
    protected final boolean[] takeReserved() {
        QueueProxy[] targets = targets();
        if (exchange != null && targets.length > 0) {
            message.charge(exchange.charge(message.sizeBytes(), message.memoryBytes(), targets));
        }
        return reserved().clone();
    }

    @Override
    protected final long bytes(int target) {
        return sizeBytes;
    }

    @Override
    protected final long messages(int target) {
        return 1;
    }

    @Override
    final long bytesFor(QueueProxy target) {
        return sizeBytes;
    }

    @Override
    final long messagesFor(QueueProxy target) {
        return 1;
    }

    @Override
    protected final long exchangeBytes(CapacityAccount account) {
        return exchange == null
                ? 0
                : ExchangeUsageCharge.bytes(sizeBytes, exchange.queuesIn(account, targets()));
    }

    @Override
    public final long exchangeMessages(CapacityAccount account) {
        return exchange != null && exchange.queuesIn(account, targets()) > 0 ? 1 : 0;
    }

    @Override
    public long sizeBytes() {
        return sizeBytes;
    }

    @Override
    public long memoryBytes() {
        return message.memoryBytes();
    }

    @Override
    protected final void onDropped(int target, CapacityAccount full) {
        counters.increment(Counter.DROPPED_BY_POLICY);
        full.recordDropped();
    }

    @Override
    protected final QueueProxy[] onDropped(CapacityAccount full) {
        counters.increment(Counter.DROPPED_BY_POLICY);
        full.recordDropped();
        return requireNonNull(exchange).without(full, targets());
    }
}
