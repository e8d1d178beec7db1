package io.sluicemq.broker.memory;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.metrics.LoopCounters;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * One loop's part of the budget for input that is not yet in a queue: unread socket buffers, incomplete frames and
 * bodies, queued commands, blocked publishes and uncommitted sends. Owned by that loop.
 *
 * <p>While the budget is exceeded, it restricts the virtual hosts that hold more than an equal part of it. Their
 * connections read in small steps. One that exceeds its equal share moves what it can to the journal, and then needs a
 * turn to continue. It keeps the turn until it is within its share again, so turns cannot accumulate memory.
 *
 * <p>Invariant: a virtual host in which a connection waits has a connection with a turn, which this budget never pauses.
 * Incomplete messages therefore cannot deadlock, and a stalled client delays only its own virtual host. While all turns
 * of a virtual host belong to producers of full addresses, it has an extra turn for its other connections.
 */
@LoopOwned
public final class InputBudget {

    private static final int MIN_READ_BYTES = 2048;
    private static final long MIN_SHARE_BYTES = 4096;
    /** The memory that a connection needs to complete one message or chunk: a frame and a body buffer. */
    private static final long TURN_BYTES = 256 << 10;
    private static final long SWEEP_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** A connection. Its methods are called in separate tasks, or from {@link Account#check}. */
    public interface Holder {

        /** Moves as much input to the journal as possible. */
        void spill();

        /** Stops reading (true) or continues. The values alternate. */
        void onInputWait(boolean waiting);

        /** Whether it has input that only the consumers of a full address can release. */
        boolean awaitsConsumers();
    }

    private static final class Tenant {
        final Set<Account> accounts = new LinkedHashSet<>();
        final Set<Account> turns = new LinkedHashSet<>();
        final Set<Account> waiting = new LinkedHashSet<>();
        long bytes;
    }

    private final Loop loop;
    private final MemoryBudget budget;
    private final LoopCounters counters;
    private final Map<String, Tenant> tenants = new LinkedHashMap<>();
    private long limitBytes;
    private long usedBytes;
    private int accounts;
    private int turns;
    private boolean dispatchScheduled;
    private boolean sweepScheduled;

    InputBudget(Loop loop, MemoryBudget budget, LoopCounters counters) {
        this.loop = loop;
        this.budget = budget;
        this.counters = counters;
    }

    /** Opens a connection's account, which {@link Account#close} must end. */
    public Account open(String virtualHost, Holder holder) {
        limitBytes = Math.max(TURN_BYTES, budget.perLoop(budget.limits().bufferedInputBytes()));
        Account account = new Account(virtualHost, tenants.computeIfAbsent(virtualHost, _ -> new Tenant()), holder);
        account.tenant.accounts.add(account);
        accounts++;
        return account;
    }

    /** Whether half of the budget is used, so that input which may stay for long should go to the journal at once. */
    public boolean isTight() {
        return usedBytes > limitBytes / 2;
    }

    private boolean restricts(Tenant tenant) {
        return usedBytes > limitBytes && tenant.bytes > limitBytes / tenants.size();
    }

    /** Connections that arrived early may hold larger shares, so the share is minimal once those add up too far. */
    private long shareBytes() {
        return usedBytes > 2 * limitBytes ? MIN_SHARE_BYTES : Math.max(MIN_SHARE_BYTES, limitBytes / accounts);
    }

    private boolean hasFreeTurn(Tenant tenant) {
        return tenant.turns.isEmpty() || turns < Math.max(2, limitBytes / 2 / TURN_BYTES);
    }

    private void scheduleDispatch() {
        if (!dispatchScheduled) {
            dispatchScheduled = true;
            loop.execute(this::dispatch);
        }
    }

    private void dispatch() {
        dispatchScheduled = false;
        for (Tenant tenant : List.copyOf(tenants.values())) {
            List.copyOf(tenant.turns).stream().filter(each -> !each.exceedsShare()).forEach(Account::endTurn);
            for (Account next : List.copyOf(tenant.waiting)) {
                if (!next.exceedsShare() || next.takeTurn()) {
                    tenant.waiting.remove(next);
                    next.holder.onInputWait(false);
                }
            }
        }
    }

    /** Reaches the connections that became idle with much input before the budget was exceeded. */
    private void sweep() {
        sweepScheduled = false;
        for (Account each : tenants.values().stream().flatMap(tenant -> tenant.accounts.stream()).toList()) {
            if (isTight() && each.bytes > shareBytes()) {
                each.holder.spill();
            }
        }
    }

    /** The input of one connection. It does not charge message memory; the caller does. */
    public final class Account {

        private final String virtualHost;
        private final Tenant tenant;
        private final Holder holder;
        private long bytes;
        private boolean closed;
        private boolean hasExtraTurn;

        private Account(String virtualHost, Tenant tenant, Holder holder) {
            this.virtualHost = virtualHost;
            this.tenant = tenant;
            this.holder = holder;
        }

        public String virtualHost() {
            return virtualHost;
        }

        /** Records a change. Does nothing once the account is closed. */
        public void adjust(long deltaBytes) {
            if (!closed) {
                bytes += deltaBytes;
                tenant.bytes += deltaBytes;
                usedBytes += deltaBytes;
                counters.add(Counter.INPUT_BYTES, deltaBytes);
                if (deltaBytes < 0 && turns > 0) {
                    scheduleDispatch();
                }
            }
        }

        /** Returns the most bytes that the connection should read before the next {@link #check}. */
        public int maxReadBytes() {
            return !closed && restricts(tenant)
                    ? Math.clamp(shareBytes() / 2, MIN_READ_BYTES, Integer.MAX_VALUE)
                    : Integer.MAX_VALUE;
        }

        /** Makes the connection spill or wait if it holds too much. Call after each read has been processed. */
        public void check() {
            if (usedBytes <= limitBytes) {
                return;
            }
            if (!sweepScheduled) {
                sweepScheduled = true;
                loop.schedule(SWEEP_DELAY_NANOS, InputBudget.this::sweep);
            }
            if (exceedsShare()) {
                holder.spill();
            }
            if (!exceedsShare() || (hasExtraTurn && holder.awaitsConsumers())) {
                endTurn();
            }
            if (tenant.turns.contains(this)) {
                if (!tenant.waiting.isEmpty() && holder.awaitsConsumers()) {
                    scheduleDispatch(); // the extra turn may be due
                }
            } else if (exceedsShare() && !(tenant.waiting.isEmpty() && takeTurn()) && tenant.waiting.add(this)) {
                holder.onInputWait(true);
                scheduleDispatch();
            }
        }

        private boolean exceedsShare() {
            return !closed && restricts(tenant) && bytes > shareBytes();
        }

        private boolean takeTurn() {
            boolean extra = !hasFreeTurn(tenant);
            if (extra && (holder.awaitsConsumers()
                    || !tenant.turns.stream().allMatch(each -> each.holder.awaitsConsumers()))) {
                return false;
            }
            hasExtraTurn = extra;
            tenant.turns.add(this);
            turns++;
            return true;
        }

        private void endTurn() {
            if (tenant.turns.remove(this)) {
                hasExtraTurn = false;
                turns--;
                scheduleDispatch();
            }
        }

        /** Names the connection that holds the most input among those for whose turn this one waits. */
        public String describeHolder() {
            return tenant.turns.stream().max(Comparator.comparingLong(each -> each.bytes))
                    .map(each -> "connection " + each.holder + " (" + (each.bytes >> 10) + " KiB of the "
                            + (tenant.bytes >> 10) + " KiB of input that this virtual host holds)")
                    .orElse("other connections of this virtual host");
        }

        public void close() {
            adjust(-bytes);
            closed = true;
            endTurn();
            if (turns > 0) {
                scheduleDispatch(); // the shares of the others grow
            }
            tenant.waiting.remove(this);
            tenant.accounts.remove(this);
            accounts--;
            if (tenant.accounts.isEmpty()) {
                tenants.remove(virtualHost);
            }
        }
    }
}
