package io.sluicemq.broker.engine;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.FullPolicy;
import java.util.Arrays;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;

/**
 * An all-or-nothing request for capacity in a set of accounts: a publish, a dead-lettered message, a commit or a
 * request for credit. Owned by the submitting loop. {@code target} parameters index {@link #targets()}.
 */
abstract class Arrival {

    private static final Account[] NO_ACCOUNTS = {};

    private QueueProxy[] targets;
    /** Exchange accounts, which are charged once per message in addition to the queues. */
    private final Account[] commons;
    private boolean[] reserved = {};
    /** Gates that already served this request. Without this it could move between several gates forever. */
    private Set<Account> turns = Set.of();
    private long seq;
    private long sinceNanos;

    Arrival(QueueProxy[] targets, Account... commons) {
        this.targets = targets;
        this.commons = commons;
    }

    final QueueProxy[] targets() {
        return targets;
    }

    abstract long bytes(int target);

    abstract long messages(int target);

    abstract long commonBytes(Account exchange);

    abstract long commonMessages(Account exchange);

    /** Bytes of message memory to charge while blocked; 0 if they are charged elsewhere. */
    abstract long memoryBytes();

    /** The producer to notify when the request blocks, or null. */
    abstract Producer producer();

    /** Called once when the request blocks, because it or a predecessor lacks capacity in {@code account}. */
    abstract void waits(Account where);

    /** Called once capacity is reserved in each target for which {@link #isReserved} is true. */
    abstract void admitted();

    /** Called on rejection; nothing is reserved. */
    abstract void refused(BrokerError error);

    /** Called when the account's block timeout rejects the request; nothing is reserved. */
    abstract void heldTooLong(Account account);

    /** Called when the submitter closes or cancels the request; nothing is reserved. */
    abstract void dropped();

    /** Called when the drop policy of {@code full}, the target's account or its parent, removes a target. */
    abstract void droppedFor(int target, Account full);

    /** Drops the messages charged to a full exchange account and returns the remaining targets. */
    abstract QueueProxy[] droppedFor(Account exchange);

    /** Called before blocking; returns true if the request freed capacity itself and should be retried. */
    boolean makesRoomIn(Account full) {
        return false;
    }

    final boolean isReserved(int target) {
        return reserved[target];
    }

    final void waitsSince(long sequence, long nowNanos) {
        seq = sequence;
        sinceNanos = nowNanos;
    }

    final void hadTurn(Account account) {
        if (turns.isEmpty()) {
            turns = Collections.newSetFromMap(new IdentityHashMap<>(2));
        }
        turns.add(account);
    }

    final long sequence() {
        return seq;
    }

    final long sinceNanos() {
        return sinceNanos;
    }

    long bytesFor(QueueProxy target) {
        return bytesIn(target.queue().account());
    }

    long messagesFor(QueueProxy target) {
        return messagesIn(target.queue().account());
    }

    /** The most bytes that the request could use if the gate granted them. */
    long wantedBytes(Account account) {
        return bytesIn(account);
    }

    long wantedMessages(Account account) {
        return messagesIn(account);
    }

    /** The number of parked messages that this request counts as. */
    int publishes() {
        return 1;
    }

    final long bytesIn(Account account) {
        if (account.kind() == Account.Kind.EXCHANGE) {
            return commonBytes(account);
        }
        long bytes = 0;
        for (int i = 0; i < targets.length; i++) {
            if (counts(i, account)) {
                bytes += bytes(i);
            }
        }
        return bytes;
    }

    final long messagesIn(Account account) {
        if (account.kind() == Account.Kind.EXCHANGE) {
            return commonMessages(account);
        }
        long messages = 0;
        for (int i = 0; i < targets.length; i++) {
            if (counts(i, account)) {
                messages += messages(i);
            }
        }
        return messages;
    }

    private boolean counts(int target, Account account) {
        Account own = targets[target].queue().account();
        return own == account || own.parent() == account;
    }

    /**
     * Reserves capacity in all accounts or in none.
     *
     * @param pool capacity already granted by a gate, or null
     * @return null on success, otherwise an account that lacks capacity
     */
    Account reserve(Loop here, Account.Pool pool) {
        for (int i = 0; i < commons.length; i++) {
            if (isIn(commons[i])) {
                Account lacking = commons[i].reserve(
                        here, commonBytes(commons[i]), commonMessages(commons[i]), pool, turns);
                if (lacking != null) {
                    giveBackCommons(here, i, pool);
                    return lacking;
                }
            }
        }
        reserved = new boolean[targets.length];
        for (int i = 0; i < targets.length; i++) {
            Account account = targets[i].queue().account();
            if (account.isLimited()) {
                Account lacking = account.reserve(here, bytes(i), messages(i), pool, turns);
                if (lacking != null) {
                    giveBack(here, pool);
                    return lacking;
                }
                reserved[i] = true;
            }
        }
        return null;
    }

    /** False if all messages through the exchange were dropped or reach no queue. */
    boolean isIn(Account exchange) {
        return commonMessages(exchange) > 0;
    }

    /** Undoes {@link #reserve}. */
    final void giveBack(Loop here, Account.Pool pool) {
        for (int i = 0; i < targets.length; i++) {
            if (reserved[i]) {
                targets[i].queue().account().unreserve(here, bytes(i), messages(i), pool);
                reserved[i] = false;
            }
        }
        giveBackCommons(here, commons.length, pool);
    }

    private void giveBackCommons(Loop here, int count, Account.Pool pool) {
        for (int i = 0; i < count; i++) {
            if (isIn(commons[i])) {
                commons[i].unreserve(here, commonBytes(commons[i]), commonMessages(commons[i]), pool);
            }
        }
    }

    static Account[] commons(Account exchange) {
        return exchange == null ? NO_ACCOUNTS : new Account[] {exchange};
    }

    /** Applies the drop policy: removes the targets charged to {@code full}. */
    final void dropFor(Account full) {
        if (full.kind() == Account.Kind.EXCHANGE) {
            targets = droppedFor(full);
            return;
        }
        int kept = 0;
        QueueProxy[] rest = new QueueProxy[targets.length];
        for (int i = 0; i < targets.length; i++) {
            if (counts(i, full)) {
                droppedFor(i, full);
            } else {
                rest[kept++] = targets[i];
            }
        }
        targets = Arrays.copyOf(rest, kept);
    }

    /** Whether the request would fit if the account were empty. */
    final boolean everFits(Account account) {
        return account.everFits(bytesIn(account), messagesIn(account));
    }

    /** The policy that applies when a reservation fails. A paging address blocks at its page limit. */
    static FullPolicy policy(Account account) {
        return account.limits().policy() == FullPolicy.PAGE ? FullPolicy.BLOCK : account.limits().policy();
    }
}
