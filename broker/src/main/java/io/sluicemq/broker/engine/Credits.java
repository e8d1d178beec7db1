package io.sluicemq.broker.engine;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * One loop's credit reservations, indexed by account. Owned by that loop.
 *
 * <p>Invariant: a reservation is registered under, and counted by, each account in which it has capacity.
 */
@LoopOwned
final class Credits {

    private static final Credit[] NONE = {};

    private final Set<Credit> all = new LinkedHashSet<>(0);
    private final Map<Account, Set<Credit>> holders = new IdentityHashMap<>(0);
    private final Set<Credit> awaitingResources = new LinkedHashSet<>(0);

    void opened(Credit line) {
        all.add(line);
    }

    void closed(Credit line) {
        all.remove(line);
        awaitingResources.remove(line);
    }

    /** Must be called before reserving capacity in the account. */
    void holds(Account account, Credit line) {
        account.creditLines(1);
        holders.computeIfAbsent(account, key -> new LinkedHashSet<>(2)).add(line);
    }

    void holdsNoMore(Account account, Credit line) {
        account.creditLines(-1);
        Set<Credit> lines = holders.get(account);
        lines.remove(line);
        if (lines.isEmpty()) {
            holders.remove(account);
        }
    }

    /** Returns the bytes and messages reserved in the account by this loop's producers. */
    long[] heldIn(Account account) {
        long[] sum = {0, 0};
        for (Credit line : holders.getOrDefault(account, Set.of())) {
            sum[0] += line.heldBytes(account);
            sum[1] += line.heldMessages(account);
        }
        return sum;
    }

    List<Account> accounts() {
        return List.copyOf(holders.keySet());
    }

    int size() {
        return all.size();
    }

    /** Returns the task to run on this loop when a producer blocks on the account or its limits change. */
    Runnable recalling(Account account) {
        return () -> recall(account);
    }

    private void recall(Account account) {
        Set<Credit> lines = holders.get(account);
        if (lines != null) {
            for (Credit line : lines.toArray(NONE)) {
                line.recall(account);
            }
        }
    }

    void routesChanged(VirtualHost host) {
        for (Credit line : all.toArray(NONE)) {
            if (line.host() == host) {
                line.routesChanged();
            }
        }
    }

    /** Retries the reservation's request when the resource alarm clears. */
    void awaitResources(Credit line) {
        awaitingResources.add(line);
    }

    void awaitsResourcesNoMore(Credit line) {
        awaitingResources.remove(line);
    }

    void resourcesRecovered() {
        if (!awaitingResources.isEmpty()) {
            Credit[] lines = awaitingResources.toArray(NONE);
            awaitingResources.clear();
            for (Credit line : lines) {
                line.resourcesRecovered();
            }
        }
    }
}
