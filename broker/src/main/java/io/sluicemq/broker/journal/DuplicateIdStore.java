package io.sluicemq.broker.journal;

import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.base.RecentIdCache;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The broker's recent duplicate IDs, and their encoding: {@code scope (i64) high (i64) low (i64)}. Producer sequences
 * have their own cache, so that short-lived producers cannot evict the IDs of applications. Thread-safe.
 */
public final class DuplicateIdStore {
    public static final int ENCODED_BYTES = 3 * Long.BYTES;

    /** The default {@code id-cache-size} of Artemis. */
    private static final int IDS_PER_ADDRESS = 20_000;
    /** The default {@code maxAuditDepth} of ActiveMQ. */
    private static final int IDS_PER_PRODUCER = 2_048;

    private final RecentIdCache<DuplicateId> applicationIds;
    private final RecentIdCache<DuplicateId> sequences;

    /** @param bytes the size of each of the two caches */
    public DuplicateIdStore(long bytes) {
        applicationIds = new RecentIdCache<>(DuplicateId::scope, IDS_PER_ADDRESS, bytes);
        sequences = new RecentIdCache<>(DuplicateId::scope, IDS_PER_PRODUCER, bytes);
    }

    public RecentIdCache<DuplicateId> cacheFor(DuplicateId id) {
        return id.isSequence() ? sequences : applicationIds;
    }

    /** Adds a recovered ID, unless it is null. */
    public void restore(@Nullable DuplicateId id) {
        if (id != null) {
            cacheFor(id).add(id, true);
        }
    }

    /** Adds the IDs of a record or checkpoint chunk. */
    public void restoreAll(ByteBuffer in) throws MalformedRecordException {
        while (in.hasRemaining()) {
            restore(decode(in));
        }
    }

    /** Removes a virtual host's application IDs, and returns whether it had any. Sequences are never reused. */
    public boolean removeVirtualHost(String name) {
        int hash = DuplicateId.hashOfVirtualHost(name);
        return applicationIds.removeScopes(id -> id.virtualHostHash() == hash);
    }

    public List<DuplicateId> durableIds() {
        List<DuplicateId> all = new ArrayList<>(applicationIds.durableIds());
        all.addAll(sequences.durableIds());
        return all;
    }

    public long sizeBytes() {
        return applicationIds.sizeBytes() + sequences.sizeBytes();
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
