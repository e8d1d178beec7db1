package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.message.MessageAssembly;
import java.util.ArrayList;
import java.util.List;

/**
 * Tracks a connection's incoming messages that must reserve memory because of their individual or combined size.
 *
 * <p>Invariant: incomplete messages without a reservation use at most {@link #MOST_WAITING_BYTES} plus one frame.
 */
@LoopOwned
final class LargeMessages {

    /** Larger messages must reserve memory before they are fully received. */
    private static final int LARGE = 1 << 20;

    /** Above this total, every incomplete message needs a reservation, and reading pauses while one waits. */
    static final int MOST_WAITING_BYTES = 4 << 20;

    private final ConnectionSession connection;
    private final List<MemoryTurn> waiting = new ArrayList<>(0);
    private int granted;

    LargeMessages(ConnectionSession connection) {
        this.connection = connection;
    }

    ConnectionSession connection() {
        return connection;
    }

    /** Returns whether a message needs a reservation. {@code announcedBytes} is 0 if its size is unknown. */
    boolean isLarge(long arrivedBytes, long announcedBytes) {
        return Math.max(arrivedBytes, announcedBytes) > LARGE || connection.partialBytes() > MOST_WAITING_BYTES;
    }

    /** Creates a reservation. The caller must then call {@link MemoryTurn#ask}. */
    MemoryTurn turn(ProducerLink link, MessageAssembly assembly) {
        long most = connection.options().maxMessageBytes();
        long announced = assembly.announcedBytes();
        long bytes = announced > 0 ? Math.min(most, Math.max(announced, assembly.length())) : most;
        MemoryTurn turn = new MemoryTurn(this, link, assembly, bytes);
        waiting.add(turn);
        return turn;
    }

    void granted(MemoryTurn turn) {
        waiting.remove(turn);
        granted++;
        for (MemoryTurn other : List.copyOf(waiting)) {
            if (other.holdsReading()) {
                // Avoid deadlock: the granted message cannot finish arriving while reading is paused.
                other.giveUp();
            }
        }
    }

    void ended(MemoryTurn turn) {
        if (!waiting.remove(turn)) {
            granted--;
        }
    }

    /** Pausing is safe only if no message on this connection holds a reservation. */
    boolean mayHoldReading() {
        return granted == 0;
    }
}
