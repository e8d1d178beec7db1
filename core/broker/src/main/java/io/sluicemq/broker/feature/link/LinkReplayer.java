package io.sluicemq.broker.feature.link;

import io.sluicemq.broker.feature.link.queue.RecoveredTransfers;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.LinkRecord;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.TransferSource;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.recovery.CheckpointChunkType;
import io.sluicemq.broker.recovery.JournalReplayer;
import io.sluicemq.broker.recovery.RecordReplayer;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Replays the high-water marks of inbound links, and the numbered messages of outbound ones. */
public final class LinkReplayer implements RecordReplayer {
    private final Map<Long, LinkRecord.Mark> marks = new TreeMap<>();

    @Override
    public int recordType() {
        return JournalRecordType.LINK;
    }

    @Override
    public byte chunkType() {
        return CheckpointChunkType.LINK;
    }

    @Override
    public void replay(ByteBuffer record, JournalReplayer core) throws MalformedRecordException {
        switch (LinkRecord.decode(record)) {
            case LinkRecord.Transfers transfers -> {
                if (core.messagesOf(transfers.queueId()) instanceof RecoveredMessages messages) {
                    RecoveredTransfers.replay(transfers, messages);
                }
            }
            case LinkRecord.Mark mark -> {
                core.reserveId(mark.sequenceId());
                marks.merge(mark.sequenceId(), mark, (earlier, later) -> later.raisedTo(earlier.highWaterMark()));
            }
            case LinkRecord.MarkForgotten forgotten -> marks.remove(forgotten.sequenceId());
        }
    }

    /** Returns the high-water marks of a virtual host's inbound transfer sequences, oldest first. */
    List<LinkRecord.Mark> marks(String virtualHost) {
        return marks.values().stream().filter(mark -> mark.host().equals(virtualHost)).toList();
    }

    @Override
    public void onSequence(TransferSource sequence) {
        marks.computeIfPresent(sequence.sourceId(), (_, mark) -> mark.raisedTo(sequence.number()));
    }
}
