package io.sluicemq.store;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Learns of the {@linkplain JournalClient#appendMirrored mirrored} records that no longer have two lasting copies. */
public interface MirrorListener {

    MirrorListener NONE = (_, _, _) -> {};

    /** Returns whether the records of a type should have a mirror. */
    default boolean isMirrored(int type) {
        return false;
    }

    /** Asks for two new checkpoints, which are each other's fallback. Runs on any thread and must not block. */
    default void onCheckpointCorrupt() {}

    /**
     * Asks the owner to append the record again and to release this one, if it is still in use. Runs on any thread and
     * must not block.
     *
     * @param payload little-endian
     * @param damage why the original is unusable; null if it is intact, but its segment has no intact mirror of it
     */
    void onUnprotected(long position, ByteBuffer payload, @Nullable CorruptJournalException damage);
}
