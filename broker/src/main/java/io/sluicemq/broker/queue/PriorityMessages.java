package io.sluicemq.broker.queue;

/**
 * A queue's ready messages by priority level. In each level resident messages precede paged ones. A message keeps its
 * per-level sequence number across paging and requeueing. Owned by the queue's loop.
 */
final class PriorityMessages {

    private final ReadyMessages[] levels;
    private final Backlog[] backlogs;
    private final long[] nextSequence;
    private int size;
    private int inBacklog;
    private long residentBytes;
    /** An upper bound on the highest non-empty level. */
    private int highest;

    /** @param maxPriority 0 for a queue without priorities */
    PriorityMessages(int maxPriority) {
        levels = new ReadyMessages[maxPriority + 1];
        levels[0] = new ReadyMessages();
        backlogs = new Backlog[levels.length];
        nextSequence = new long[levels.length];
    }

    /** Returns the number of resident and paged messages. */
    int size() {
        return size + inBacklog;
    }

    void waiting(int difference) {
        inBacklog += difference;
    }

    int resident() {
        return size;
    }

    long residentBytes() {
        return residentBytes;
    }

    /** Returns the {@linkplain Backlog#sizeBytes accounted size} of resident and paged messages. */
    long sizeBytes() {
        long bytes = residentBytes;
        for (Backlog backlog : backlogs) {
            bytes += backlog == null ? 0 : backlog.sizeBytes();
        }
        return bytes;
    }

    int levels() {
        return levels.length;
    }

    int level(int priority) {
        return Math.min(priority, levels.length - 1);
    }

    int level(QueueEntry entry) {
        return level(entry.message.priority());
    }

    long nextSequence(int level) {
        return nextSequence[level];
    }

    long[] nextSequences() {
        return nextSequence.clone();
    }

    long takeSequence(int level) {
        return nextSequence[level]++;
    }

    /** Returns whether an entry sorts after the first paged message of its level. */
    boolean belongsInLog(QueueEntry entry) {
        int level = level(entry);
        return waitsInLog(level) && entry.sequence > backlogs[level].firstSequence();
    }

    /** Returns a level's paged index; null if none was created. */
    Backlog backlog(int level) {
        return backlogs[level];
    }

    /** Returns a level's paged index for adding entries, creating it if needed. */
    Backlog openBacklog(int level) {
        if (backlogs[level] == null) {
            backlogs[level] = new Backlog();
        }
        highest = Math.max(highest, level);
        return backlogs[level];
    }

    void restoreBacklog(int level, Backlog backlog) {
        backlogs[level] = backlog;
        nextSequence[level] = Math.max(nextSequence[level], backlog.nextSequence());
        highest = Math.max(highest, level);
    }

    Backlog takeBacklog(int level) {
        Backlog taken = backlogs[level];
        backlogs[level] = null;
        return taken;
    }

    boolean waitsInLog(int level) {
        return backlogs[level] != null && !backlogs[level].isEmpty();
    }

    int resident(int level) {
        return levels[level] == null ? 0 : levels[level].size();
    }

    /** Returns the first resident entry of a level, or null. */
    QueueEntry first(int level) {
        return levels[level] == null ? null : levels[level].first();
    }

    /** See {@link ReadyMessages#last}. */
    QueueEntry last(int level, boolean returnedToo) {
        return levels[level] == null ? null : levels[level].last(returnedToo);
    }

    /** Returns the highest non-empty level, or 0. */
    int highest() {
        while (highest > 0 && resident(highest) == 0 && !waitsInLog(highest)) {
            highest--;
        }
        return highest;
    }

    /** Returns the lowest non-empty level; the queue must not be empty. */
    int lowest() {
        int level = 0;
        while (resident(level) == 0 && !waitsInLog(level)) {
            level++;
        }
        return level;
    }

    /** Visits a level's resident entries in no particular order. */
    void forEachResident(int level, java.util.function.Consumer<QueueEntry> each) {
        if (levels[level] != null) {
            levels[level].forEach(each);
        }
    }

    private ReadyMessages levelFor(QueueEntry entry) {
        int level = level(entry);
        highest = Math.max(highest, level);
        ReadyMessages messages = levels[level];
        if (messages == null) {
            messages = new ReadyMessages();
            levels[level] = messages;
        }
        return messages;
    }

    void append(QueueEntry entry) {
        levelFor(entry).append(entry);
        size++;
        residentBytes += entry.message.sizeBytes();
    }

    void restore(QueueEntry entry) {
        levelFor(entry).restore(entry);
        size++;
        residentBytes += entry.message.sizeBytes();
    }

    void remove(QueueEntry entry) {
        levels[level(entry)].remove(entry);
        size--;
        residentBytes -= entry.message.sizeBytes();
    }

    /** Returns the next entry to deliver; null if there is none or it is paged. */
    QueueEntry first() {
        if (size == 0) {
            return null;
        }
        return first(highest());
    }

    /** Returns a level's resident messages; null if it never had any. */
    ReadyMessages residents(int level) {
        return levels[level];
    }

    /** Returns the resident entry with this sequence number, or null. */
    QueueEntry find(int level, long sequence) {
        return levels[level] == null ? null : levels[level].find(sequence);
    }

    /** Returns the level head that expires first, or null. */
    QueueEntry firstToExpire() {
        QueueEntry soonest = null;
        for (int level = 0; level <= highest; level++) {
            QueueEntry first = levels[level] == null ? null : levels[level].first();
            if (first != null
                    && first.expiresAtMillis != QueueEntry.NEVER
                    && (soonest == null || first.expiresAtMillis < soonest.expiresAtMillis)) {
                soonest = first;
            }
        }
        return soonest;
    }
}
