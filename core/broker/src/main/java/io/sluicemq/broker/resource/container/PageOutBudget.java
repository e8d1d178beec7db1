package io.sluicemq.broker.resource.container;

/** Limits the page-out work of one loop iteration, so that other work on the loop is not delayed. */
public final class PageOutBudget {

    private static final int MAX_MESSAGES = 2048;
    private static final long MAX_BYTES = 1 << 20;

    private int messages = MAX_MESSAGES;
    private long bytes = MAX_BYTES;
    private boolean journalFull;

    public boolean isExhausted() {
        return messages <= 0 || bytes <= 0 || journalFull;
    }

    public boolean isJournalFull() {
        return journalFull;
    }

    public void onJournalFull() {
        journalFull = true;
    }

    public void spend(long writtenBytes) {
        messages--;
        bytes -= writtenBytes;
    }
}
