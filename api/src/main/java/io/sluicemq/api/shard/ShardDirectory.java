package io.sluicemq.api.shard;

import io.sluicemq.api.bridge.BridgeUrl;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The shards, as the protocols announce them to clients. It is empty on a broker that is no shard. Thread-safe. */
public final class ShardDirectory implements ShardNetwork.Listener {

    /**
     * A shard as one client may reach it.
     *
     * @param id identifies the shard in the same way on all shards, and differs between sets of shards
     * @param urls never empty, except for this shard
     * @param available whether the shard is connected and accepts clients
     */
    public record Entry(String id, List<BridgeUrl> urls, boolean available, boolean draining) {}

    private final Set<Runnable> subscribers = ConcurrentHashMap.newKeySet();
    private volatile @Nullable ShardNetwork network;

    /** Call once, before the network starts. */
    public void join(ShardNetwork shards) {
        network = shards;
        shards.addListener(this);
    }

    public boolean isEmpty() {
        return network == null;
    }

    /** Returns why this shard refuses clients, or null if it accepts them. */
    public @Nullable String refusal() {
        return network instanceof ShardNetwork shards && shards.list().isDraining(shards.list().self())
                ? "shard '" + shards.list().self() + "' is draining; connect to another shard"
                : null;
    }

    /**
     * Returns this shard, followed by the available shards and then the others. Their order and that of their URLs is
     * random, which spreads the clients that take the first.
     *
     * @param tls whether the client uses TLS; it is only given URLs of the same kind
     */
    public List<Entry> entries(boolean tls) {
        if (!(network instanceof ShardNetwork shards)) {
            return List.of();
        }
        ShardList list = shards.list();
        List<Entry> entries = new ArrayList<>();
        list.peers().forEach(peer -> entries.add(entry(peer, tls, shards.unavailable(peer.name()) == null)));
        entries.removeIf(entry -> entry.urls().isEmpty());
        Collections.shuffle(entries);
        entries.sort(Comparator.comparing(entry -> !entry.available()));
        entries.addFirst(list.find(list.self())
                .map(self -> entry(self, tls, true))
                .orElseGet(() -> new Entry(list.self(), List.of(), false, true)));
        return entries;
    }

    private static Entry entry(ShardList.Shard shard, boolean tls, boolean connected) {
        List<BridgeUrl> urls = new ArrayList<>(shard.clientUrls());
        urls.removeIf(url -> url.tls() != tls);
        Collections.shuffle(urls);
        UUID id = UUID.nameUUIDFromBytes((shard.name() + shard.urls().getFirst()).getBytes(StandardCharsets.UTF_8));
        return new Entry(id.toString(), urls, connected && !shard.draining(), shard.draining());
    }

    /** Returns the address of another available shard. */
    public Optional<BridgeUrl> alternative(boolean tls) {
        return entries(tls).stream().skip(1).filter(Entry::available).map(each -> each.urls().getFirst()).findFirst();
    }

    /** Runs the listener, on any thread, whenever the entries change, until the returned action is run. */
    public Runnable subscribe(Runnable listener) {
        if (isEmpty()) {
            return () -> {};
        }
        subscribers.add(listener);
        return () -> subscribers.remove(listener);
    }

    @Override
    public void onConnected(String shard) {
        subscribers.forEach(Runnable::run);
    }

    @Override
    public void onDisconnected(String shard) {
        subscribers.forEach(Runnable::run);
    }

    @Override
    public void onListChanged(ShardList list) {
        subscribers.forEach(Runnable::run);
    }
}
