package io.sluicemq.broker.resource.container;

import io.sluicemq.base.Jobs;
import io.sluicemq.base.TouchedEntries;

/** Ends a run of page-outs when the loop has no more time, or the journal is full. */
public final class PageOutBudget {

    private final Jobs jobs;
    private boolean outOfTime;
    private boolean journalFull;

    public PageOutBudget(Jobs jobs) {
        this.jobs = jobs;
    }

    public boolean isExhausted() {
        return outOfTime || journalFull;
    }

    public boolean isJournalFull() {
        return journalFull;
    }

    public void onJournalFull() {
        journalFull = true;
    }

    public void spend(long writtenBytes) {
        outOfTime |= !jobs.hasTimeFor(1 + (int) (writtenBytes / TouchedEntries.BYTES_PER_ENTRY));
    }
}
