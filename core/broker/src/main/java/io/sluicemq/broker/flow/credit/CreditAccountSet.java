package io.sluicemq.broker.flow.credit;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.AdmissionRequest;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.ExchangeUsageCharge;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The accounts in which a producer's credit is reserved: the queue, virtual host and exchange accounts that are limited
 * and block when full. Accounts that reject or drop are excluded, because a producer without credit would never see
 * that outcome. Immutable.
 */
final class CreditAccountSet {

    private final RoutingResult route;
    private final @Nullable CapacityAccount exchange;
    private final @Nullable CapacityAccount reservedExchange;
    private final boolean[] reserved;
    private final QueueProxy[] reservedTargets;
    /** The distinct accounts; {@code weights} gives how many times a message is charged to each. */
    private final CapacityAccount[] accounts;

    private final Map<CapacityAccount, Integer> weights;
    /** For each target, the limits of its account and its parent; then those of the exchange. */
    private final @Nullable AddressLimits[] limits;
    /** Whether the plan includes every limited account on the route. */
    private final boolean complete;

    /** @param exchange the exchange's account, or null if it is unlimited */
    CreditAccountSet(RoutingResult route, @Nullable CapacityAccount exchange) {
        QueueProxy[] targets = route.targets();
        this.route = route;
        this.exchange = exchange;
        this.limits = limits(route, exchange);
        this.reserved = new boolean[targets.length];
        List<QueueProxy> chosen = new ArrayList<>(targets.length);
        boolean all = true;
        for (int i = 0; i < targets.length; i++) {
            CapacityAccount account = targets[i].queue().account();
            if (account.isLimited()) {
                reserved[i] = CreditReservation.reservesIn(account);
                all &= reserved[i];
                if (reserved[i]) {
                    chosen.add(targets[i]);
                }
            }
        }
        this.reservedTargets = chosen.toArray(QueueProxy[]::new);
        this.reservedExchange = exchange != null && targets.length > 0 && blocksProducers(exchange) ? exchange : null;
        this.complete = all && (reservedExchange == exchange || targets.length == 0);
        Map<CapacityAccount, Integer> counts = new LinkedHashMap<>();
        for (QueueProxy target : reservedTargets) {
            CapacityAccount account = target.queue().account();
            counts.merge(account, 1, Integer::sum);
            if (account.parent() != null) {
                counts.merge(account.parent(), 1, Integer::sum);
            }
        }
        if (reservedExchange != null) {
            counts.put(reservedExchange, 1);
        }
        this.accounts = counts.keySet().toArray(CapacityAccount[]::new);
        this.weights = ImmutableCopy.ofMap(counts);
    }

    static boolean blocksProducers(CapacityAccount account) {
        return account.limits().policy() != AddressFullPolicy.RING
                && AdmissionRequest.policy(account) == AddressFullPolicy.BLOCK;
    }

    private static @Nullable AddressLimits[] limits(RoutingResult route, @Nullable CapacityAccount exchange) {
        QueueProxy[] targets = route.targets();
        @Nullable AddressLimits[] found = new @Nullable AddressLimits[targets.length * 2 + 1];
        for (int i = 0; i < targets.length; i++) {
            CapacityAccount account = targets[i].queue().account();
            found[2 * i] = account.limits();
            found[2 * i + 1] = account.parent() == null ? null : account.parent().limits();
        }
        found[targets.length * 2] = exchange == null ? null : exchange.limits();
        return found;
    }

    RoutingResult route() {
        return route;
    }

    boolean isEmpty() {
        return accounts.length == 0;
    }

    boolean includesFairQueue() {
        for (CapacityAccount account : accounts) {
            if (account.keyShares() != null) {
                return true;
            }
        }
        return false;
    }

    QueueProxy[] reservedTargets() {
        return reservedTargets;
    }

    /** Returns null if nothing is reserved in the exchange's account. */
    @Nullable
    CapacityAccount reservedExchange() {
        return reservedExchange;
    }

    CapacityAccount[] accounts() {
        return accounts;
    }

    /** For each target of the route, whether capacity is reserved in it. */
    boolean[] reserved() {
        return reserved;
    }

    boolean reservesIn(CapacityAccount account) {
        return weights.containsKey(account);
    }

    /** The bytes charged to {@code account} for messages totalling {@code bytes}. */
    long bytesIn(CapacityAccount account, long bytes, long messages) {
        return account == reservedExchange
                ? bytes + messages * ExchangeUsageCharge.bytes(0, route.size())
                : bytes * requireNonNull(weights.get(account));
    }

    long messagesIn(CapacityAccount account, long messages) {
        return messages * requireNonNull(weights.get(account));
    }

    /** Whether a message on that route needs capacity in exactly this plan's accounts. */
    boolean covers(RoutingResult other, @Nullable CapacityAccount otherExchange) {
        if (!complete || otherExchange != exchange || !hasSameTargets(other)) {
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

    private boolean hasSameTargets(RoutingResult other) {
        return other == route || Arrays.equals(other.targets(), route.targets());
    }

    boolean isValidFor(RoutingResult other, @Nullable CapacityAccount otherExchange) {
        return otherExchange == exchange && hasSameTargets(other) && hasSameLimits();
    }

    boolean hasSameLimits() {
        QueueProxy[] targets = route.targets();
        for (int i = 0; i < targets.length; i++) {
            CapacityAccount account = targets[i].queue().account();
            CapacityAccount parent = account.parent();
            if (limits[2 * i] != account.limits() || limits[2 * i + 1] != (parent == null ? null : parent.limits())) {
                return false;
            }
        }
        return exchange == null || limits[targets.length * 2] == exchange.limits();
    }
}
