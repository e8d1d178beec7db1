package io.sluicemq.broker.flow;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.Histogram;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.SessionRateLimits.RatePermit;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.memory.InputBudget;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.settings.AddressFullPolicy;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Admits, blocks, rejects or drops the requests of one session, or the dead-lettered messages of one virtual host on
 * one loop. Capacity is reserved in all accounts or none; if one is full, its policy applies. Blocked requests wait in
 * their producer's {@link ProducerWaitQueue}. Owned by the submitting loop.
 *
 * <p>Invariant: a request with no predecessor waits for an alarm, for a rate limit or at an account's gate, or is about to.
 */
@LoopOwned
public final class AdmissionController {

    /** The enqueues, beyond one per request, after which the admission of blocked requests yields the loop. */
    private static final int MAX_FAN_OUT = 2048;

    private final RoutingView host;
    private final Loop loop;
    private final LoopCounters counters;
    private final LoopMemoryTracker memory;
    private final Histogram blockedNanos;
    private final ConnectionIdentity client;
    /** Keyed by the identity of the ordering scope: a producer, a transaction or a dead-letter source queue. */
    private final Map<Object, ProducerWaitQueue> waitQueues = new LinkedHashMap<>(0);
    private final boolean internal;
    private long nextSequence;
    private InputBudget.@Nullable Account input;
    private long blockedBytes;

    /** The requests without a predecessor that a resource alarm or a rate limit blocks. */
    private final Set<BlockedRequest> awaitingAlarm = new LinkedHashSet<>(0);

    private boolean alarmRetryScheduled;
    /** Null if no rate limit can apply. */
    private @Nullable SessionRateLimits rates;

    /** Null unless the session defers blocked publishes. */
    private @Nullable PublishDeferrer deferrer;

    /** @param internal whether the requests are the broker's own, which gates serve before producers */
    public AdmissionController(
            RoutingView host, Loop loop, LoopCounters counters, LoopMemoryTracker memory, Histogram blockedNanos,
            ConnectionIdentity client, boolean internal) {
        this.host = host;
        this.loop = loop;
        this.counters = counters;
        this.memory = memory;
        this.blockedNanos = blockedNanos;
        this.client = client;
        this.internal = internal;
    }

    Loop loop() {
        return loop;
    }

    Set<BlockedRequest> awaitingAlarm() {
        return awaitingAlarm;
    }

    @Nullable
    PublishDeferrer deferrer() {
        return deferrer;
    }

    ConnectionIdentity client() {
        return client;
    }

    /** Counts the memory of blocked requests as a connection's input. */
    public void chargeTo(InputBudget.Account account) {
        input = account;
    }

    public void limitRatesWith(SessionRateLimits limits) {
        rates = limits;
    }

    private @Nullable RatePermit newPermit() {
        return rates != null && rates.isAnySet() ? rates.new RatePermit() : null;
    }

    /** Returns a permit for no messages with the rate limits of a route, or null if that has none. */
    public @Nullable RatePermit rateLimitsOf(Message address, RoutingResult route) {
        RatePermit permit = newPermit();
        if (permit != null) {
            permit.add(address, route.targets(), 0, 0);
        }
        return permit == null || permit.isEmpty() ? null : permit;
    }

    /** Returns a rate limit for which a request or a producer's credit waits, or null. */
    public @Nullable BlockedReason blockingRateLimit() {
        return rates == null ? null : rates.blockingLimit();
    }

    boolean requestsTimeOut() {
        return rates != null && rates.requestsTimeOut();
    }

    /** Returns the memory that blocked requests use. */
    public long blockedBytes() {
        return blockedBytes;
    }

    /** Charges the memory of a request that blocks, and counts it as parked. */
    void park(AdmissionRequest request) {
        long bytes = request.memoryBytes();
        memory.charge(bytes);
        addBlockedBytes(bytes);
        counters.add(Counter.PARKED_MESSAGES, request.publishes());
        counters.add(Counter.PARKED_BYTES, request.sizeBytes());
    }

    void unpark(AdmissionRequest request) {
        long bytes = request.memoryBytes();
        memory.release(bytes);
        addBlockedBytes(-bytes);
        counters.add(Counter.PARKED_MESSAGES, -request.publishes());
        counters.add(Counter.PARKED_BYTES, -request.sizeBytes());
    }

    private void addBlockedBytes(long deltaBytes) {
        blockedBytes += deltaBytes;
        if (input != null) {
            input.adjust(deltaBytes);
            memory.adjustParked(deltaBytes);
        }
    }

    public boolean isInternal() {
        return internal;
    }

    /** Whether no request is blocked. */
    public boolean isIdle() {
        return waitQueues.isEmpty();
    }

    /** Returns an account at whose gate a request waits, or null. */
    public @Nullable CapacityAccount blockingAccount() {
        return blockedRequests().stream().filter(BlockedRequest::isAtGate).map(BlockedRequest::account).findFirst()
                .orElse(null);
    }

    /** Whether an earlier request with the same key is blocked under one of these {@link AdmissionRequest#orderKeys}. */
    public boolean mustFollow(Object key, Object[] orderKeys) {
        ProducerWaitQueue queue = waitQueues.get(key);
        return queue != null && queue.covers(orderKeys);
    }

    /** Submits a request. Requests with the same {@code key} stay in order per target queue. */
    public void submit(AdmissionRequest request, Object key) {
        submit(request, key, loop.nanoTime());
    }

    /** Submits a request whose block timeout started at {@code sinceNanos}. */
    public void submit(AdmissionRequest request, Object key, long sinceNanos) {
        request.markSubmitted(nextSequence++, sinceNanos);
        if (!waitQueues.isEmpty() && mustFollow(key, request.orderKeys())) {
            addBlocked(request, key).blockBehindPredecessor();
        } else if (alarmOrRateLimit(request) instanceof BlockedReason alarm) {
            addBlocked(request, key).block(null, alarm);
        } else if (tryAdmit(request, null) instanceof CapacityAccount full) {
            addBlocked(request, key).block(full, null);
        }
    }

    private BlockedRequest addBlocked(AdmissionRequest request, Object key) {
        ProducerWaitQueue queue = waitQueues.get(key);
        if (queue == null) {
            queue = new ProducerWaitQueue(request.sinceNanos());
            waitQueues.put(key, queue);
            if (!internal) {
                counters.increment(Counter.PRODUCERS_BLOCKED);
                counters.increment(Counter.PRODUCER_BLOCKS);
            }
        }
        BlockedRequest blocked = new BlockedRequest(this, queue, key, request);
        queue.add(blocked);
        return blocked;
    }

    /** A deferral queue is deleted when it stays empty, so a request for one must not wait for anything else. */
    private @Nullable BlockedReason alarmOrRateLimit(AdmissionRequest request) {
        boolean deferred = deferrer != null
                && Arrays.stream(request.targets())
                        .anyMatch(target -> target.queue().kind().account() == QueueKind.Account.WAITING);
        if (!deferred && request.blockingAlarm() instanceof BlockedReason alarm) {
            request.cancelRateWait();
            return alarm;
        }
        if (request.permit() == null && newPermit() instanceof RatePermit permit) {
            request.setPermit(permit);
            request.addMessagesTo(permit);
            if (deferred) {
                permit.overdraw();
            }
        }
        return request.permit() == null ? null : request.permit().advance(request.overdraft());
    }

    /** Retries the requests that wait for an alarm, in a later task, because the caller may be admitting a request. */
    public void onAlarmChanged() {
        if (!waitQueues.isEmpty() && !alarmRetryScheduled) {
            alarmRetryScheduled = true;
            loop.execute(() -> {
                alarmRetryScheduled = false;
                List<BlockedRequest> waiting = List.copyOf(awaitingAlarm);
                awaitingAlarm.clear();
                waiting.forEach(blocked -> retry(blocked, null));
            });
        }
    }

    /**
     * Retries a blocked request and then its successors. Those that still lack capacity wait at a gate.
     *
     * @param pool capacity granted by a gate, or null
     */
    void retry(BlockedRequest first, CapacityAccount.@Nullable Grant pool) {
        ArrayDeque<BlockedRequest> ready = new ArrayDeque<>();
        ready.add(first);
        int fanOut = 0;
        while (!ready.isEmpty()) {
            if (fanOut > MAX_FAN_OUT) {
                loop.atIterationEnd(() -> ready.forEach(later -> retry(later, null)));
                break;
            }
            BlockedRequest next = ready.removeFirst();
            if (!next.mayRetry()) {
                continue; // its session closed while earlier requests were admitted
            }
            AdmissionRequest request = next.request();
            if (alarmOrRateLimit(request) instanceof BlockedReason alarm) {
                next.awaitAlarm(alarm);
                continue;
            }
            request.refreshTargets(host);
            QueueProxy[] targets = request.targets();
            fanOut += targets.length - 1;
            // The request stays at the head until admitted, so re-entrant submissions queue behind it.
            next.admitting(true);
            CapacityAccount full = tryAdmit(request, pool);
            next.admitting(false);
            if (full == null) {
                unblock(next, ready);
            } else {
                if (targets != request.targets()) {
                    dequeueDropped(next, ready);
                }
                if (next == first && pool != null) {
                    next.onUnusableGrant(full);
                } else {
                    next.waitAt(full);
                }
            }
        }
        if (pool != null) {
            pool.close(loop);
        }
    }

    private void unblock(BlockedRequest blocked, ArrayDeque<BlockedRequest> ready) {
        ProducerWaitQueue waitQueue = blocked.waitQueue();
        if (waitQueue.requests().contains(blocked)) { // false if the session closed during admission
            waitQueue.dequeue(blocked, blocked.orderKeys(), ready);
            waitQueue.remove(blocked);
            if (waitQueue.isEmpty()) {
                waitQueues.remove(blocked.key());
                recordUnblocked(waitQueue);
            }
        }
        blocked.unblock();
    }

    private void recordUnblocked(ProducerWaitQueue waitQueue) {
        if (!internal) {
            counters.decrement(Counter.PRODUCERS_BLOCKED);
            blockedNanos.record(loop.nanoTime() - waitQueue.sinceNanos());
        }
    }

    /** Gives up the request's place at the queues that the drop policy has removed from it. */
    private static void dequeueDropped(BlockedRequest blocked, ArrayDeque<BlockedRequest> ready) {
        List<QueueProxy> targets = List.of(blocked.request().targets());
        Predicate<Object> dropped = key -> key instanceof QueueProxy queue && !targets.contains(queue);
        blocked.waitQueue().dequeue(blocked, Arrays.stream(blocked.orderKeys()).filter(dropped).toArray(), ready);
        blocked.setOrderKeys(Arrays.stream(blocked.orderKeys()).filter(dropped.negate()).toArray());
    }

    void onBlockTimeout(BlockedRequest expired) {
        CapacityAccount account = expired.account();
        end(expired, request -> request.onBlockTimeout(account, counters));
    }

    /** Ends a blocked request without admitting it, and then retries its successors. */
    private void end(BlockedRequest blocked, Consumer<AdmissionRequest> outcome) {
        ArrayDeque<BlockedRequest> ready = new ArrayDeque<>();
        unblock(blocked, ready);
        outcome.accept(blocked.request());
        ready.forEach(next -> retry(next, null));
    }

    /** Admits, rejects or drops the request and returns null, or returns the account on which it must block. */
    @Nullable
    CapacityAccount tryAdmit(AdmissionRequest request, CapacityAccount.@Nullable Grant pool) {
        while (true) {
            CapacityAccount full = request.reserve(loop, pool);
            if (full == null) {
                request.onAdmitted();
                return null;
            }
            if (request.declines(AdmissionRequest.policy(full))) {
                request.onRejected(full.fullError());
                return null;
            }
            switch (request.alwaysBlocks() ? AddressFullPolicy.BLOCK : AdmissionRequest.policy(full)) {
                case DROP -> request.dropFor(full);
                case FAIL -> {
                    request.refuse(full, full.fullError(), counters);
                    return null;
                }
                case BLOCK, PAGE, RING -> {
                    if (request.canEverFit(full)) {
                        if (request.tryFreeCapacity(full)) {
                            continue;
                        }
                        return full;
                    }
                    request.refuse(full, full.tooLargeError(request.bytesIn(full), request.messagesIn(full)), counters);
                    return null;
                }
            }
        }
    }

    /** Rejects all blocked requests, reporting a timeout of {@code nanos}. */
    public void rejectBlocked(long nanos) {
        for (BlockedRequest blocked : blockedRequests()) {
            if (!blocked.isAdmitting() && blockedRequests(blocked.key()).contains(blocked)) {
                reject(blocked, nanos);
            }
        }
    }

    /** Rejects a request, or returns false if it is not blocked. */
    public boolean reject(Object key, AdmissionRequest request, BrokerError error) {
        for (BlockedRequest blocked : blockedRequests(key)) {
            if (blocked.request() == request && !blocked.isAdmitting()) {
                end(blocked, each -> each.onRejected(error));
                return true;
            }
        }
        return false;
    }

    void reject(BlockedRequest blocked, long nanos) {
        BrokerError error = blocked.timeoutError(nanos);
        end(blocked, request -> request.onRejected(error));
    }

    public void deferWith(PublishDeferrer value) {
        deferrer = value;
        blockedRequests().forEach(BlockedRequest::onDeferrerChanged);
    }

    /** See {@link PublishDeferrer#divert}. */
    public @Nullable RoutingResult divert(
            Message message, RoutingResult route, @Nullable MulticastAccounts exchange) {
        return deferrer == null ? null : deferrer.divert(message, message.sizeBytes(), route, exchange);
    }

    /** Like the above, for a message of this size that is not in memory. */
    public @Nullable RoutingResult divert(
            Message address, int sizeBytes, RoutingResult route, @Nullable MulticastAccounts exchange) {
        return deferrer == null ? null : deferrer.divert(address, sizeBytes, route, exchange);
    }

    /** Removes and returns the blocked requests with this key, without completing them. */
    List<AdmissionRequest> withdraw(Object key) {
        List<BlockedRequest> all = List.copyOf(blockedRequests(key));
        all.forEach(blocked -> unblock(blocked, new ArrayDeque<>()));
        return all.stream().map(BlockedRequest::request).toList();
    }

    public void cancel(Object key) {
        List.copyOf(blockedRequests(key)).forEach(blocked -> end(blocked, AdmissionRequest::onCancelled));
    }

    /** The blocked requests with this key, in submission order. */
    public Collection<BlockedRequest> blockedRequests(Object key) {
        ProducerWaitQueue queue = waitQueues.get(key);
        return queue == null ? List.of() : queue.requests();
    }

    public List<BlockedRequest> blockedRequests() {
        return waitQueues.values().stream().flatMap(queue -> queue.requests().stream()).toList();
    }

    /** Cancels all blocked requests and returns their number. */
    public int close() {
        List<BlockedRequest> ended = blockedRequests().stream().filter(each -> !each.isAdmitting()).toList();
        waitQueues.values().forEach(waitQueue -> {
            waitQueue.clear();
            recordUnblocked(waitQueue);
        });
        waitQueues.clear();
        // Unblock all requests before running their callbacks, which may re-enter.
        ended.forEach(BlockedRequest::unblock);
        ended.forEach(blocked -> blocked.request().onCancelled());
        return ended.size();
    }
}
