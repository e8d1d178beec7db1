package io.sluicemq.broker.queue.checkpoint;

import io.sluicemq.broker.journal.XaRecord;
import io.sluicemq.broker.queue.entry.PreparedSend;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongUnaryOperator;

/** The messages that a queue holds for unresolved XA branches, as replayed from the journal. */
public final class RecoveredHolds {

    /** @param acknowledged positions of messages that are also among the queue's recovered ready messages */
    public record Hold(List<PreparedSend> sends, Set<Long> acknowledged) {}

    private final Map<Long, Hold> byBranch = new LinkedHashMap<>(0);

    public Map<Long, Hold> byBranch() {
        return byBranch;
    }

    public void onHeld(XaRecord.Held record) {
        Hold hold = byBranch.computeIfAbsent(record.branch(), _ -> new Hold(new ArrayList<>(), new HashSet<>()));
        record.sends().forEach(send -> hold.sends.add(new PreparedSend(send)));
        hold.acknowledged.addAll(record.acknowledged());
    }

    public void onResolved(XaRecord.Resolved record, RecoveredMessages queue) {
        Hold hold = byBranch.remove(record.branch());
        if (hold != null && record.committed()) {
            for (PreparedSend each : hold.sends) {
                XaRecord.Send send = each.toRecord();
                queue.onPublished(send.position(), send.portion(), send.headerBytes(), send.bodyBytes(),
                        send.priority(),
                        record.timeMillis(), send.ttlMillis(), send.notBeforeMillis());
                queue.markPossibleDuplicate(send.position());
            }
            hold.acknowledged.forEach(queue::onRemoved);
        }
    }

    /** Applies moves and removals, and drops the duplicates that the overlap of checkpoint and replay causes. */
    void finish(LongUnaryOperator finalPosition) {
        for (Hold hold : byBranch.values()) {
            Set<Long> seen = new HashSet<>();
            hold.sends.forEach(send -> send.setLocation(finalPosition.applyAsLong(send.location())));
            hold.sends.removeIf(send -> send.location() < 0 || !seen.add(send.location()));
            List<Long> current =
                    hold.acknowledged.stream().map(finalPosition::applyAsLong).filter(at -> at >= 0).toList();
            hold.acknowledged.clear();
            hold.acknowledged.addAll(current);
        }
    }

    /** Returns the branch of each acknowledged message, by position. */
    public Map<Long, Long> acknowledged() {
        Map<Long, Long> all = new HashMap<>();
        byBranch.forEach((branch, hold) -> hold.acknowledged.forEach(position -> all.put(position, branch)));
        return all;
    }

    List<PreparedSend> sends() {
        return byBranch.values().stream().flatMap(hold -> hold.sends.stream()).toList();
    }
}
