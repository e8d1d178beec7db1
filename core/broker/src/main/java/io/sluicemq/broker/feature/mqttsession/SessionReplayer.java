package io.sluicemq.broker.feature.mqttsession;

import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.SessionRecord;
import io.sluicemq.broker.journal.TransferSource;
import io.sluicemq.broker.recovery.CheckpointChunkType;
import io.sluicemq.broker.recovery.JournalReplayer;
import io.sluicemq.broker.recovery.RecordReplayer;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Replays the resumable sessions and their values. */
public final class SessionReplayer implements RecordReplayer {
    /** A session and its named values, as the journal has them. */
    record RecoveredSession(SessionRecord.State state, Map<String, Long> values) {}

    private final Map<Long, RecoveredSession> sessions = new TreeMap<>();

    @Override
    public int recordType() {
        return JournalRecordType.SESSION;
    }

    @Override
    public byte chunkType() {
        return CheckpointChunkType.SESSION;
    }

    @Override
    public void replay(ByteBuffer encoded, JournalReplayer core) throws MalformedRecordException {
        SessionRecord record = SessionRecord.decode(encoded);
        core.reserveId(record.id());
        Map<String, Long> values = valuesOf(record.id());
        switch (record) {
            case SessionRecord.State state -> sessions.put(state.id(), new RecoveredSession(state, values));
            case SessionRecord.Value value -> {
                values.put(value.name(), value.value());
                core.remove(value.queueId(), value.position());
            }
            case SessionRecord.Removed removed -> values.remove(removed.name());
            case SessionRecord.Ended ended -> sessions.remove(ended.id());
        }
    }

    @Override
    public void onSequence(TransferSource sequence) {
        valuesOf(sequence.sourceId()).put(SessionRecord.received(sequence.number()), 0L);
    }

    private Map<String, Long> valuesOf(long sessionId) {
        return sessions.get(sessionId) instanceof RecoveredSession session ? session.values() : new HashMap<>();
    }

    /** Returns a virtual host's sessions, oldest first. */
    List<RecoveredSession> sessions(String virtualHost) {
        return sessions.values().stream().filter(each -> each.state().host().equals(virtualHost)).toList();
    }
}
