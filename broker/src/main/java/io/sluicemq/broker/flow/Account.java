package io.sluicemq.broker.flow;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Hold;
import io.sluicemq.base.Allowance;
import io.sluicemq.base.Count;
import io.sluicemq.base.Loop;
import io.sluicemq.base.Published;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Tracks the bytes and messages held by a queue, exchange or virtual host against its limits. Capacity is reserved
 * before a message is admitted; releasing it wakes the producers blocked at the {@link Gate}.
 *
 * <p>Any event loop may reserve, release and read. Only the home loop changes limits and uses the gate. Invariant:
 * stored plus reserved usage never exceeds a limit, unless the limit was lowered.
 */
public final class Account {

    /** The type of resource being accounted. */
    public enum Kind {
        QUEUE("queue"),
        EXCHANGE("exchange"),
        VIRTUAL_HOST("virtual host");

        private final String word;

        Kind(String word) {
            this.word = word;
        }

        public String word() {
            return word;
        }
    }

    /** Capacity granted to a blocked requester and not yet used. Owned by the requester's loop. */
    public static final class Pool {
        private final Account account;
        private long bytes;
        private long messages;

        public Pool(Account account, long bytes, long messages) {
            this.account = account;
            this.bytes = bytes;
            this.messages = messages;
        }

        public boolean isOf(Account other) {
            return account == other;
        }

        /** Returns how many requests of this size the grant covers. */
        public long times(long bytesEach, long messagesEach) {
            return Math.min(bytesEach == 0 ? Long.MAX_VALUE : bytes / bytesEach, messages / messagesEach);
        }

        boolean take(long neededBytes, long neededMessages) {
            if (bytes < neededBytes || messages < neededMessages) {
                return false;
            }
            bytes -= neededBytes;
            messages -= neededMessages;
            return true;
        }

        private void put(long unusedBytes, long unusedMessages) {
            bytes += unusedBytes;
            messages += unusedMessages;
        }

        /** Releases the unused capacity. */
        public void close(Loop here) {
            if (bytes > 0 || messages > 0) {
                account.give(here, bytes, messages);
                bytes = 0;
                messages = 0;
            }
        }
    }

    /** The limits without temporary overrides, and a description of the slow consumer causing one, or null. */
    private record Lasting(AddressLimits limits, String heldFor) {}

    private final Kind kind;
    private final String name;
    private final String virtualHost;
    private final Account parent;
    private final Loop home;
    private final Allowance room;
    private final Published<AddressLimits> limits;
    private final Published<Lasting> lasting;
    private final Gate gate;
    private final Count dropped = new Count();
    private final Count refused = new Count();

    /** @param home the loop that owns the gate; for a queue's account, the queue's loop */
    public Account(Kind kind, String name, String virtualHost, Account parent, Loop home, AddressLimits limits) {
        this.kind = kind;
        this.name = name;
        this.virtualHost = virtualHost;
        this.parent = parent;
        this.home = home;
        this.room = new Allowance(kind != Kind.QUEUE || parent != null);
        this.limits = new Published<>(limits);
        this.lasting = new Published<>(new Lasting(limits, null));
        this.gate = new Gate(this, room, home);
        apply(limits);
    }


    /** The enclosing account whose limits also apply, or null. */
    public Account parent() {
        return parent;
    }

    public Kind kind() {
        return kind;
    }

    public String name() {
        return name;
    }

    public String virtualHost() {
        return virtualHost;
    }

    public Loop home() {
        return home;
    }

    public AddressLimits limits() {
        return limits.get();
    }

    /** Use on the home loop only. */
    public Gate gate() {
        return gate;
    }

    public boolean isWaited() {
        return room.isWaited();
    }

    public long usedBytes() {
        return room.usedBytes();
    }

    public long usedMessages() {
        return room.usedMessages();
    }

    /** The highest byte usage since the account first had a limit. */
    public long highestBytes() {
        return room.highestBytes();
    }

    // ---- limits

    /** Changes the limits and re-evaluates blocked requests. Home loop only. */
    public void limits(AddressLimits next) {
        change(next, new Lasting(next, null));
    }

    /**
     * Applies temporary limits while a consumer is slow.
     *
     * @param inTheLongRun the regular limits; requests that exceed them are rejected instead of blocked
     * @param heldFor a noun phrase that completes "blocked by"
     */
    public void limits(AddressLimits next, AddressLimits inTheLongRun, String heldFor) {
        change(next, new Lasting(inTheLongRun, heldFor));
    }

    /** The limits without temporary overrides. */
    public AddressLimits lastingLimits() {
        return lasting.get().limits;
    }

    private void change(AddressLimits next, Lasting inTheLongRun) {
        home.assertCurrent();
        Lasting before = lasting.get();
        if (inTheLongRun.equals(before) && next.equals(limits.get())) {
            return;
        }
        lasting.publish(inTheLongRun); // first: a request that fails the effective limits reads these next
        if (next.equals(limits.get()) && inTheLongRun.limits.equals(before.limits)) {
            return; // only the description changed
        }
        limits.publish(next);
        apply(next);
        if (!gate.isEmpty()) {
            // Retry every request: the policy or the block timeout may have changed.
            gate.reconsider();
        }
        if (room.holders() > 0) {
            gate.recall();
        }
    }

    private void apply(AddressLimits next) {
        room.limits(mostBytes(next), mostMessages(next));
    }

    private static long mostBytes(AddressLimits limits) {
        return switch (limits.policy()) {
            case BLOCK, FAIL, DROP -> limit(limits.maxBytes());
            case PAGE -> limit(limits.pageLimitBytes());
            case RING -> Allowance.UNLIMITED; // the queue evicts messages instead
        };
    }

    private static long mostMessages(AddressLimits limits) {
        return switch (limits.policy()) {
            case BLOCK, FAIL, DROP -> limit(limits.maxMessages());
            case PAGE, RING -> Allowance.UNLIMITED;
        };
    }

    private static long limit(long configured) {
        return configured == AddressLimits.NONE ? Allowance.UNLIMITED : configured;
    }

    /** Whether usage exceeds a limit, which is possible after the limit was lowered. */
    public boolean isExceeded() {
        return room.usedBytes() > room.maxBytes() || room.usedMessages() > room.maxMessages();
    }

    /** Whether incoming messages need a reservation. */
    public boolean isLimited() {
        return room.isLimited() || parent != null;
    }

    // ---- reservation

    /**
     * Reserves capacity in both this account and its parent, or in neither.
     *
     * @param pool capacity already granted to the caller, or null
     * @param turns accounts whose gates have already served this request, where it may bypass other waiters
     * @return null on success, otherwise the account that is full
     */
    public Account reserve(Loop here, long bytes, long messages, Pool pool, Set<Account> turns) {
        if (!take(here, bytes, messages, pool, turns)) {
            return this;
        }
        if (parent != null && !parent.take(here, bytes, messages, pool, turns)) {
            giveBack(here, bytes, messages, pool);
            return parent;
        }
        return null;
    }

    /** Reverses {@link #reserve}; pass the same grant. */
    public void unreserve(Loop here, long bytes, long messages, Pool pool) {
        giveBack(here, bytes, messages, pool);
        if (parent != null) {
            parent.giveBack(here, bytes, messages, pool);
        }
    }

    private boolean take(Loop here, long bytes, long messages, Pool pool, Set<Account> turns) {
        if (pool != null && pool.account == this) {
            return pool.take(bytes, messages);
        }
        Allowance.Attempt attempt =
                turns.contains(this) ? room.tryTakeAhead(bytes, messages) : room.tryTake(bytes, messages);
        if (attempt == Allowance.Attempt.REFUSED_TELL) {
            here.send(home, gate::plan);
        }
        return attempt == Allowance.Attempt.TAKEN;
    }

    private void giveBack(Loop here, long bytes, long messages, Pool pool) {
        if (pool != null && pool.account == this) {
            pool.put(bytes, messages);
        } else {
            give(here, bytes, messages);
        }
    }

    /** Home loop only. */
    public void stored(long bytes, long messages) {
        room.take(bytes, messages);
        if (parent != null) {
            parent.room.take(bytes, messages);
        }
    }

    /** Whether the request would fit if the account were empty. */
    public boolean everFits(long bytes, long messages) {
        AddressLimits all = lastingLimits();
        return bytes <= mostBytes(all) && messages <= mostMessages(all);
    }

    // ---- producer credit

    /**
     * Adjusts the number of producers holding credit, from any loop. A producer must register before reserving, so that
     * when others are blocked its reservation is either denied or recalled.
     */
    public void creditLines(int difference) {
        room.holders(difference);
    }

    public int creditLines() {
        return room.holders();
    }

    /** Returns how many requests of this size fit in one credit holder's share of the free capacity. */
    public long fairPartOfFree(long bytesEach, long messagesEach) {
        return fairPart(room.usedBytes(), room.usedMessages(), room.holders(), bytesEach, messagesEach);
    }

    /** Like {@link #fairPartOfFree}, but divides the total capacity among the credit holders and one waiter. */
    public long fairPartOfAll(long bytesEach, long messagesEach) {
        return fairPart(0, 0, room.holders() + 1, bytesEach, messagesEach);
    }

    private long fairPart(long usedBytes, long usedMessages, int parts, long bytesEach, long messagesEach) {
        return Math.min(
                times(room.maxBytes(), usedBytes, parts, bytesEach),
                times(room.maxMessages(), usedMessages, parts, messagesEach));
    }

    private static long times(long limit, long used, int parts, long each) {
        return limit == Allowance.UNLIMITED || each == 0
                ? Long.MAX_VALUE
                : Math.max(0, limit - used) / Math.max(1, parts) / each;
    }


    /** Releases stored or reserved capacity here and in the parent. */
    public void left(Loop here, long bytes, long messages) {
        give(here, bytes, messages);
        if (parent != null) {
            parent.give(here, bytes, messages);
        }
    }

    private void give(Loop here, long bytes, long messages) {
        if (room.give(bytes, messages)) {
            here.send(home, gate::plan);
        }
    }

    /** Removes the limits, unblocking all waiters. Home loop only. */
    public void end() {
        limits(AddressLimits.UNLIMITED);
    }


    /** Whether the ring policy must evict messages to admit this amount. */
    public boolean overflowsWith(long bytes, long messages) {
        AddressLimits now = limits.get();
        return now.policy() == FullPolicy.RING
                && (now.maxBytes() != AddressLimits.NONE && room.usedBytes() + bytes > now.maxBytes()
                        || now.maxMessages() != AddressLimits.NONE
                                && room.usedMessages() + messages > now.maxMessages());
    }

    // ---- statistics, updated from any loop

    public void droppedByPolicy() {
        dropped.add(1);
    }

    public void refusedByPolicy() {
        refused.add(1);
    }

    public long droppedMessages() {
        return dropped.sum();
    }

    public long refusedMessages() {
        return refused.sum();
    }

    // ---- diagnostics

    /** Describes the cause of blocking: a limit such as {@code max-size-messages 20}, or a slow consumer. */
    public String waitsFor() {
        String heldFor = heldFor();
        return heldFor != null ? heldFor : inWords(limits.get());
    }

    /** Describes the slow consumer that blocks producers; null if there is none or a base limit is also reached. */
    private String heldFor() {
        Lasting now = lasting.get();
        boolean full = room.usedBytes() >= mostBytes(now.limits) || room.usedMessages() >= mostMessages(now.limits);
        return full ? null : now.heldFor;
    }

    private String reason() {
        String heldFor = heldFor();
        return heldFor != null ? "producers are blocked by " + heldFor : inWords(limits.get()) + " is reached";
    }

    private String inWords(AddressLimits now) {
        String whose = kind == Kind.VIRTUAL_HOST ? "virtual-host-limits " : "";
        if (now.policy() == FullPolicy.PAGE && now.pageLimitBytes() != AddressLimits.NONE) {
            return "page-limit-bytes " + now.pageLimitBytes();
        }
        boolean byMessages = now.maxMessages() != AddressLimits.NONE
                && (now.maxBytes() == AddressLimits.NONE || room.usedMessages() >= now.maxMessages());
        return whose + (byMessages ? "max-messages " + now.maxMessages() : "max-size-bytes " + now.maxBytes());
    }

    public Hold hold() {
        return new Hold(name, virtualHost, waitsFor(), limits.get().closesChannel());
    }

    public BrokerError full() {
        return new BrokerError.AddressFull(name, virtualHost, reason());
    }

    public BrokerError heldTooLong() {
        return new BrokerError.AddressFull(
                name, virtualHost, reason() + ", and no capacity was freed within the hold-limit of "
                        + limits.get().holdLimitNanos() / 1_000_000 + " ms");
    }

    /** The error for a request whose caller stopped waiting after {@code nanos}. */
    public BrokerError noRoomWithin(long nanos) {
        String heldFor = heldFor();
        return new BrokerError.AddressFull(
                name, virtualHost,
                (heldFor != null ? "producers are blocked by " + heldFor : howFull())
                        + ", and no capacity was freed within " + nanos / 1_000_000 + " ms");
    }

    private String howFull() {
        AddressLimits now = lastingLimits();
        String whose = kind == Kind.VIRTUAL_HOST ? "virtual-host-limits " : "";
        List<String> parts = new ArrayList<>();
        if (now.maxMessages() != AddressLimits.NONE) {
            parts.add(room.usedMessages() + " of " + now.maxMessages() + " messages (" + whose + "max-messages)");
        }
        if (now.policy() == FullPolicy.PAGE && now.pageLimitBytes() != AddressLimits.NONE) {
            parts.add(room.usedBytes() + " of " + now.pageLimitBytes() + " bytes (page-limit-bytes)");
        } else if (now.maxBytes() != AddressLimits.NONE) {
            parts.add(room.usedBytes() + " of " + now.maxBytes() + " bytes (" + whose + "max-size-bytes)");
        }
        return kind.word() + " '" + name + "' holds " + String.join(" and ", parts)
                + (kind == Kind.VIRTUAL_HOST ? "" : ", policy " + now.policy().name().toLowerCase(Locale.ROOT));
    }

    /** The error for a request that can never fit. */
    public BrokerError tooLarge(long bytes, long messages) {
        return new BrokerError.AddressFull(
                name, virtualHost, "the limit is " + inWords(lastingLimits()) + ", but the request needs " + bytes + " bytes"
                        + (messages == 1 ? "" : " in " + messages + " messages"));
    }

    @Override
    public String toString() {
        return kind.word() + " '" + name + "' in vhost '" + virtualHost + "'";
    }
}
