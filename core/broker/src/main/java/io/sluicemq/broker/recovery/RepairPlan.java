package io.sluicemq.broker.recovery;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.CountFormat;
import io.sluicemq.broker.journal.CommitRecord;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.journal.QueueUpdateRecord;
import io.sluicemq.broker.queue.index.IndexBlock;
import io.sluicemq.store.JournalSalvage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The corrections that make the queues consistent with the intact records of a corrupt journal: lost messages are
 * removed, and messages that have lost their queue or their commit go to new {@code lost+found} queues.
 */
public final class RepairPlan {

    private final JournalSalvage salvage;
    private final Supplier<JournalReplayer> replayers;
    private final CheckpointCorrections corrections = new CheckpointCorrections();
    private final List<String> findings;

    private long kept;
    private long lost;
    /** The index blocks that have been rebuilt, by queue id. */
    private final Map<Long, List<RebuiltLevel>> rebuilt = new HashMap<>();

    private RepairPlan(JournalSalvage salvage, Supplier<JournalReplayer> replayers) {
        this.replayers = replayers;
        this.salvage = salvage;
        this.findings = new ArrayList<>(salvage.findings());
    }

    /**
     * Replays the journal without modifying it.
     *
     * @param virtualHost for new queues; null for the journal's only virtual host, or else "/"
     * @throws IOException if the journal is unreadable or contains records unknown to this version
     */
    public static RepairPlan of(JournalSalvage salvage, Supplier<JournalReplayer> replayers,
            @Nullable String virtualHost) throws IOException {
        RepairPlan plan = new RepairPlan(salvage, replayers);
        try {
            if (salvage.hasGapAfter(0)) {
                plan.adoptOrphans(virtualHost);
            }
            plan.rebuildIndexBlocks();
            plan.removeLost();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        return plan;
    }

    private void adoptOrphans(@Nullable String virtualHost) throws IOException {
        JournalReplayer replayer = replayers.get();
        OrphanCollector orphans = new OrphanCollector(salvage, replayer);
        salvage.forEachCoveredRecord(orphans::trackTransactions);
        salvage.replay(List.of(), orphans);
        String defaultHost = replayer.hosts().size() == 1 ? replayer.hosts().iterator().next() : "/";
        String host = virtualHost == null ? defaultHost : virtualHost;
        long transactionQueue = orphans.highestQueueId() + 1;
        for (RecoveredQueue queue : replayer.queues()) {
            if (orphans.queueIds().remove(queue.id()) && !orphans.copies().isEmpty()) {
                // The declaration must precede the copies.
                corrections.declare(queue.declaration());
            }
        }
        orphans.queueIds()
                .forEach(id -> corrections.declareNew(host, id, "queue-", "the declaration of their queue is lost"));
        List<CommitRecord.Publish> publishes = new ArrayList<>(orphans.copies().values());
        if (!orphans.inDoubt().isEmpty()) {
            publishes.addAll(corrections.placeInDoubt(host, transactionQueue, orphans.inDoubt().values()));
        }
        corrections.commit(publishes, new QueueUpdateRecord());
    }

    private void rebuildIndexBlocks() throws IOException {
        JournalReplayer replayer = replayers.get();
        salvage.replay(corrections.chunks(), replayer);
        List<RebuiltLevel> levels = IndexRebuilder.run(replayer, Long.MAX_VALUE, salvage::forEachIntactRecord);
        corrections.replaceBlocks(levels, replayer);
        for (RebuiltLevel each : levels) {
            each.blocks().stream().filter(each::derivesOffsets)
                    .forEach(block -> findings.add("RENUMBERED the offsets " + block.firstSequence() + " to "
                            + block.lastSequence() + " of " + nameOf(replayer.queue(each.queueId()))
                            + " in the order of the journal"));
            rebuilt.computeIfAbsent(each.queueId(), _ -> new ArrayList<>()).add(each);
        }
    }

    private static String nameOf(RecoveredQueue queue) {
        return "queue '" + queue.spec().name() + "' of virtual host '" + queue.host() + "'";
    }

    private void reportLost(RecoveredQueue queue, long count, long lowest, long highest) {
        lost += count;
        if (count > 0) {
            findings.add("LOST " + CountFormat.format(count, "message") + " of " + nameOf(queue) + ", at position 0x"
                    + Long.toHexString(lowest) + (lowest == highest ? "" : " to 0x" + Long.toHexString(highest)));
        }
    }

    private void removeLost() throws IOException {
        JournalReplayer replayer = replayers.get();
        salvage.replay(corrections.chunks(), replayer);
        addCorruptMessages(replayer);
        replayer.retainLive((position, payloadBytes) -> {});
        QueueUpdateRecord removals = new QueueUpdateRecord();
        for (RecoveredQueue queue : replayer.queues()) {
            LongSummaryStatistics positions = new LongSummaryStatistics();
            queue.messages().forEachPosition(Long.MAX_VALUE, position -> {
                if (!salvage.isIntact(position) || !replayer.chunks().isIntact(position, salvage::isIntact)) {
                    removals.removed(queue.id(), position);
                    positions.accept(position);
                }
            });
            if (positions.getCount() > 0) {
                // The declaration must precede the removals.
                corrections.declare(queue.declaration());
            }
            report(queue, positions);
        }
        corrections.commit(List.of(), removals);
    }

    /** No checkpoint lists these messages, so only their corrupt records can tell the report which queue lost them. */
    private void addCorruptMessages(JournalReplayer replayer) throws IOException {
        salvage.forEachCorruptRecord((position, type, prefix) -> {
            for (RecoveredQueue queue : replayer.queues()) {
                if (type == JournalRecordType.MESSAGE && MessageRecord.namesQueue(prefix, queue.id())) {
                    queue.messages().onPublished(position, 0, 0, 0, 0, 0, Message.NO_TTL, 0);
                    queue.messages().markPossibleDuplicate(position);
                }
            }
        });
    }

    private void report(RecoveredQueue queue, LongSummaryStatistics lostPositions) {
        long count = lostPositions.getCount();
        long intact = queue.messages().size() - count;
        kept += intact;
        for (RebuiltLevel each : rebuilt.getOrDefault(queue.id(), List.of())) {
            findings.add("REBUILT " + CountFormat.format(each.blocks().size(), "index block") + " of " + nameOf(queue)
                    + " with " + CountFormat.format(each.restored(), "message") + (each.surplus() == 0
                            ? ""
                            : "; " + each.surplus()
                                    + " of them may have been acknowledged, so all count as redelivered"));
            count += each.missing();
            for (IndexBlock block : each.missing() == 0 ? List.<IndexBlock>of() : each.blocks()) {
                lostPositions.accept(block.minPosition());
                lostPositions.accept(block.maxPosition());
            }
        }
        reportLost(queue, count, lostPositions.getMin(), lostPositions.getMax());
        if (salvage.hasGapAfter(0)) {
            findings.addAll(queue.messages().findingsOfGap(nameOf(queue)));
        }
        if (corrections.reasonOfNewQueue(queue.id()) instanceof String reason) {
            findings.add("FOUND " + CountFormat.format(intact, "message") + ", placed in " + nameOf(queue) + ": "
                    + reason);
        }
    }

    /** The checkpoint chunks for {@link JournalSalvage#rewrite}. */
    public List<ByteBuffer> chunks() {
        return corrections.chunks();
    }

    /** One line for each corrupt range and each affected queue; empty if no data is corrupt or missing. */
    public List<String> findings() {
        return List.copyOf(findings);
    }

    /** Whether the corruption is confined to data that is no longer needed. */
    public boolean isLossless() {
        return lost == 0 && rebuilt.isEmpty() && !salvage.hasGapAfter(0);
    }

    /** The totals, as one line. */
    public String summary() {
        return CountFormat.format(kept, "message") + " salvaged, " + lost + " known to be lost."
                + (salvage.hasGapAfter(0)
                        ? " Ranges that no checkpoint covers may have held other messages, acknowledgements or"
                                + " declarations."
                        : "");
    }
}
