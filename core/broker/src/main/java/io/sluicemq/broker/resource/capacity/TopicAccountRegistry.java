package io.sluicemq.broker.resource.capacity;

import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.Bound;
import io.sluicemq.base.BoundedRegistry;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The accounts of one virtual host's limited topics. Topics are not declared, so the first publish creates the account,
 * on any loop. Beyond {@link #MAX_ACCOUNTS} topics in use, further topics share one account per address pattern,
 * unless their policy is {@code ring}.
 */
public final class TopicAccountRegistry {

    public static final int MAX_ACCOUNTS = 4096;

    private static final int CACHE_SLOTS = 1024;

    /**
     * @param unlimited a direct-mapped cache of topics without a limit, or null if no topic has one. Loops share it
     *     without synchronization: strings are immutable, and a lost update only repeats the pattern match.
     */
    private record CachedSettings(AddressSettings settings, String @Nullable [] unlimited) {

        CachedSettings(AddressSettings settings) {
            this(settings, settings.mayLimitMulticastAddresses() ? new String[CACHE_SLOTS] : null);
        }
    }

    private final SnapshotRef<CachedSettings> current;
    private final BoundedRegistry<CapacityAccount> accounts;

    public TopicAccountRegistry(AddressSettings settings, BiFunction<String, AddressLimits, CapacityAccount> factory) {
        this.current = new SnapshotRef<>(new CachedSettings(settings));
        // The factory reads the settings under the registry's lock, so a concurrent reload cannot miss the account.
        this.accounts = new BoundedRegistry<>(
                MAX_ACCOUNTS, topic -> factory.apply(topic, current.get().settings.topicLimitsOf(topic)),
                TopicAccountRegistry::isIdle);
    }

    private static boolean isIdle(CapacityAccount account) {
        return account.usedMessages() == 0 && !account.hasWaiters();
    }

    /** Returns the topic's account, or null if it is unlimited. */
    public @Nullable CapacityAccount accountOf(String topic) {
        CachedSettings now = current.get();
        if (now.unlimited == null) {
            return null;
        }
        CapacityAccount account = accounts.get(topic);
        if (account == null) {
            int slot = topic.hashCode() & (CACHE_SLOTS - 1);
            if (topic.equals(now.unlimited[slot])) {
                return null;
            }
            AddressLimits limits = now.settings.topicLimitsOf(topic);
            if (!limits.hasLimit()) {
                if (PublishDestination.isCacheable(topic)) {
                    now.unlimited[slot] = topic;
                }
                return null;
            }
            account = accounts.tryRegister(topic);
            if (account == null) {
                Bound.TOPIC_ACCOUNTS.reached("topic '" + topic + "'", 1);
            }
            if (account == null && limits.isRing()) {
                return null; // in a shared ring, topics would evict each other's messages
            } else if (account == null) {
                account = accounts.registerPermanently(now.settings.limitingPatternOf(topic));
            }
        }
        return account.limits().hasLimit() ? account : null;
    }

    /** Returns the accounts that are in use or were used recently. */
    public List<CapacityAccount> accounts() {
        return accounts.values().stream().filter(each -> !isIdle(each) || accounts.get(each.name()) != null).toList();
    }

    /** Applies new settings to existing and future accounts. Call on the accounts' home loop. */
    public void settings(AddressSettings next) {
        current.publish(new CachedSettings(next));
        accounts.values().forEach(account -> account.limits(next.topicLimitsOf(account.name())));
    }
}
