package io.sluicemq.protocol.amqp10;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.session.Broker;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The broker-wide registry of links whose termini outlive their connections (part 2, §2.6.1, §2.6.5). Its state lives
 * on one event loop; methods that take the caller's loop only send a task to it.
 *
 * <p>Invariant: a name has either one owner or suspended state, never both. A user's limit at the time of
 * suspension evicts that user's oldest link. {@link #MAX_LINKS} and {@link #MAX_DELIVERIES} evict the oldest link of the
 * virtual host that has the most, so a host within its equal share loses none.
 */
@LoopOwned
final class ResumableLinkRegistry {

    static final int MAX_LINKS = 10_000;
    static final int MAX_DELIVERIES = 100_000;

    static final int MAX_DELIVERIES_PER_LINK = 1_000;

    private static final Logger LOG = LoggerFactory.getLogger(ResumableLinkRegistry.class);

    private final Broker broker;
    private final Loop home;
    private final LogRateLimiter logLimiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 10);
    private final Map<LinkNameClaim.Key, Entry> owned = new LinkedHashMap<>();
    /** Oldest first. */
    private final Map<LinkNameClaim.Key, Suspended> suspended = new LinkedHashMap<>();
    /** The keys of {@link #suspended} by user, oldest first. */
    private final Map<String, Set<LinkNameClaim.Key>> byUser = new HashMap<>();
    private final Map<String, HostLinks> byHost = new HashMap<>();
    private int retainedDeliveries;

    /** One virtual host's keys of {@link #suspended}, oldest first, and their deliveries. */
    private static final class HostLinks {
        final Set<LinkNameClaim.Key> keys = new LinkedHashSet<>();
        int deliveries;
    }

    /** @param next the claim waiting for the owner to release the name; may be null */
    private record Entry(LinkNameClaim owner, @Nullable LinkNameClaim next) {}

    /** @param expiry null if the state never expires */
    private record Suspended(SuspendedLinkState state, Loop.@Nullable Timer expiry) {}

    ResumableLinkRegistry(Broker broker) {
        this.broker = broker;
        this.home = broker.homeLoop();
    }

    // ---- called on the connections' event loops

    void claim(Loop current, LinkNameClaim claim) {
        current.send(home, () -> onClaim(claim));
    }

    /** @param state the state to retain for a resumed link, or null */
    void release(Loop current, LinkNameClaim claim, @Nullable SuspendedLinkState state) {
        current.send(home, () -> onRelease(claim, state));
    }

    /** Reports the outcome of a delivery that was in flight when its link was suspended. */
    void outcome(Loop current, LinkNameClaim.Key key, SuspendedLinkState.Incoming delivery, DeliveryState outcome) {
        current.send(home, () -> onOutcome(key, delivery, outcome));
    }

    /** Requeues the deliveries of a suspended link, or notifies the link that has resumed them. */
    void ackTimeout(Loop current, LinkNameClaim.Key key, String reason) {
        current.send(home, () -> {
            Entry entry = owned.get(key);
            if (entry == null) {
                drop(key);
            } else {
                home.send(entry.owner.loop(), () -> entry.owner.listener().onSuspendedAckTimeout(reason));
            }
        });
    }

    void discard(Loop current, LinkNameClaim.Key key) {
        current.send(home, () -> drop(key));
    }

    // ---- called on the registry's event loop

    private void onClaim(LinkNameClaim claim) {
        Entry entry = owned.get(claim.key());
        if (entry == null) {
            grant(claim, take(claim.key()));
            return;
        }
        owned.put(claim.key(), new Entry(entry.owner, claim)); // set first: an owner on this loop responds synchronously
        LinkNameClaim loser = entry.next == null ? entry.owner : entry.next;
        home.send(loser.loop(), () -> loser.listener().onStolen(entry.next == null));
    }

    private void grant(LinkNameClaim claim, @Nullable SuspendedLinkState state) {
        owned.put(claim.key(), new Entry(claim, null));
        home.send(claim.loop(), () -> claim.listener().onGranted(state));
    }

    private void onRelease(LinkNameClaim claim, @Nullable SuspendedLinkState state) {
        Entry entry = requireNonNull(owned.get(claim.key()));
        if (entry.next != null) {
            grant(entry.next, state);
            return;
        }
        owned.remove(claim.key());
        if (state != null) {
            suspend(claim.key(), claim.maxSuspended().get(), state);
        }
    }

    private void onOutcome(LinkNameClaim.Key key, SuspendedLinkState.Incoming delivery, DeliveryState outcome) {
        Entry entry = owned.get(key);
        if (entry != null) {
            home.send(entry.owner.loop(), () -> entry.owner.listener().onSuspendedOutcome(delivery, outcome));
            return;
        }
        Suspended link = suspended.get(key);
        if (link != null && link.state.incoming().contains(delivery)) {
            delivery.outcome(outcome);
        }
    }

    // ---- suspended links

    private void suspend(LinkNameClaim.Key key, long userLimit, SuspendedLinkState state) {
        Loop.Timer expiry = state.lifetimeSeconds() < 0
                ? null
                : home.schedule(TimeUnit.SECONDS.toNanos(state.lifetimeSeconds()), () -> drop(key));
        suspended.put(key, new Suspended(state, expiry));
        byUser.computeIfAbsent(key.user(), user -> new LinkedHashSet<>()).add(key);
        HostLinks host = byHost.computeIfAbsent(key.virtualHost(), _ -> new HostLinks());
        host.keys.add(key);
        host.deliveries += state.deliveries();
        retainedDeliveries += state.deliveries();
        broker.onSuspendedLinksChanged(1, state.deliveries());
        LOG.debug("Suspended link '{}' of container '{}' with {} unsettled deliveries", key.name(), key.container(),
                state.deliveries());
        while (suspendedBy(key.user()).size() > userLimit) {
            evict(suspendedBy(key.user()), "user '" + key.user() + "' is limited to " + userLimit + " suspended links");
        }
        while (suspended.size() > MAX_LINKS || retainedDeliveries > MAX_DELIVERIES) {
            boolean byLinks = suspended.size() > MAX_LINKS;
            evict(Collections.max(byHost.values(),
                    Comparator.comparingInt(each -> byLinks ? each.keys.size() : each.deliveries)).keys,
                    "broker limit exceeded (" + suspended.size() + " links, " + retainedDeliveries + " deliveries)");
        }
    }

    private Set<LinkNameClaim.Key> suspendedBy(String user) {
        return byUser.getOrDefault(user, Set.of());
    }

    private void evict(Set<LinkNameClaim.Key> oldestFirst, String reason) {
        LinkNameClaim.Key key = oldestFirst.iterator().next();
        LogEvent.SUSPENDED_LINK_LIMIT.log(LOG, logLimiter, home.nanoTime(),
                "Discarded the resume state of suspended link '{}' of container '{}': {}", key.name(), key.container(),
                reason);
        drop(key);
    }

    private @Nullable SuspendedLinkState take(LinkNameClaim.Key key) {
        Suspended link = suspended.remove(key);
        if (link == null) {
            return null;
        }
        byUser.computeIfPresent(key.user(), (user, keys) -> {
            keys.remove(key);
            return keys.isEmpty() ? null : keys;
        });
        byHost.computeIfPresent(key.virtualHost(), (_, host) -> {
            host.keys.remove(key);
            host.deliveries -= link.state.deliveries();
            return host.keys.isEmpty() ? null : host;
        });
        if (link.expiry != null) {
            link.expiry.cancel();
        }
        retainedDeliveries -= link.state.deliveries();
        broker.onSuspendedLinksChanged(-1, -link.state.deliveries());
        return link.state;
    }

    private void drop(LinkNameClaim.Key key) {
        SuspendedLinkState state = take(key);
        if (state != null) {
            state.discard(home);
        }
    }
}
