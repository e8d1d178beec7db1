package io.sluicemq.broker.flow;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.SessionRateLimits.RatePermit;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.ExchangeUsageCharge;
import io.sluicemq.broker.resource.container.PublisherCharges;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** An admission request for a single message. Owned by the submitting loop. */
@LoopOwned
public abstract class MessageAdmissionRequest extends AdmissionRequest {

    private final LoopCounters counters;
    private final Message message;
    private final @Nullable MulticastAccounts exchange;

    private QueueProxy[] routed;

    /** @param exchange the accounts of the message's topics or exchanges, or null */
    protected MessageAdmissionRequest(LoopCounters counters, Message message, QueueProxy[] targets,
            @Nullable MulticastAccounts exchange) {
        super(targets, exchange == null ? exchanges(null) : exchange.all().toArray(CapacityAccount[]::new));
        this.counters = counters;
        this.message = message;
        this.routed = targets;
        this.exchange = exchange;
    }

    protected final @Nullable MulticastAccounts exchange() {
        return exchange;
    }

    public final Message message() {
        return message;
    }

    @Override
    protected List<Message> routedMessages() {
        return List.of(message);
    }

    @Override
    protected final void addMessagesTo(RatePermit rates) {
        rates.add(routedMessages().getFirst(), targets(), message.sizeBytes());
    }

    private @Nullable PublisherCharges publisherCharges() {
        return routed.length > 0 ? routed[0].queue().publisherCharges() : null;
    }

    @Override
    final boolean mayExceedVirtualHost(int target) {
        return publisherCharges() instanceof PublisherCharges charges
                && charges.mayExceedLimit(routedMessages().getFirst().routingKey(), message, target > 0);
    }

    @Override
    public final void refreshTargets(RoutingView host) {
        if (publisherCharges() != null) {
            List<QueueProxy> added = host.lateSubscribers(routedMessages().getFirst(), routed);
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
        return message.sizeBytes();
    }

    @Override
    protected final long messages(int target) {
        return 1;
    }

    @Override
    final long bytesFor(QueueProxy target) {
        return message.sizeBytes();
    }

    @Override
    final long messagesFor(QueueProxy target) {
        return 1;
    }

    @Override
    protected final long exchangeBytes(CapacityAccount account) {
        return exchange == null
                ? 0
                : ExchangeUsageCharge.bytes(message.sizeBytes(), exchange.queuesIn(account, targets()));
    }

    @Override
    public final long exchangeMessages(CapacityAccount account) {
        return exchange != null && exchange.queuesIn(account, targets()) > 0 ? 1 : 0;
    }

    @Override
    public long sizeBytes() {
        return message.sizeBytes();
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
