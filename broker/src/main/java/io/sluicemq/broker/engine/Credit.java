package io.sluicemq.broker.engine;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.CreditLine;
import io.sluicemq.api.Death;
import io.sluicemq.api.Message;
import io.sluicemq.api.MessageFormat;
import io.sluicemq.api.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Capacity reserved in advance for one producer, in every account of its {@link CreditPlan}. A publish covered by the
 * reservation does not touch the accounts. Owned by the session's loop.
 *
 * <p>A request takes free capacity. If there is none, a producer without credit blocks at a gate like a publish. A
 * producer with credit retries after spending half of it, so it never waits while holding capacity.
 *
 * <p>When other producers are blocked, credit above the fair share is revoked immediately, and all credit after
 * {@value #IDLE_MILLIS} ms without a publish. An idle producer restarts with one message and doubles its limit each
 * time it uses its credit. Idle producers therefore reserve little, and scarce capacity rotates among them.
 *
 * <p>Invariants: each account of the plan has exactly this reservation's charge reserved, and a non-empty reservation
 * is registered in {@link Credits}. While another producer waits for that capacity, an idle check is scheduled or a
 * recall is in flight. Nothing is reserved while this producer's request or message waits at a gate.
 */
@LoopOwned
final class Credit implements CreditLine {

    private static final long IDLE_MILLIS = 100;
    private static final int MOST = 1 << 30;
    private static final int NEVER = -1;
    private static final long IDLE_NANOS = TimeUnit.MILLISECONDS.toNanos(IDLE_MILLIS);

    private final ConnectedClient client;
    private final LoopContext context;
    private final Producer producer;
    private final Sink sink;
    /** An empty message used to look up the producer's route. */
    private final Message example;

    private RoutingTable<QueueProxy> table;
    private CreditPlan plan = new CreditPlan(Route.NOWHERE, null);
    private boolean listed;
    /** The producer's credit; {@code reserved} of these messages are backed by capacity. */
    private int messages;

    private int reserved;
    /** Total bytes reserved. */
    private long bytes;
    /** The expected message size in the last request. */
    private long bytesEach = 1;

    /** Messages requested but not yet granted. */
    private int asked;

    private long askedNanos;

    /** The request submitted for admission, or null. */
    private Request request;
    /** An unsatisfied request is retried when the credit falls to this value. */
    private int retryAt = NEVER;
    /** The credit limit; reset to 1 when idle credit is revoked. */
    private int most = MOST;
    /** Whether the producer has published since {@code max} last changed. */
    private boolean grows;

    private boolean asking;
    private int grantedNow;
    private int toTellGranted;
    private int toTellRevoked;
    private boolean telling;

    private boolean used;
    private long activeNanos;
    private Loop.Timer idleTimer;
    /** Whether the block timeout expired while waiting for credit; the next message inherits that wait. */
    private boolean overdue;

    private long overdueNanos;
    private boolean closed;

    Credit(ConnectedClient client, String exchange, String routingKey, Producer producer, Sink sink) {
        this.client = client;
        this.context = client.context();
        this.producer = producer;
        this.sink = sink;
        this.example = new Message(
                Example.FORMAT, exchange, routingKey, List.of(), new byte[0], new byte[0], false, 0, Message.NO_TTL,
                null);
        host().creditLines(1);
        context.credits.opened(this);
    }

    VirtualHost host() {
        return client.host();
    }

    // ---- called by the protocol

    @Override
    public int ask(int more, long expectedBytes) {
        context.loop.assertCurrent();
        if (more < 1 || expectedBytes < 1) {
            throw new IllegalArgumentException("invalid credit request: " + more + " x " + expectedBytes + " bytes");
        }
        if (closed || isAsking()) {
            throw new IllegalStateException(this + (closed ? " is closed" : " already has a pending request"));
        }
        bytesEach = expectedBytes;
        follow();
        giveBackSpare();
        asked = more;
        asking = true;
        grantedNow = 0;
        try {
            tryToGet();
        } finally {
            asking = false;
        }
        return grantedNow;
    }

    @Override
    public boolean isLimited() {
        context.loop.assertCurrent();
        follow();
        return !plan.isEmpty();
    }

    @Override
    public boolean isAsking() {
        return asked > 0 || toTellGranted > 0;
    }

    @Override
    public int messages() {
        return messages;
    }

    @Override
    public void forgo(int count) {
        context.loop.assertCurrent();
        int fewer = Math.min(count, messages);
        int ofReserved = Math.min(fewer, reserved);
        if (ofReserved > 0) {
            giveBack(ofReserved, bytesOf(ofReserved));
        }
        messages -= fewer;
        if (messages <= retryAt) {
            planTelling();
        }
    }

    @Override
    public void close() {
        context.loop.assertCurrent();
        if (closed) {
            return;
        }
        closed = true;
        if (idleTimer != null) {
            idleTimer.cancel();
        }
        withdraw();
        giveBack(reserved, bytes);
        messages = 0;
        context.credits.closed(this);
        host().creditLines(-1);
        client.closed(this);
        producer.credit(null);
    }

    // ---- spending credit

    /** Spends one credit. Returns which targets have capacity reserved, or null if the message needs admission. */
    boolean[] spend(int sizeBytes, Route route, Account exchange) {
        if (messages == 0) {
            return null;
        }
        if (host().table() != table) {
            follow();
            if (messages == 0) {
                // The new route has no capacity: spend this credit anyway and revoke the rest.
                messages = 1;
                toTellRevoked--;
            }
        }
        if (reserved == 0) {
            spendOne();
            return null;
        }
        if (!plan.covers(route, exchange)) {
            spendElsewhere();
            follow();
            return null;
        }
        if (sizeBytes > bytes && !reserveMore(sizeBytes - bytes)) {
            spendBehindOthers();
            return null;
        }
        bytes -= sizeBytes;
        reserved--;
        if (reserved == 0) {
            giveBack(0, bytes);
        }
        spendOne();
        return plan.reserved();
    }

    /** Spends one credit on a message that does not use the reserved capacity. */
    void spendElsewhere() {
        if (messages > 0) {
            if (reserved > 0) {
                giveBack(1, bytesOf(1));
            }
            spendOne();
        }
    }

    /** Spends one credit on a message that must block, and revokes the rest. */
    void spendBehindOthers() {
        if (messages > 0) {
            giveBack(reserved, bytes);
            int rest = messages - 1;
            messages = 1;
            spendOne();
            tellRevoked(rest);
        }
    }

    private void spendOne() {
        used = true;
        grows = true;
        messages--;
        if (messages <= retryAt) {
            planTelling();
        }
    }

    boolean isOverdue() {
        return overdue;
    }

    /** Clears the timeout flag and returns the time at which the producer blocked. */
    long takeOverdueNanos() {
        overdue = false;
        return overdueNanos;
    }

    // ---- reserved capacity

    /** Reserves extra bytes, all or nothing, for a message larger than expected. */
    private boolean reserveMore(long moreBytes) {
        Request more = new Request(0);
        more.extraBytes = moreBytes;
        if (more.reserve(context.loop, null) != null || more.isNeedless) {
            return false;
        }
        bytes += moreBytes;
        return true;
    }

    private void giveBack(int fewerMessages, long fewerBytes) {
        reserved -= fewerMessages;
        bytes -= fewerBytes;
        if (fewerMessages > 0 || fewerBytes > 0) {
            for (QueueProxy target : plan.held()) {
                target.queue().account().unreserve(context.loop, fewerBytes, fewerMessages, null);
            }
            Account exchange = plan.heldExchange();
            if (exchange != null) {
                exchange.unreserve(
                        context.loop, plan.bytesIn(exchange, fewerBytes, fewerMessages), fewerMessages, null);
            }
        }
        unlistIfEmpty();
    }

    /** Releases bytes left over because messages were smaller than expected. */
    private void giveBackSpare() {
        if (reserved > 0 && bytes > reserved * bytesEach) {
            giveBack(0, bytes - reserved * bytesEach);
        }
    }

    private void list() {
        if (!listed) {
            listed = true;
            for (Account account : plan.accounts()) {
                context.credits.holds(account, this);
            }
        }
    }

    private void unlistIfEmpty() {
        if (listed && reserved == 0 && bytes == 0) {
            listed = false;
            for (Account account : plan.accounts()) {
                context.credits.holdsNoMore(account, this);
            }
        }
    }

    long heldBytes(Account account) {
        return plan.bytesIn(account, bytes, reserved);
    }

    long heldMessages(Account account) {
        return plan.messagesIn(account, reserved);
    }


    void routesChanged() {
        follow();
    }

    /** Moves the reservation to the current route and limits, revoking credit that no longer fits. */
    private void follow() {
        RoutingTable<QueueProxy> now = host().table();
        Route route = client.routeFor(example);
        table = now;
        Account exchange = host().exchangeAccount(example.exchange());
        if (plan.isFor(route, exchange)) {
            return;
        }
        int waiting = request == null ? 0 : asked;
        if (waiting > 0) {
            withdraw();
        }
        boolean wasEmpty = plan.isEmpty();
        int had = wasEmpty ? messages : reserved;
        giveBack(reserved, bytes);
        messages -= had;
        plan = new CreditPlan(route, exchange);
        if (had > 0) {
            int found = plan.isEmpty() ? had : new Request(had).reserveNow();
            messages += found;
            tellRevoked(had - found);
            watchIfWaited();
        }
        if (retryAt != NEVER) {
            retryAt = messages;
            planTelling();
        }
        if (waiting > 0) {
            asked = waiting;
            if (plan.isEmpty()) {
                granted(asked);
            } else {
                stand(askedNanos);
            }
        }
    }

    // ---- acquiring credit

    /** Grants as much of the request as fits, or waits for capacity. */
    private void tryToGet() {
        retryAt = NEVER;
        if (context.shortage() != null) {
            context.credits.awaitResources(this);
            return;
        }
        if (grows) {
            grows = false;
            most = (int) Math.min(MOST, most * 2L);
        }
        if (plan.isEmpty()) {
            granted(asked);
        } else if (messages == 0) {
            stand(context.loop.nanoTime());
        } else {
            int found = most > messages ? new Request(Math.min(asked, most - messages)).reserveNow() : 0;
            if (found > 0) {
                granted(found);
            } else {
                retryAt = messages / 2;
            }
        }
    }

    private void stand(long sinceNanos) {
        askedNanos = sinceNanos;
        request = new Request(Math.min(asked, most));
        client.entrance().enter(request, this, sinceNanos);
    }

    private void withdraw() {
        request = null;
        asked = 0;
        retryAt = NEVER;
        client.entrance().withdraw(this);
        context.credits.awaitsResourcesNoMore(this);
    }

    void resourcesRecovered() {
        tryToGet();
    }

    private void granted(int count) {
        request = null;
        asked = 0;
        messages += count;
        activeNanos = context.loop.nanoTime();
        used = false;
        if (asking) {
            grantedNow += count;
        } else {
            toTellGranted += count;
            planTelling();
        }
        watchIfWaited();
    }

    private void tellRevoked(int count) {
        if (count > 0) {
            toTellRevoked += count;
            planTelling();
        }
    }

    private void planTelling() {
        if (!telling) {
            telling = true;
            context.loop.atTurnEnd(this::tell);
        }
    }

    /** Runs at the end of the iteration, so that the protocol is never called re-entrantly. */
    private void tell() {
        telling = false;
        int granted = toTellGranted;
        int revoked = toTellRevoked;
        toTellGranted = 0;
        toTellRevoked = 0;
        if (granted > 0 && !closed) {
            sink.granted(granted);
        }
        if (revoked > 0 && !closed) {
            sink.revoked(revoked);
        }
        if (messages <= retryAt && !closed) {
            tryToGet();
        }
    }

    // ---- revoking credit

    /** Called when a producer blocks on an account of this reservation, or the account's limits change. */
    void recall(Account account) {
        if (!plan.isAsLimited()) {
            follow();
        }
        if (reserved > 0 && plan.holdsIn(account) && account.isWaited()) {
            if (isIdle()) {
                revokeIdle();
                return;
            }
            long part = Math.max(1, account.fairPartOfAll(
                    plan.bytesIn(account, bytesEach, 1), plan.messagesIn(account, 1)));
            if (reserved > part) {
                revoke(reserved - (int) part);
            }
            watch();
        }
    }

    private void revoke(int count) {
        giveBack(count, bytesOf(count));
        messages -= count;
        tellRevoked(count);
    }

    /** The proportional share of the reserved bytes, computed without overflow. */
    private long bytesOf(int count) {
        return bytes / reserved * count + bytes % reserved * count / reserved;
    }

    private void revokeIdle() {
        most = 1;
        grows = false;
        revoke(reserved);
    }

    private boolean isIdle() {
        long now = context.loop.nanoTime();
        if (used) {
            used = false;
            activeNanos = now;
        }
        return now - activeNanos >= IDLE_NANOS;
    }

    private void watchIfWaited() {
        if (reserved > 0) {
            for (Account account : plan.accounts()) {
                if (account.isWaited()) {
                    watch();
                    return;
                }
            }
        }
    }

    private void watch() {
        if (idleTimer == null) {
            long left = activeNanos + IDLE_NANOS - context.loop.nanoTime();
            idleTimer = context.loop.schedule(Math.max(0, left), this::look);
        }
    }

    private void look() {
        idleTimer = null;
        for (Account account : plan.accounts()) {
            if (reserved > 0 && account.isWaited()) {
                if (isIdle()) {
                    revokeIdle();
                } else {
                    watch();
                }
                return;
            }
        }
    }


    @Override
    public String toString() {
        return "credit of " + producer.description();
    }

    /** Requests capacity for as many messages as fit, and at least one. */
    private final class Request extends Arrival {

        private final CreditPlan where = plan;
        private final int wanted;
        private final long each = bytesEach;
        /** The number of messages in the current attempt. */
        private int size = 1;
        /** Additional bytes for a message that already has a reservation. */
        private long extraBytes;

        /** Whether a target would reject or drop the message. */
        private boolean isRefused;
        /** Whether a target no longer needs a reservation, in which case none is kept. */
        private boolean isNeedless;

        /** @param wanted the number of messages, or 0 to reserve only extra bytes */
        Request(int wanted) {
            super(plan.held(), commons(plan.heldExchange()));
            this.wanted = wanted;
            if (wanted == 0) {
                size = 0;
            }
        }

        @Override
        Account reserve(Loop here, Account.Pool pool) {
            list();
            if (wanted > 0) {
                size = most(pool);
            }
            Account lacking = super.reserve(here, pool);
            if (lacking != null && size > 1) {
                size = 1;
                lacking = super.reserve(here, pool);
            }
            if (lacking == null && !isAllNeeded()) {
                // Limits or policies changed since the plan was created; the recall is still in flight.
                giveBack(here, pool);
                isNeedless = true;
            }
            if (lacking != null || isNeedless) {
                unlistIfEmpty();
            }
            return lacking;
        }

        private boolean isAllNeeded() {
            QueueProxy[] targets = targets();
            for (int i = 0; i < targets.length; i++) {
                if (!isReserved(i) || !CreditPlan.waits(targets[i].queue().account())) {
                    return false;
                }
            }
            return where.heldExchange() == null || CreditPlan.waits(where.heldExchange());
        }

        private int most(Account.Pool pool) {
            long most = wanted;
            for (Account account : where.accounts()) {
                long accountBytes = where.bytesIn(account, each, 1);
                long accountMessages = where.messagesIn(account, 1);
                most = Math.min(most, pool != null && pool.isOf(account)
                        ? pool.times(accountBytes, accountMessages)
                        : account.fairPartOfFree(accountBytes, accountMessages));
            }
            return (int) Math.max(1, most);
        }

        /** Reserves without blocking and returns the number of messages reserved. */
        int reserveNow() {
            if (reserve(context.loop, null) != null) {
                return 0;
            }
            keep();
            return size;
        }

        private void keep() {
            if (isRefused && !isNeedless) {
                giveBack(context.loop, null);
                unlistIfEmpty();
            } else if (!isNeedless) {
                reserved += size;
                bytes += size * each;
            }
        }

        @Override
        void admitted() {
            keep();
            granted(size);
        }

        /** Grants one unreserved credit, so that the producer sends a message and sees its outcome. */
        @Override
        void refused(BrokerError error) {
            unlistIfEmpty();
            granted(1);
        }

        @Override
        void heldTooLong(Account account) {
            overdue = true;
            overdueNanos = sinceNanos();
            refused(account.heldTooLong());
        }

        @Override
        void droppedFor(int target, Account full) {
            isRefused = true;
        }

        @Override
        QueueProxy[] droppedFor(Account exchange) {
            isRefused = true;
            return Route.NOWHERE.targets();
        }

        @Override
        long bytes(int target) {
            return size * each + extraBytes;
        }

        @Override
        long messages(int target) {
            return size;
        }

        @Override
        long commonBytes(Account exchange) {
            return where.bytesIn(exchange, size * each + extraBytes, size);
        }

        @Override
        long commonMessages(Account exchange) {
            return size;
        }

        @Override
        boolean isIn(Account exchange) {
            return !isRefused;
        }

        @Override
        long wantedBytes(Account account) {
            return where.bytesIn(account, each, 1) * wanted;
        }

        @Override
        long wantedMessages(Account account) {
            return where.messagesIn(account, wanted);
        }

        @Override
        int publishes() {
            return 0;
        }

        @Override
        long memoryBytes() {
            return 0;
        }

        @Override
        Producer producer() {
            return null;
        }

        @Override
        void waits(Account where) {}

        @Override
        void dropped() {
            unlistIfEmpty();
        }
    }

    /** The probe has no content; only its exchange and routing key matter. */
    private enum Example implements MessageFormat {
        FORMAT;

        @Override
        public Map<String, Object> headers(Message message) {
            return Map.of();
        }

        @Override
        public List<Death> claimedDeaths(Message message) {
            return List.of();
        }

        @Override
        public String originalExpiration(Message message) {
            return null;
        }
    }
}
