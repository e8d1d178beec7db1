package io.sluicemq.broker.engine;

import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.FullPolicy;
import io.sluicemq.broker.flow.SharedCharge;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The accounts in which a producer's credit is reserved: the queue, virtual host and exchange accounts that are limited
 * and block when full. Accounts that reject or drop are excluded, because a producer without credit would never see
 * that outcome. Immutable.
 */
final class CreditPlan {

    private static final int[] NO_WEIGHTS = {};

    private final Route route;
    private final Account exchange;
    private final Account heldExchange;
    private final boolean[] reserved;
    private final QueueProxy[] held;
    /** The distinct accounts; {@code weights} gives how many times a message is charged to each. */
    private final Account[] accounts;

    private final int[] weights;
    /** For each target, the limits of its account and its parent; then those of the exchange. */
    private final AddressLimits[] limits;
    /** Whether the plan includes every limited account on the route. */
    private final boolean complete;

    /** @param exchange the exchange's account, or null if it is unlimited */
    CreditPlan(Route route, Account exchange) {
        QueueProxy[] targets = route.targets();
        this.route = route;
        this.exchange = exchange;
        this.limits = limits(route, exchange);
        this.reserved = new boolean[targets.length];
        List<QueueProxy> chosen = new ArrayList<>(targets.length);
        boolean all = true;
        for (int i = 0; i < targets.length; i++) {
            Account account = targets[i].queue().account();
            if (account.isLimited()) {
                reserved[i] = waits(account) && (account.parent() == null || waits(account.parent()));
                all &= reserved[i];
                if (reserved[i]) {
                    chosen.add(targets[i]);
                }
            }
        }
        this.held = chosen.toArray(QueueProxy[]::new);
        this.heldExchange = exchange != null && targets.length > 0 && waits(exchange) ? exchange : null;
        this.complete = all && (heldExchange == exchange || targets.length == 0);
        List<Account> distinct = new ArrayList<>(held.length + 1);
        int[] counts = held.length == 0 ? NO_WEIGHTS : new int[held.length * 2];
        for (QueueProxy target : held) {
            Account account = target.queue().account();
            count(account, distinct, counts);
            if (account.parent() != null) {
                count(account.parent(), distinct, counts);
            }
        }
        if (heldExchange != null) {
            distinct.add(heldExchange);
            counts = Arrays.copyOf(counts, Math.max(counts.length, distinct.size()));
            counts[distinct.size() - 1] = 1;
        }
        this.accounts = distinct.toArray(Account[]::new);
        this.weights = counts;
    }

    private static void count(Account account, List<Account> distinct, int[] counts) {
        int index = distinct.indexOf(account);
        if (index < 0) {
            index = distinct.size();
            distinct.add(account);
        }
        counts[index]++;
    }

    static boolean waits(Account account) {
        return account.limits().policy() != FullPolicy.RING && Arrival.policy(account) == FullPolicy.BLOCK;
    }

    private static AddressLimits[] limits(Route route, Account exchange) {
        QueueProxy[] targets = route.targets();
        AddressLimits[] found = new AddressLimits[targets.length * 2 + 1];
        for (int i = 0; i < targets.length; i++) {
            Account account = targets[i].queue().account();
            found[2 * i] = account.limits();
            found[2 * i + 1] = account.parent() == null ? null : account.parent().limits();
        }
        found[targets.length * 2] = exchange == null ? null : exchange.limits();
        return found;
    }

    boolean isEmpty() {
        return accounts.length == 0;
    }

    QueueProxy[] held() {
        return held;
    }

    /** Returns null if nothing is reserved in the exchange's account. */
    Account heldExchange() {
        return heldExchange;
    }

    Account[] accounts() {
        return accounts;
    }

    /** For each target of the route, whether capacity is reserved in it. */
    boolean[] reserved() {
        return reserved;
    }

    boolean holdsIn(Account account) {
        for (Account each : accounts) {
            if (each == account) {
                return true;
            }
        }
        return false;
    }

    /** The bytes charged to {@code account} for messages totalling {@code bytes}. */
    long bytesIn(Account account, long bytes, long messages) {
        return account == heldExchange
                ? bytes + messages * SharedCharge.bytes(0, route.size())
                : bytes * weights[List.of(accounts).indexOf(account)];
    }

    long messagesIn(Account account, long messages) {
        return account == heldExchange ? messages : messages * weights[List.of(accounts).indexOf(account)];
    }

    /** Whether a message on that route needs capacity in exactly this plan's accounts. */
    boolean covers(Route other, Account otherExchange) {
        if (!complete || otherExchange != exchange || !leadsTo(other)) {
            return false;
        }
        QueueProxy[] targets = other.targets();
        for (int i = 0; i < targets.length; i++) {
            if (targets[i].queue().account().isLimited() != reserved[i]) {
                return false;
            }
        }
        return true;
    }

    private boolean leadsTo(Route other) {
        return other == route || Arrays.equals(other.targets(), route.targets());
    }

    boolean isFor(Route other, Account otherExchange) {
        return otherExchange == exchange && leadsTo(other) && isAsLimited();
    }

    boolean isAsLimited() {
        QueueProxy[] targets = route.targets();
        for (int i = 0; i < targets.length; i++) {
            Account account = targets[i].queue().account();
            Account parent = account.parent();
            if (limits[2 * i] != account.limits() || limits[2 * i + 1] != (parent == null ? null : parent.limits())) {
                return false;
            }
        }
        return exchange == null || limits[targets.length * 2] == exchange.limits();
    }
}
