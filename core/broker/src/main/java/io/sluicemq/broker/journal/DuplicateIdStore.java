package io.sluicemq.broker.journal;

import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.message.DuplicateIdCache;
import io.sluicemq.base.CopyOnWriteMap;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.base.resource.ResourceLedger;
import io.sluicemq.base.resource.Share;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The broker's recent duplicate IDs, and their encoding: {@code scope (i64) high (i64) low (i64)}. Each virtual host
 * has its own caches. Producer sequences have a separate one, so that short-lived producers cannot evict the IDs of
 * applications. Thread-safe, except that only one thread may add and remove virtual hosts.
 */
public final class DuplicateIdStore {
    public static final int ENCODED_BYTES = 3 * Long.BYTES;

    /** The default {@code id-cache-size} of Artemis. */
    private static final int IDS_PER_ADDRESS = 20_000;
    /** The default {@code maxAuditDepth} of ActiveMQ. */
    private static final int IDS_PER_PRODUCER = 2_048;

    private record Caches(DuplicateIdCache applicationIds, DuplicateIdCache sequences) {

        Caches(Share applicationIds, Share sequences) {
            this(new DuplicateIdCache(IDS_PER_ADDRESS, applicationIds),
                    new DuplicateIdCache(IDS_PER_PRODUCER, sequences));
        }
    }

    private final Map<Integer, Caches> hosts = new CopyOnWriteMap<>();

    /** Retains nothing. It serves the closing sessions of a deleted virtual host. */
    private final Caches none = new Caches(
            new ResourceLedger(Resource.DUPLICATE_IDS, 0).share(Holder.virtualHost("")),
            new ResourceLedger(Resource.PRODUCER_SEQUENCES, 0).share(Holder.virtualHost("")));

    /** Called for the virtual host of a recovered ID if it has no caches. */
    private IntConsumer onUnknownHost = _ -> {};

    /** Creates a store that adds virtual hosts as their IDs are restored, with {@code bytes} for each kind of ID. */
    public static DuplicateIdStore forReplay(long bytes) {
        ResourceLedger applicationIds = new ResourceLedger(Resource.DUPLICATE_IDS, bytes);
        ResourceLedger sequences = new ResourceLedger(Resource.PRODUCER_SEQUENCES, bytes);
        DuplicateIdStore store = new DuplicateIdStore();
        store.onUnknownHost = hash -> {
            Holder host = Holder.virtualHost(Integer.toString(hash));
            store.addVirtualHost(hash, applicationIds.share(host), sequences.share(host));
        };
        return store;
    }

    /** @param hash see {@link DuplicateId#hashOfVirtualHost} */
    public void addVirtualHost(int hash, Share applicationIds, Share sequences) {
        hosts.putIfAbsent(hash, new Caches(applicationIds, sequences));
    }

    public DuplicateIdCache cacheFor(DuplicateId id) {
        Caches caches = hosts.get(id.virtualHostHash()) instanceof Caches found ? found : none;
        return id.isSequence() ? caches.sequences : caches.applicationIds;
    }

    /** Adds a recovered ID, unless it is null. */
    public void restore(@Nullable DuplicateId id) {
        if (id != null) {
            if (!hosts.containsKey(id.virtualHostHash())) {
                onUnknownHost.accept(id.virtualHostHash());
            }
            cacheFor(id).add(id, true);
        }
    }

    /** Adds the IDs of a record or checkpoint chunk. */
    public void restoreAll(ByteBuffer in) throws MalformedRecordException {
        while (in.hasRemaining()) {
            restore(decode(in));
        }
    }

    /** Removes a virtual host, and returns whether it had application IDs. Sequences are never reused. */
    public boolean removeVirtualHost(String name) {
        Caches removed = Objects.requireNonNullElse(hosts.remove(DuplicateId.hashOfVirtualHost(name)), none);
        removed.sequences.clear();
        return removed.applicationIds.clear();
    }

    public List<DuplicateId> durableIds() {
        return durableIds(hosts.values());
    }

    public List<DuplicateId> durableIds(String virtualHost) {
        return durableIds(List.of(hosts.getOrDefault(DuplicateId.hashOfVirtualHost(virtualHost), none)));
    }

    private static List<DuplicateId> durableIds(Collection<Caches> selected) {
        List<DuplicateId> all = new ArrayList<>();
        for (Caches caches : selected) {
            all.addAll(caches.applicationIds.durableIds());
            all.addAll(caches.sequences.durableIds());
        }
        return all;
    }

    public static void encode(ByteBuffer out, DuplicateId id) {
        NumberCodec.putLong(out, id.scope());
        NumberCodec.putLong(out, id.high());
        NumberCodec.putLong(out, id.low());
    }

    static DuplicateId decode(ByteBuffer in) throws MalformedRecordException {
        return new DuplicateId(NumberCodec.readLong(in), NumberCodec.readLong(in), NumberCodec.readLong(in));
    }
}
