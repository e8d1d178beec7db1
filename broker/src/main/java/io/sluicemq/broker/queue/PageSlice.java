package io.sluicemq.broker.queue;

/** Limits the page-out work of one loop iteration, so that other work on the loop is not delayed. */
public final class PageSlice {

    private static final int MESSAGES = 2048;
    private static final long BYTES = 1 << 20;

    private int messages = MESSAGES;
    private long bytes = BYTES;
    private boolean noRoom;

    public boolean isUsedUp() {
        return messages <= 0 || bytes <= 0 || noRoom;
    }

    public boolean foundNoRoom() {
        return noRoom;
    }

    void noRoom() {
        noRoom = true;
    }

    void done(long writtenBytes) {
        messages--;
        bytes -= writtenBytes;
    }
}
