package io.sluicemq.crash;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Tracks every publish, confirm, delivery and settlement outside the broker's process. Thread-safe.
 *
 * <p>After each restart, {@link #audit} checks the queues against this history and adopts their contents as the new
 * baseline. A message found missing must never reappear.
 */
final class DurabilityChecker {

    /**
     * AMQP 0-9-1 acks have no response; a later response only proves that the broker has read them. They must be
     * durable this long after that.
     */
    static final long SETTLED_AFTER_NANOS = TimeUnit.SECONDS.toNanos(1);

    record RecoveredMessage(long id, boolean redelivered) {}

    private record Removal(String reason, int run) {}

    private static final class QueueContents {
        final Map<Long, TrackedQueueMessage> live = new HashMap<>();
        final Map<Long, Removal> ended = new HashMap<>();
        int undelivered;
    }

    /** The observed effects of a transaction whose commit got no response. */
    private static final class InDoubtEvidence {
        String applied;
        String missing;
    }

    private final CrashReport findings;
    private final Map<String, QueueContents> queues = new HashMap<>();
    private int run = 1;
    private boolean stopping;
    /** {@link System#nanoTime} just before the last kill or stop. */
    private long endedAt;

    DurabilityChecker(CrashReport findings) {
        this.findings = findings;
        WorkloadQueues.ALL.forEach(queue -> queues.put(queue, new QueueContents()));
    }

    // ---- producers

    /** Call before sending. */
    synchronized TrackedPublish publish(long id, boolean persistent, List<String> to, TrackedTransaction transaction) {
        TrackedPublish publication = new TrackedPublish(id, persistent, transaction);
        for (String queue : to) {
            QueueContents contents = queues.get(queue);
            contents.live.put(id, new TrackedQueueMessage(publication));
            contents.undelivered++;
        }
        return publication;
    }

    synchronized void confirm(Collection<TrackedPublish> publications) {
        long now = System.nanoTime();
        publications.forEach(publication -> publication.confirmedAt = now);
    }

    synchronized void committing(TrackedTransaction transaction) {
        transaction.state = TrackedTransaction.State.COMMITTING;
    }

    synchronized void committed(TrackedTransaction transaction) {
        transaction.state = TrackedTransaction.State.COMMITTED;
        transaction.committedAt = System.nanoTime();
    }

    /** Call before a rollback or channel close; the {@code acked} messages become unsettled again. */
    synchronized void rollingBack(TrackedTransaction transaction, Collection<TrackedQueueMessage> acked) {
        transaction.state = TrackedTransaction.State.ROLLED_BACK;
        acked.forEach(copy -> copy.settlement = null);
    }

    /** Returns the number of messages sent to a queue, or recovered in it, and not delivered in this run. */
    synchronized int backlog(String queue) {
        return queues.get(queue).undelivered;
    }

    // ---- consumers

    /** Records a delivery and returns its message; reports a fault and returns null if it is invalid. */
    synchronized TrackedQueueMessage deliver(String queue, byte[] body, boolean redelivered) {
        long id = VerifiableBody.read(body);
        QueueContents contents = queues.get(queue);
        TrackedQueueMessage copy = contents.live.get(id);
        if (copy == null) {
            findings.fault("delivered: " + describeUnexpected(queue, id, body.length));
            return null;
        }
        String name = name(queue, copy);
        if (!copy.recovered && !copy.publication.mayBeEnqueued()) {
            findings.fault("delivered: " + name + ", of a transaction that was not committed");
        }
        TrackedAckBatch settlement = copy.settlement;
        if (settlement != null && (settlement.transaction == null || settlement.transaction.mayApply())) {
            if (!stopping || settlement.isAnswered()) {
                findings.fault("delivered: " + name + ", which was settled in this run of the broker");
                return null;
            }
            findings.count("duplicates: acked during shutdown");
        }
        if (copy.deliveredAt != 0 && !redelivered) {
            findings.fault("delivered: " + name + " again without the redelivered flag");
        }
        if (copy.deliveredInRun != run) {
            copy.deliveredInRun = run;
            contents.undelivered--;
        }
        if (copy.deliveredAt == 0) {
            copy.deliveredAt = System.nanoTime();
        }
        return copy;
    }

    /** Call before sending the acks. */
    synchronized void settle(Collection<TrackedQueueMessage> copies, TrackedAckBatch settlement) {
        copies.forEach(copy -> copy.settlement = settlement);
    }

    /** Records that the broker has read the acks. */
    synchronized void read(TrackedAckBatch settlement) {
        settlement.readAt = System.nanoTime();
    }

    /** Call before a graceful stop. Connections close one by one, so an unread ack may cause a redelivery. */
    synchronized void stopping() {
        stopping = true;
    }

    // ---- restarts --------------------------------------------------------------------------------------------------

    /**
     * Checks the contents of all queues after a restart.
     *
     * @param endedAt {@link System#nanoTime} just before the kill or stop
     * @param orderly whether the stop was graceful, so that everything the broker read must be durable
     */
    synchronized void audit(Map<String, List<RecoveredMessage>> found, long endedAt, boolean orderly) {
        this.endedAt = endedAt;
        Map<TrackedTransaction, InDoubtEvidence> evidence = new IdentityHashMap<>();
        Map<Long, int[]> partly = new HashMap<>();
        long boundary = orderly ? endedAt : endedAt - SETTLED_AFTER_NANOS;
        found.forEach((queue, messages) -> {
            QueueContents contents = queues.get(queue);
            Map<Long, TrackedQueueMessage> present = present(queue, contents, messages, boundary, evidence, partly);
            absent(queue, contents, present, evidence, partly);
            contents.live.clear();
            contents.live.putAll(present);
            contents.undelivered = present.size();
            findings.count("messages found after restarts", present.size());
        });
        for (InDoubtEvidence each : evidence.values()) {
            if (each.applied != null && each.missing != null) {
                findings.fault("after restart " + run + ": partially applied transaction: " + each.applied + ", but "
                        + each.missing);
            }
            findings.count(each.applied != null
                    ? "in-doubt commits that were kept"
                    : "in-doubt commits that left no trace");
        }
        findings.count("unconfirmed messages that are in some of their queues only",
                partly.values().stream().filter(counts -> counts[0] > 0 && counts[1] > 0).count());
        run++;
        stopping = false;
    }

    private Map<Long, TrackedQueueMessage> present(String queue, QueueContents contents,
            List<RecoveredMessage> messages, long boundary,
            Map<TrackedTransaction, InDoubtEvidence> evidence, Map<Long, int[]> partly) {
        Map<Long, TrackedQueueMessage> present = new HashMap<>();
        Map<Integer, Long> last = new HashMap<>();
        long now = System.nanoTime();
        for (RecoveredMessage message : messages) {
            TrackedQueueMessage copy = contents.live.get(message.id());
            if (copy == null) {
                fault(describeUnexpected(queue, message.id(), -1));
                continue;
            }
            if (present.putIfAbsent(message.id(), copy) != null) {
                fault(name(queue, copy) + " is there twice");
                continue;
            }
            long sequence = VerifiableBody.sequence(message.id());
            Long before = last.put(VerifiableBody.producer(message.id()), sequence);
            if (before != null && before > sequence) {
                fault(name(queue, copy) + " is behind message " + before + " of the same producer");
            }
            checkPresent(queue, copy, message.redelivered(), boundary, evidence);
            if (!copy.recovered && !copy.publication.isCertain() && copy.publication.transaction == null) {
                partly.computeIfAbsent(message.id(), key -> new int[2])[0]++;
            }
            copy.recovered = true;
            copy.settlement = null;
            copy.deliveredAt = now;
        }
        return present;
    }

    private void checkPresent(String queue, TrackedQueueMessage copy, boolean redelivered, long boundary,
            Map<TrackedTransaction, InDoubtEvidence> evidence) {
        String name = name(queue, copy);
        TrackedTransaction publishedIn = copy.publication.transaction;
        if (!copy.recovered && publishedIn != null) {
            if (!publishedIn.mayApply()) {
                fault(name + " is there, of a transaction that was not committed");
            } else if (publishedIn.state == TrackedTransaction.State.COMMITTING) {
                of(evidence, publishedIn).applied = name + " was published";
            }
        }
        if (copy.deliveredAt != 0 && copy.deliveredAt < boundary && !redelivered) {
            fault(name + " was delivered before but lacks the redelivered flag");
        }
        TrackedAckBatch settlement = copy.settlement;
        if (settlement == null) {
            return;
        }
        if (settlement.transaction == null) {
            if (settlement.readAt != 0 && settlement.readAt <= boundary) {
                fault(name + " reappeared although its ack was read "
                        + TimeUnit.NANOSECONDS.toMillis(boundary - settlement.readAt) + " ms before the deadline");
            } else {
                findings.count(redelivered
                        ? "duplicates: acked shortly before shutdown"
                        : "duplicates: acked just before shutdown, without the redelivered flag");
            }
        } else if (settlement.transaction.state == TrackedTransaction.State.COMMITTED) {
            fault(name + " reappeared although its ack was committed "
                    + beforeTheEnd(settlement.transaction.committedAt));
        } else if (settlement.transaction.state == TrackedTransaction.State.COMMITTING) {
            of(evidence, settlement.transaction).missing = name + " was not acked";
        }
    }

    private void absent(String queue, QueueContents contents, Map<Long, TrackedQueueMessage> present,
            Map<TrackedTransaction, InDoubtEvidence> evidence,
            Map<Long, int[]> partly) {
        Map<String, Removal> ends = new HashMap<>();
        contents.live.forEach((id, copy) -> {
            if (!present.containsKey(id)) {
                String reason = checkAbsent(queue, copy, evidence, partly);
                contents.ended.put(id, ends.computeIfAbsent(reason, key -> new Removal(key, run)));
            }
        });
    }

    /** Returns the reason for its absence. */
    private String checkAbsent(String queue, TrackedQueueMessage copy,
            Map<TrackedTransaction, InDoubtEvidence> evidence, Map<Long, int[]> partly) {
        String name = name(queue, copy);
        TrackedAckBatch settlement = copy.settlement;
        TrackedTransaction settledIn = settlement == null ? null : settlement.transaction;
        boolean maybeSettled = settlement != null && (settledIn == null || settledIn.mayApply());
        if (maybeSettled) {
            if (settledIn != null && settledIn.state == TrackedTransaction.State.COMMITTING && copy.isCertain()) {
                of(evidence, settledIn).applied = name + " was acked";
            }
            return "it was acked";
        }
        if (copy.isCertain()) {
            fault(name + " is lost although it "
                    + (copy.recovered
                            ? "was there after an earlier restart"
                            : copy.publication.transaction == null
                                    ? "was confirmed " + beforeTheEnd(copy.publication.confirmedAt)
                                    : "was committed " + beforeTheEnd(copy.publication.transaction.committedAt))
                    + (settlement == null ? "" : " (its ack was in a transaction that was not committed)"));
            return "it was lost";
        }
        if (!copy.publication.persistent) {
            findings.count("transient messages that are gone");
            return "it was transient";
        }
        TrackedTransaction publishedIn = copy.publication.transaction;
        if (publishedIn == null) {
            partly.computeIfAbsent(copy.publication.id, key -> new int[2])[1]++;
            findings.count("unconfirmed messages that are gone");
            return "it was not confirmed";
        }
        if (publishedIn.state == TrackedTransaction.State.COMMITTING) {
            of(evidence, publishedIn).missing = name + " was not published";
        }
        return "its transaction was not committed";
    }

    private String beforeTheEnd(long nanoTime) {
        return TimeUnit.NANOSECONDS.toMillis(endedAt - nanoTime) + " ms before shutdown";
    }

    private static InDoubtEvidence of(Map<TrackedTransaction, InDoubtEvidence> evidence,
            TrackedTransaction transaction) {
        return evidence.computeIfAbsent(transaction, key -> new InDoubtEvidence());
    }

    private void fault(String text) {
        findings.fault("after restart " + run + ": " + text);
    }

    private String describeUnexpected(String queue, long id, int bytes) {
        if (id < 0) {
            return "a body in " + queue + (bytes < 0 ? "" : " of " + bytes + " bytes") + " that is corrupt";
        }
        Removal end = queues.get(queue).ended.get(id);
        return "message " + VerifiableBody.name(id) + " in " + queue + ", "
                + (end == null
                        ? "which was not sent there"
                        : "which was gone after restart " + end.run() + " since " + end.reason());
    }

    private static String name(String queue, TrackedQueueMessage copy) {
        return "message " + VerifiableBody.name(copy.publication.id) + " in " + queue;
    }

    /** Returns the number of messages ever tracked, counted once per queue. */
    synchronized long copies() {
        List<QueueContents> all = new ArrayList<>(queues.values());
        return all.stream().mapToLong(contents -> contents.live.size() + contents.ended.size()).sum();
    }
}
