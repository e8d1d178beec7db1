package io.sluicemq.broker.queue.context;

import io.sluicemq.api.message.HistoryId;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Receives the events of one loop's queues for the histories of their virtual host. No method calls a queue. */
public interface HistorySink {
    /** Events that wait for a journal read. */
    interface Backlog {
        /** Runs the task once the events that wait now have been recorded. */
        void afterRecorded(Runnable task);
    }

    /** Returns whether the virtual host has a history. */
    boolean isOn();

    /** @param id null for an event that every history needs */
    void record(@Nullable HistoryId id, long timeMillis, HistoryEventKind kind, String... texts);

    /** Reports an event of an unknown history that cannot be recorded. */
    void onLost(long timeMillis);

    /** Charges the memory of waiting events, or returns false. */
    boolean tryCharge(int bytes);

    void release(int bytes);

    /** Returns the mutable set of the backlogs that are not empty. */
    Set<Backlog> backlogs();
}
