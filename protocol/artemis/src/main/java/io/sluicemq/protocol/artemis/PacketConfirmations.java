package io.sluicemq.protocol.artemis;

import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashSet;
import java.util.function.IntConsumer;

/**
 * Confirms a session's packets to a client that has a confirmation window. The client reports a confirmed send to the
 * application as successful, so the cumulative confirmation never passes a send that is incomplete.
 */
@LoopOwned
final class PacketConfirmations {
    private final int windowBytes;
    private final IntConsumer confirm;
    private final LinkedHashSet<Long> incomplete = new LinkedHashSet<>(0);

    private long received = -1;
    private long confirmed = -1;
    private long unconfirmedBytes;

    PacketConfirmations(int windowBytes, IntConsumer confirm) {
        this.windowBytes = windowBytes;
        this.confirm = confirm;
    }

    boolean isEnabled() {
        return windowBytes >= 0;
    }

    /** Numbers a packet, before it is processed. */
    void onPacket(int bytes) {
        if (unconfirmedBytes >= windowBytes) {
            flush();
        }
        received++;
        unconfirmedBytes += bytes;
    }

    /** Counts a part of the next packet's body. */
    void onBodyPart(int bytes) {
        unconfirmedBytes += bytes;
    }

    /** Reverses {@link #onPacket} for a packet that the client does not number. */
    void exclude() {
        received--;
    }

    /** Withholds the confirmation of the current packet, and returns its number for {@link #complete}. */
    long hold() {
        if (isEnabled()) {
            incomplete.add(received);
        }
        return received;
    }

    void complete(long number) {
        if (isEnabled()) {
            incomplete.remove(number);
            confirmUpTo(incomplete.isEmpty() ? received : incomplete.getFirst() - 1);
        }
    }

    void flush() {
        complete(-1);
    }

    private void confirmUpTo(long last) {
        if (last > confirmed) {
            confirmed = last;
            unconfirmedBytes = 0;
            confirm.accept((int) last);
        }
    }
}
