package io.sluicemq.store;

/** Keeps segments from being deleted, so that their records stay readable without being retained. Thread-safe. */
public final class SegmentPin {
    /** Selects segments by their range of positions. It runs on a journal thread. */
    public interface Filter {
        boolean covers(long start, long end);
    }

    private final Journal journal;
    private volatile Filter filter;

    SegmentPin(Journal journal, Filter filter) {
        this.journal = journal;
        this.filter = filter;
    }

    boolean covers(JournalSegment segment) {
        return filter.covers(segment.start, segment.end);
    }

    /** Releases the segments that the new filter does not cover. */
    public void narrow(Filter next) {
        filter = next;
        journal.wakeHousekeeper();
    }

    public void close() {
        journal.unpin(this);
    }
}
