package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.session.WaitReason;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Connection-wide backpressure: resource alarms, congested event loops, and the memory of unprocessed input. */
@LoopOwned
public final class InboundFlowControl {

    /** The limit on the parts of incomplete messages that cannot go to chunks, such as their headers. */
    private static final long MAX_PARTIAL_BYTES = 16L << 20;

    private static final int MAX_READ_BYTES = 64 << 10;
    /** No budget covers a connection before its login. */
    private static final int MAX_HANDSHAKE_READ_BYTES = 4096;

    private final ProtocolConnection connection;
    private final ReadPauseTracker pauses;
    private final Runnable caughtUp;
    private final Set<Runnable> spillables = new LinkedHashSet<>(0);

    private boolean publishedSinceCheck;
    private boolean hasPublished;
    private @Nullable String alarm;
    private @Nullable String fullAddress;
    private @Nullable String fullJournal;
    private boolean blocked;
    private long queuedBytes;
    private long partialBytes;
    private long unreadBytes;
    private int journalWaits;
    private long reportedBytes;

    InboundFlowControl(ProtocolConnection connection, ReadPauseTracker pauses) {
        this.connection = connection;
        this.pauses = pauses;
        this.caughtUp = () -> pauses.remove(WaitReason.CONGESTION);
    }

    /** Records work for other event loops, such as a publish. */
    public void onPublished() {
        publishedSinceCheck = true;
        if (!hasPublished) {
            hasPublished = true;
            updateBlocked();
        }
    }

    boolean hasPublished() {
        return hasPublished;
    }

    /** Applies the budget for input after a read, of which the transport retains {@code retainedBytes}. */
    void onRead(int retainedBytes) {
        unreadBytes = retainedBytes;
        onBatchProcessed();
        if (connection.running()) {
            connection.session().producers().checkInput();
        }
    }

    /** Returns the size of the next read. A buffer should not be allocated further ahead of the bytes that arrive. */
    public int maxReadBytes() {
        return connection.hasSession()
                ? Math.min(MAX_READ_BYTES, connection.session().producers().maxReadBytes())
                : MAX_HANDSHAKE_READ_BYTES;
    }

    /** Returns whether a decoder should pass on the parts of an incomplete frame, which could not leave memory. */
    public boolean isMemoryShort() {
        return connection.running() && maxReadBytes() < MAX_READ_BYTES;
    }

    /** Registers an action that moves an incomplete body to the journal when memory for input is short. */
    public void addSpillable(Runnable spill) {
        spillables.add(spill);
    }

    public void removeSpillable(Runnable spill) {
        spillables.remove(spill);
    }

    void spill() {
        List.copyOf(spillables).forEach(Runnable::run);
        onBatchProcessed();
    }

    /** Reports the buffered bytes, and pauses reading if the batch has congested other event loops. */
    void onBatchProcessed() {
        long delta = queuedBytes + partialBytes + unreadBytes - reportedBytes;
        if (delta != 0 && connection.hasSession()) {
            reportedBytes += delta; // first: the report may clear an alarm, which re-enters this method
            connection.session().producers().addBufferedBytes(delta);
        }
        if (publishedSinceCheck && connection.running() && !pauses.has(WaitReason.CONGESTION)) {
            publishedSinceCheck = false;
            if (connection.session().producers().congested(caughtUp)) {
                pauses.add(WaitReason.CONGESTION);
            }
        }
    }

    /** Returns the limit in bytes that a message of this size exceeds, or -1 if the size is allowed. */
    public long exceededSizeLimit(long messageBytes) {
        if (messageBytes > connection.limits().maxMessageBytes()) {
            return connection.limits().maxMessageBytes();
        }
        long sessionMax = connection.session().producers().maxMessageBytes();
        if (messageBytes > sessionMax) {
            connection.session().producers().onMessageTooLarge();
            return sessionMax;
        }
        return -1;
    }

    /** Returns the error if the user may not publish to a destination, so that a large body need not be stored. */
    public @Nullable BrokerError checkAccess(Destination destination) {
        PublishDestination to = connection.session().addresses().route(destination).current();
        return connection.session().producers()
                .checkPublishAccess(to.exchange(), Objects.requireNonNullElse(to.routingKey(), ""));
    }

    // ---- resource alarms

    /** Describes the alarm that blocks this connection; empty if there is none. */
    public String alarm() {
        return alarm == null ? "" : alarm;
    }

    public boolean hasAlarm() {
        return alarm != null;
    }

    void onAlarmRaised(String reason) {
        alarm = reason;
        updateBlocked();
    }

    void onAlarmCleared() {
        alarm = null;
        updateBlocked();
    }

    /** Describes the full address because of which reading is restricted; null if there is none. */
    void setFullAddress(@Nullable String description) {
        fullAddress = description;
        updateBlocked();
    }

    private void updateBlocked() {
        String reason = alarm != null && hasPublished ? alarm : fullJournal != null ? fullJournal : fullAddress;
        if (blocked != (reason != null) && connection.running()) {
            blocked = !blocked;
            connection.onBlockedChanged(reason);
        }
    }

    // ---- unprocessed input

    void onCommandQueued(int bytes) {
        queuedBytes += bytes;
        if (queuedBytes > queuedLimit()) {
            pauses.add(WaitReason.PENDING_REQUESTS);
        }
    }

    void onCommandDequeued(int bytes) {
        queuedBytes -= bytes;
        if (queuedBytes <= queuedLimit() / 2) {
            pauses.remove(WaitReason.PENDING_REQUESTS);
        }
    }

    /** Records the start (true) or the end of a body's wait for the journal, during which no input is processed. */
    public void onJournalWaitChanged(boolean started) {
        journalWaits += started ? 1 : -1;
        if (started) {
            pauses.add(WaitReason.JOURNAL_CAPACITY);
            return;
        }
        // A later task, because the caller may be processing or closing a channel.
        connection.loop().execute(() -> {
            if (journalWaits == 0 && pauses.has(WaitReason.JOURNAL_CAPACITY)) {
                pauses.remove(WaitReason.JOURNAL_CAPACITY);
                onJournalFull(null);
                connection.resumeChannels();
                onBatchProcessed();
                connection.continueClose();
            }
        });
    }

    /** Tells the client why that wait may be long; null when it has ended. */
    public void onJournalFull(@Nullable String reason) {
        fullJournal = reason;
        updateBlocked();
    }

    private long queuedLimit() {
        return Math.min(connection.limits().maxParkedBytes(), connection.session().producers().fairShareBytes());
    }

    /** Returns the heap that incomplete messages use, in bytes. */
    public long partialBytes() {
        return partialBytes;
    }

    public long maxPartialBytes() {
        return MAX_PARTIAL_BYTES;
    }

    /** Adjusts {@link #partialBytes}. The broker learns the total after the current batch of input. */
    public void addPartialBytes(long deltaBytes) {
        partialBytes += deltaBytes;
    }
}
