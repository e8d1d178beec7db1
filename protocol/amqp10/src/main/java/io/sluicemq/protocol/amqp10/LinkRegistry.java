package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.Broker;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The broker-wide registry of links whose termini outlive their connections (part 2, §2.6.1, §2.6.5). Its state lives
 * on one event loop; methods that take the caller's loop only send a task to it.
 *
 * <p>Invariant: a name has either one owner or suspended state, never both. The oldest suspended link is evicted first
 * to enforce {@link #MOST_LINKS}, {@link #MOST_DELIVERIES} and the user's limit at the time of suspension.
 */
@LoopOwned
final class LinkRegistry {

    static final int MOST_LINKS = 10_000;
    static final int MOST_DELIVERIES = 100_000;

    static final int MOST_DELIVERIES_OF_LINK = 1_000;

    private static final Logger LOG = LoggerFactory.getLogger(LinkRegistry.class);

    private final Broker broker;
    private final Loop home;
    private final LogLimit drops = new LogLimit(TimeUnit.SECONDS.toNanos(10), 10);
    private final Map<LinkClaim.Key, Entry> owned = new LinkedHashMap<>();
    /** Oldest first. */
    private final Map<LinkClaim.Key, Suspended> suspended = new LinkedHashMap<>();
    /** The keys of {@link #suspended} by user, oldest first. */
    private final Map<String, Set<LinkClaim.Key>> byUser = new HashMap<>();
    private int keptDeliveries;

    private static final class Entry {
        private LinkClaim owner;
        /** The claim waiting for the owner to release the name; may be null. */
        private LinkClaim next;
    }

    /** @param expiry null if the state never expires */
    private record Suspended(KeptLink kept, Loop.Timer expiry) {}

    LinkRegistry(Broker broker) {
        this.broker = broker;
        this.home = broker.home();
    }

    // ---- called on the connections' event loops

    void claim(Loop here, LinkClaim claim) {
        here.send(home, () -> claimed(claim));
    }

    /** @param kept the state to retain for a resumed link, or null */
    void letGo(Loop here, LinkClaim claim, KeptLink kept) {
        here.send(home, () -> letGone(claim, kept));
    }

    /** Reports the outcome of a delivery that was in flight when its link was suspended. */
    void outcome(Loop here, LinkClaim.Key key, KeptLink.Arrived arrived, DeliveryState outcome) {
        here.send(home, () -> came(key, arrived, outcome));
    }

    void forget(Loop here, LinkClaim.Key key) {
        here.send(home, () -> drop(key));
    }

    // ---- called on the registry's event loop

    private void claimed(LinkClaim claim) {
        Entry entry = owned.get(claim.key());
        if (entry == null) {
            Entry first = new Entry();
            owned.put(claim.key(), first);
            give(first, claim, taken(claim.key()));
            return;
        }
        LinkClaim waiting = entry.next;
        entry.next = claim; // set first: an owner on this loop responds synchronously
        if (waiting == null) {
            tellStolen(entry.owner, true);
        } else {
            tellStolen(waiting, false);
        }
    }

    private void tellStolen(LinkClaim from, boolean granted) {
        home.send(from.loop(), () -> from.holder().stolen(granted));
    }

    private void give(Entry entry, LinkClaim claim, KeptLink kept) {
        entry.owner = claim;
        entry.next = null;
        home.send(claim.loop(), () -> claim.holder().granted(kept));
    }

    private void letGone(LinkClaim claim, KeptLink kept) {
        Entry entry = owned.get(claim.key());
        if (entry.next != null) {
            give(entry, entry.next, kept);
            return;
        }
        owned.remove(claim.key());
        if (kept != null) {
            suspend(claim.key(), claim.mostKept().get(), kept);
        }
    }

    private void came(LinkClaim.Key key, KeptLink.Arrived arrived, DeliveryState outcome) {
        Entry entry = owned.get(key);
        if (entry != null) {
            LinkClaim owner = entry.owner;
            home.send(owner.loop(), () -> owner.holder().outcome(arrived, outcome));
            return;
        }
        Suspended of = suspended.get(key);
        if (of != null && of.kept.arrived().contains(arrived)) {
            arrived.outcome(outcome);
        }
    }

    // ---- suspended links

    private void suspend(LinkClaim.Key key, long mostOfUser, KeptLink kept) {
        Loop.Timer expiry = kept.lifetimeSeconds() < 0
                ? null
                : home.schedule(TimeUnit.SECONDS.toNanos(kept.lifetimeSeconds()), () -> drop(key));
        suspended.put(key, new Suspended(kept, expiry));
        byUser.computeIfAbsent(key.user(), user -> new LinkedHashSet<>()).add(key);
        keptDeliveries += kept.deliveries();
        broker.kept(1, kept.deliveries());
        LOG.debug("Suspended link '{}' of container '{}' with {} unsettled deliveries", key.name(), key.container(),
                kept.deliveries());
        while (keptOf(key.user()).size() > mostOfUser) {
            LinkClaim.Key eldest = keptOf(key.user()).iterator().next();
            tellDrop(eldest, "user '" + key.user() + "' is limited to " + mostOfUser + " suspended links");
            drop(eldest);
        }
        while (suspended.size() > MOST_LINKS || keptDeliveries > MOST_DELIVERIES) {
            LinkClaim.Key eldest = suspended.keySet().iterator().next();
            tellDrop(eldest, "broker limit exceeded (" + suspended.size() + " links, " + keptDeliveries + " deliveries)");
            drop(eldest);
        }
    }

    private Set<LinkClaim.Key> keptOf(String user) {
        return byUser.getOrDefault(user, Set.of());
    }

    private void tellDrop(LinkClaim.Key key, String why) {
        long times = drops.take(home.nanoTime());
        if (times > 0) {
            LogEvent.KEPT_LINKS_FULL.log(LOG,
                    "Discarded the resume state of suspended link '{}' of container '{}': {}{}",
                    key.name(), key.container(), why,
                    times == 1 ? "" : " (" + (times - 1) + " similar lines suppressed)");
        }
    }

    int keptDeliveries() {
        return keptDeliveries;
    }

    private KeptLink taken(LinkClaim.Key key) {
        Suspended of = suspended.remove(key);
        if (of == null) {
            return null;
        }
        byUser.computeIfPresent(key.user(), (user, keys) -> {
            keys.remove(key);
            return keys.isEmpty() ? null : keys;
        });
        if (of.expiry != null) {
            of.expiry.cancel();
        }
        keptDeliveries -= of.kept.deliveries();
        broker.kept(-1, -of.kept.deliveries());
        return of.kept;
    }

    private void drop(LinkClaim.Key key) {
        KeptLink kept = taken(key);
        if (kept != null) {
            kept.drop(home);
        }
    }
}
