package io.sluicemq.broker.feature.move;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.journal.TopologyRecord.HostPlaced;
import io.sluicemq.broker.recovery.CheckpointChunkType;
import io.sluicemq.broker.recovery.JournalReplayer;
import io.sluicemq.broker.recovery.RecordReplayer;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/** Replays the {@link HostPlaced} records, which are the topology records that the core does not apply. */
public final class PlacementReplayer implements RecordReplayer {
    private final Map<String, HostPlaced> placements = new LinkedHashMap<>();
    private final Set<String> partialAfterCheckpoint = new HashSet<>();

    /** Returns the latest record of each placed virtual host, by name. */
    public Map<String, HostPlaced> placements() {
        return Collections.unmodifiableMap(placements);
    }

    @Override
    public int recordType() {
        return JournalRecordType.TOPOLOGY;
    }

    @Override
    public byte chunkType() {
        return CheckpointChunkType.TOPOLOGY;
    }

    @Override
    public void replay(ByteBuffer record, JournalReplayer core) throws MalformedRecordException {
        HostPlaced placed = (HostPlaced) TopologyRecord.decode(record);
        if (!(placed.copy() instanceof VirtualHostCopy copy)) {
            partialAfterCheckpoint.remove(placed.host());
            placements.remove(placed.host());
        } else if (copy.state() == VirtualHostCopy.State.PARTIAL) {
            if (core.isAfterCheckpoint()) {
                partialAfterCheckpoint.add(placed.host());
            }
            placements.put(placed.host(), placed);
        } else if (!partialAfterCheckpoint.contains(placed.host())) {
            // Only the checkpoints that follow an import have its contents. Without one, the copy stays partial.
            placements.put(placed.host(), placed);
        }
    }

}
