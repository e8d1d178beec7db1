package io.sluicemq.broker.queue.search;

import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.message.PropertyEquality;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.routing.matching.SearchKey;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The fingerprints of one property in one priority level. Its blocks need not cover all ready messages. */
@LoopOwned
final class PropertyIndex {

    /** The memory that must be available to start a block, which covers a full one. */
    private static final int BLOCK_BYTES = 6 << 10;

    /** An index that no search has used stops growing after this many consecutive messages without the property. */
    private static final int MAX_ABSENT = 1024;

    /** The probes of blocks in one lookup. The caller then reads a few messages, which lets other work run. */
    private static final int MAX_PROBES = 1024;

    private final String identifier;
    private final int level;

    /** Whether a search has used it. */
    private boolean searched;

    private final ReadyMessages ready;
    private final Share memory;
    private final TreeMap<Long, FingerprintBlock> blocks = new TreeMap<>();

    private int absent;
    private boolean refused;

    PropertyIndex(String identifier, int level, ReadyMessages ready, Share memory) {
        this.identifier = identifier;
        this.level = level;
        this.ready = ready;
        this.memory = memory;
    }

    String identifier() {
        return identifier;
    }

    int level() {
        return level;
    }

    boolean searched() {
        return searched;
    }

    void setSearched(boolean searched) {
        this.searched = searched;
    }

    boolean takesNewMessages() {
        return !refused && (searched || absent < MAX_ABSENT);
    }

    private @Nullable FingerprintBlock blockBefore(long sequence) {
        return blocks.floorEntry(sequence) instanceof Map.Entry<Long, FingerprintBlock> entry ? entry.getValue() : null;
    }

    private @Nullable FingerprintBlock blockOf(long sequence) {
        return blockBefore(sequence) instanceof FingerprintBlock block && sequence < block.to() ? block : null;
    }

    boolean covers(long sequence) {
        return blockOf(sequence) instanceof FingerprintBlock block && !block.isUnknown(sequence);
    }

    /** Records a ready message that is not {@linkplain #covers covered}. Returns false if there is no memory for it. */
    boolean add(long sequence, MessageProperties properties) {
        FingerprintBlock block = blockBefore(sequence);
        if (block != null && sequence < block.to()) {
            block.remove(sequence);
        } else if ((block = extend(block, sequence)) == null) {
            return false;
        }
        PropertyEquality equality = PropertyEquality.of(identifier, properties.get(identifier));
        absent = equality == null ? absent + 1 : 0;
        if (equality != null) {
            long before = block.bytes();
            block.put(sequence, SearchKey.hash(equality));
            chargeGrowth(block, before);
        }
        return true;
    }

    private @Nullable FingerprintBlock extend(@Nullable FingerprintBlock previous, long sequence) {
        boolean adjacent =
                previous != null && (previous.to() == sequence || ready.firstFrom(level, previous.to()) >= sequence);
        if (previous != null && adjacent && previous.canExtendTo(sequence)) {
            previous.setTo(sequence + 1);
            return previous;
        }
        trim();
        // An index that may never be used stays clear of the limit, so that the queue is not reported as limited.
        refused = searched ? !memory.fits(BLOCK_BYTES) : memory.headroom() < BLOCK_BYTES + memory.maxLimit() / 16;
        if (refused) {
            return null;
        }
        FingerprintBlock block = new FingerprintBlock(previous != null && adjacent ? previous.to() : sequence);
        block = block.canExtendTo(sequence) ? block : new FingerprintBlock(sequence);
        block.setTo(sequence + 1);
        blocks.put(block.from(), block);
        memory.acquire(block.bytes());
        return block;
    }

    private void chargeGrowth(FingerprintBlock block, long before) {
        if (block.bytes() != before) {
            memory.acquire(block.bytes() - before);
        }
    }

    void onRequeued(long sequence) {
        if (blockOf(sequence) instanceof FingerprintBlock block) {
            long before = block.bytes();
            block.putUnknown(sequence);
            chargeGrowth(block, before);
        }
    }

    void remove(long sequence) {
        if (blockOf(sequence) instanceof FingerprintBlock block) {
            block.remove(sequence);
            if (block.isEmpty() && ready.firstFrom(level, block.from()) >= block.to()) {
                drop(block);
            }
        }
    }

    /** Drops the blocks before the first ready message. */
    void trim() {
        long first = blocks.isEmpty() ? 0 : ready.firstFrom(level, 0);
        while (!blocks.isEmpty() && blocks.firstEntry().getValue().to() <= first) {
            drop(blocks.firstEntry().getValue());
        }
    }

    private void drop(FingerprintBlock block) {
        blocks.remove(block.from());
        memory.release(block.bytes());
    }

    /** Releases all memory. Only a search makes the index grow again. */
    void clear() {
        if (!blocks.isEmpty()) {
            memory.release(blocks.values().stream().mapToLong(FingerprintBlock::bytes).sum());
            blocks.clear();
        }
        refused = true;
    }

    /** Returns a sequence number such that no ready message from {@code start} up to it has one of the hashes. */
    long nextCandidate(long start, long[] hashes) {
        long at = start;
        int probes = 0;
        for (FingerprintBlock block : blocks.tailMap(Objects.requireNonNullElse(blocks.floorKey(start), start))
                .values()) {
            if (at < block.from() && ready.firstFrom(level, at) < block.from()) {
                return at;
            } else if (at < block.to()) {
                at = block.nextCandidate(Math.max(at, block.from()), hashes);
                probes += hashes.length;
                if (at < block.to() || probes >= MAX_PROBES) {
                    return at;
                }
            }
        }
        return at;
    }
}
