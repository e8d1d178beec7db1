package io.sluicemq.broker.resource.capacity;

import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.BoundedRegistry;
import io.sluicemq.base.Loop;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import org.jspecify.annotations.Nullable;

/**
 * The rate limits of one virtual host's topics, exchanges and anycast addresses; a queue has its own. The first publish
 * creates a limit, on any loop. Beyond {@link #MAX_ADDRESSES} busy addresses, further ones share one limit per pattern.
 */
public final class AddressRateLimits {
    private static final int MAX_ADDRESSES = 16_384;
    private static final int CACHE_SLOTS = 1024;

    /** The subject of a limit. A {@link CapacityAccount.Kind#QUEUE} is an anycast address here. */
    private static final CapacityAccount.Kind[] KINDS = CapacityAccount.Kind.values();

    private record Entry(String key, PublishRateLimit limit) {}

    /** @param unlimited a direct-mapped cache of keys without a limit, shared as in {@link TopicAccountRegistry} */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record CachedSettings(AddressSettings settings, String[] unlimited) {
        CachedSettings(AddressSettings settings) {
            this(settings, new String[settings.mayLimitPublishRates() ? CACHE_SLOTS : 0]);
        }
    }

    private final SnapshotRef<CachedSettings> current;
    private final BoundedRegistry<Entry> entries;

    public AddressRateLimits(AddressSettings settings, Loop clock) {
        this.current = new SnapshotRef<>(new CachedSettings(settings));
        this.entries = new BoundedRegistry<>(MAX_ADDRESSES, this::create,
                each -> each.limit.limiter().isIdle(clock.nanoTime()));
    }

    /** Returns false if no address of the virtual host has a limit, which includes its queues. */
    public boolean isAnySet() {
        return current.get().unlimited.length > 0;
    }

    /** Returns null if the address has no limit. */
    public @Nullable PublishRateLimit find(CapacityAccount.Kind kind, String name) {
        CachedSettings now = current.get();
        String key = (char) kind.ordinal() + name;
        int slot = key.hashCode() & (CACHE_SLOTS - 1);
        if (now.unlimited.length == 0 || key.equals(now.unlimited[slot])) {
            return null;
        } else if (entries.get(key) instanceof Entry found) {
            return found.limit;
        }
        AddressRule rule = ruleOf(now.settings, key);
        if (!rule.publishRate().isLimited()) {
            if (PublishDestination.isCacheable(name)) {
                now.unlimited[slot] = key;
            }
            return null;
        }
        return entries.tryRegister(key) instanceof Entry added
                ? added.limit
                : entries.registerPermanently(key.charAt(0) + rule.sourceOf(AddressConfigKeys.MAX_PUBLISH_RATE)
                        .or(() -> rule.sourceOf(AddressConfigKeys.MAX_PUBLISH_BYTE_RATE)).orElseThrow()).limit;
    }

    /** Runs under the registry's lock, so a concurrent reload cannot miss the entry. */
    private Entry create(String key) {
        CapacityAccount.Kind kind = KINDS[key.charAt(0)];
        String subject = (kind.isMulticast() ? kind.label() : "address") + " '" + key.substring(1) + "'";
        return new Entry(key, PublishRateLimit.of(subject, ruleOf(current.get().settings, key).publishRate()));
    }

    private static AddressRule ruleOf(AddressSettings settings, String key) {
        String name = key.substring(1);
        return switch (KINDS[key.charAt(0)]) {
            case TOPIC -> settings.ruleOfTopic(name);
            case EXCHANGE -> settings.specificRuleOfExchange(name);
            case QUEUE, VIRTUAL_HOST -> settings.ruleOf(name);
        };
    }

    /** Applies new settings, also to waiting producers. */
    public void settings(AddressSettings next) {
        current.publish(new CachedSettings(next));
        entries.values().forEach(each -> each.limit.limiter().setRate(ruleOf(next, each.key).publishRate()));
    }
}
