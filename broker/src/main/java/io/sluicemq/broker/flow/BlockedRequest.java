package io.sluicemq.broker.flow;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.SessionRateLimits.RatePermit;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.CapacityRequest;
import io.sluicemq.broker.settings.AddressLimits;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An admission request that waits for capacity, or for a resource alarm or rate limit, which it treats alike. Owned by the submitting loop.
 *
 * <p>Invariant: a request without a predecessor waits for an alarm, is backing off or has exactly one
 * {@link CapacityRequest}, at a gate or in flight. A request with a predecessor has no ticket.
 */
@LoopOwned
public final class BlockedRequest implements CapacityRequest.Requester {

    private static final int MAX_UNUSABLE_GRANTS = 64;
    private static final long BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    /** Staggers the retries of requests that back off together. */
    private static final int BACKOFF_SPREAD = 7;

    /** A producer that has more than this blocked, in several requests, is not waiting for responses. */
    private static final long MAX_AWAITED_BYTES = 1 << 20;

    private final AdmissionController admission;
    private final Loop loop;
    private final ProducerWaitQueue waitQueue;
    private final Object key;
    private final AdmissionRequest request;
    /** The {@link AdmissionRequest#orderKeys} under which it is in line. */
    private Object[] orderKeys;
    private int predecessors;
    private @Nullable CapacityRequest ticket;
    /** The account that last blocked this request or, initially, its predecessor. */
    private @Nullable CapacityAccount account;
    /** The alarm that has done so instead. */
    private @Nullable BlockedReason alarm;
    private Loop.@Nullable Timer timeoutTimer;
    private int unusableGrants;
    private Loop.@Nullable Timer backoffTimer;
    private boolean admitting;
    private boolean finished;

    BlockedRequest(AdmissionController admission, ProducerWaitQueue waitQueue, Object key, AdmissionRequest request) {
        this.admission = admission;
        this.loop = admission.loop();
        this.waitQueue = waitQueue;
        this.key = key;
        this.request = request;
        this.orderKeys = request.orderKeys();
    }

    Object[] orderKeys() {
        return orderKeys;
    }

    void setOrderKeys(Object[] orderKeys) {
        this.orderKeys = orderKeys;
    }

    public AdmissionRequest request() {
        return request;
    }

    public ProducerWaitQueue waitQueue() {
        return waitQueue;
    }

    Object key() {
        return key;
    }

    /** Call while the request waits at a gate. */
    CapacityAccount account() {
        return requireNonNull(account);
    }

    boolean isAtGate() {
        return ticket != null;
    }

    /** Describes what blocks the request. */
    public BrokerError error() {
        return alarm == null ? account().fullError() : new BrokerError.Unavailable(alarm.limit());
    }

    BrokerError timeoutError(long nanos) {
        return alarm == null ? account().timeoutError(nanos) : error();
    }

    void addPredecessor() {
        predecessors++;
    }

    /** Returns whether the request is now first for all its targets. */
    boolean removePredecessor() {
        return --predecessors == 0;
    }

    public boolean hasPredecessor() {
        return predecessors > 0;
    }

    void admitting(boolean now) {
        admitting = now;
    }

    boolean isAdmitting() {
        return admitting;
    }

    /** Whether the request has no predecessor and is not awaiting a gate's response. */
    public boolean mayRetry() {
        return !finished && !admitting && predecessors == 0 && ticket == null;
    }

    void blockBehindPredecessor() {
        BlockedRequest first = waitQueue.first(this);
        block(first.account, first.alarm);
    }

    /** Charges the request's memory, notifies its producer and starts to wait, for the alarm unless that is null. */
    void block(@Nullable CapacityAccount full, @Nullable BlockedReason blockingAlarm) {
        account = full;
        alarm = blockingAlarm;
        BlockedReason reason = blockingAlarm == null ? account().blockedReason() : blockingAlarm;
        admission.park(request);
        request.onBlocked(full);
        request.onBlockedReasonChanged(reason);
        if (request.producer() != null) {
            request.producer().onParked(reason, Math.toIntExact(request.sizeBytes()));
        }
        if (mayRetry()) {
            if (blockingAlarm == null) {
                waitAt(account());
            } else {
                awaitAlarm(blockingAlarm);
            }
        }
    }

    void unblock() {
        finished = true;
        request.cancelRateWait();
        stopTimers();
        leaveGate();
        admission.awaitingAlarm().remove(this);
        admission.unpark(request);
        if (request.producer() != null) {
            request.producer().onUnparked(Math.toIntExact(request.sizeBytes()));
        }
    }

    private void leaveGate() {
        CapacityRequest left = ticket;
        ticket = null;
        if (left != null) {
            loop.send(left.account().home(), () -> left.account().gate().leave(left));
        }
    }

    /**
     * No timeout applies, because {@code block-timeout} and deferral belong to a full address. A reason that names an
     * address stands for its deferred messages, which the request may join.
     */
    void awaitAlarm(BlockedReason reason) {
        account = null;
        alarm = reason;
        stopTimers();
        admission.awaitingAlarm().add(this);
        if (request.permit() instanceof RatePermit permit && permit.reason() != null) {
            awaitRateLimit(permit);
        } else if (!reason.isAlarm() && admission.deferrer() instanceof PublishDeferrer deferrer) {
            timeoutTimer = loop.schedule(Math.max(0, request.sinceNanos() + deferrer.delayNanos() - loop.nanoTime()),
                    () -> deferrer.defer(this, messages()));
        }
        request.onBlockedReasonChanged(reason);
    }

    /** A call that would time out in the client passes early. Its producer then waits for credit instead. */
    private void awaitRateLimit(RatePermit permit) {
        permit.await(this::retryRateLimit);
        if (admission.deferrer() instanceof PublishDeferrer deferrer && admission.requestsTimeOut()) {
            timeoutTimer = loop.schedule(request.sinceNanos() + deferrer.delayNanos() - loop.nanoTime(), () -> {
                if (isAwaited()) {
                    permit.overdraw();
                    retryRateLimit();
                }
            });
        }
    }

    private void retryRateLimit() {
        admission.awaitingAlarm().remove(this);
        admission.retry(this, null);
    }

    private boolean isAwaited() {
        return waitQueue.requests().size() == 1 || parkedBytes() <= MAX_AWAITED_BYTES;
    }

    /** Waits at the gate of the full account. */
    void waitAt(CapacityAccount full) {
        account = full;
        if (alarm != null) {
            alarm = null;
            request.onBlockedReasonChanged(full.blockedReason());
        }
        long[] demand = waitQueue.demand(this, full);
        CapacityRequest next = new CapacityRequest(
                full, this, loop, admission.isInternal(), request.neededBytes(full), request.neededMessages(full),
                demand[0], demand[1], request.sinceNanos(), full.limits());
        ticket = next;
        scheduleTimeout();
        loop.send(full.home(), () -> full.gate().enter(next));
    }

    @Override
    public void onGranted(CapacityRequest granted, long bytes, long messages) {
        CapacityAccount.Grant pool = new CapacityAccount.Grant(granted.account(), bytes, messages);
        if (granted != ticket) {
            pool.close(loop);
            return;
        }
        ticket = null;
        request.markServed(granted.account());
        admission.retry(this, pool);
    }

    @Override
    public void retry(CapacityRequest ended) {
        if (ended == ticket) {
            ticket = null;
            admission.retry(this, null);
        }
    }

    @Override
    public boolean alwaysBlocks() {
        return request.alwaysBlocks();
    }

    /** Called when one account granted capacity but {@code full} has none. */
    void onUnusableGrant(CapacityAccount full) {
        if (++unusableGrants < MAX_UNUSABLE_GRANTS) {
            waitAt(full);
        } else {
            unusableGrants = 0;
            backOff(full);
        }
    }

    /** Breaks a livelock in which requests that need several accounts are each repeatedly granted only one. */
    private void backOff(CapacityAccount full) {
        account = full;
        long nanos = BACKOFF_NANOS * (1 + request.sequence() % BACKOFF_SPREAD);
        backoffTimer = loop.schedule(nanos, () -> {
            backoffTimer = null;
            if (mayRetry()) {
                admission.retry(this, null);
            }
        });
    }

    // ---- block timeout

    void onDeferrerChanged() {
        if (ticket != null) {
            scheduleTimeout();
        } else if (alarm != null && !alarm.isAlarm() && admission.awaitingAlarm().contains(this)) {
            awaitAlarm(alarm);
        }
    }

    private void scheduleTimeout() {
        if (timeoutTimer != null) {
            timeoutTimer.cancel();
            timeoutTimer = null;
        }
        long limitNanos = account().limits().blockTimeoutNanos();
        if (limitNanos != AddressLimits.NONE && !admission.isInternal()) {
            long waited = loop.nanoTime() - request.sinceNanos();
            timeoutTimer = loop.schedule(Math.max(0, limitNanos - waited), this::onTimeout);
        } else if (admission.deferrer() != null && request instanceof PublishDeferrer.Deferrable) {
            PublishDeferrer deferrer = admission.deferrer();
            long waited = loop.nanoTime() - request.sinceNanos();
            timeoutTimer =
                    account().queueKind() instanceof QueueKind kind && kind.account() == QueueKind.Account.WAITING
                            ? loop.schedule(Math.max(0, deferrer.delayNanos() / 4 - waited), this::overdraw)
                            : loop.schedule(Math.max(0, deferrer.delayNanos() - waited),
                                    () -> deferrer.onBlockedTooLong(this));
        }
    }

    /** A full deferral queue only slows down a client that waits for its response, because the call would time out. */
    private void overdraw() {
        timeoutTimer = null;
        if (ticket != null && isAwaited()) {
            CapacityAccount full = account();
            long bytes = request.neededBytes(full);
            long messages = request.neededMessages(full);
            leaveGate();
            full.overdraw(bytes, messages);
            admission.retry(this, new CapacityAccount.Grant(full, bytes, messages));
        }
    }

    private void onTimeout() {
        timeoutTimer = null;
        if (ticket != null) {
            admission.onBlockTimeout(this);
        }
    }

    private void stopTimers() {
        if (timeoutTimer != null) {
            timeoutTimer.cancel();
        }
        if (backoffTimer != null) {
            backoffTimer.cancel();
        }
    }

    // ---- diagnostics

    @Override
    public @Nullable CapacityAccount deferredIn() {
        return request.deferredIn();
    }

    @Override
    public String connection() {
        return admission.client().toString();
    }

    @Override
    public String client() {
        return admission.client().label();
    }

    @Override
    public List<Message> messages() {
        return request.routedMessages();
    }

    @Override
    public String producer() {
        if (request.producer() != null) {
            return request.producer().description();
        }
        if (deferredIn() != null) {
            return "deferred messages";
        }
        if (key instanceof Producer spooling) {
            return spooling.description();
        }
        return admission.isInternal() ? "dead-lettering from " + key : String.valueOf(key);
    }

    @Override
    public boolean isWaitingFor(CapacityRequest candidate) {
        return candidate == ticket;
    }

    @Override
    public int parkedMessages() {
        return represented().mapToInt(AdmissionRequest::reportedMessages).sum();
    }

    @Override
    public long parkedBytes() {
        return represented().mapToLong(AdmissionRequest::reportedBytes).sum();
    }

    /** Returns the requests on whose behalf this one waits. */
    private Stream<AdmissionRequest> represented() {
        return waitQueue.requests().stream().filter(each -> waitQueue.first(each) == this).map(BlockedRequest::request);
    }
}
