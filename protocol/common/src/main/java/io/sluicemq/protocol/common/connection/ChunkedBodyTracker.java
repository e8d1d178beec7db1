package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.api.transport.ChunkedOutput;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/** Tracks the large bodies in a connection's output: their progress, and the memory that they keep in use. */
@LoopOwned
final class ChunkedBodyTracker {

    /** One hold for each body that is not completely written, in output order. */
    private final ArrayDeque<OutputHold> holds = new ArrayDeque<>(0);

    private long sentBytes;

    /** Returns the output to pass to the transport. */
    ChunkedOutput track(FramedBody frames, BrokerSession session) {
        holds.add(session.holdOutput(frames.body()));
        return new CountingOutput(frames);
    }

    /** Returns the total bytes passed to the socket. */
    long sentBytes() {
        return sentBytes;
    }

    /** Call when the transport has discarded its output. */
    void onClosed() {
        holds.forEach(OutputHold::release);
        holds.clear();
    }

    private final class CountingOutput implements ChunkedOutput {

        private final ChunkedOutput bytes;
        private long reached;

        CountingOutput(ChunkedOutput bytes) {
            this.bytes = bytes;
        }

        @Override
        public long length() {
            return bytes.length();
        }

        @Override
        public void copy(long position, ByteBuffer target) {
            int before = target.position();
            bytes.copy(position, target);
            long end = position + target.position() - before;
            if (end > reached) {
                sentBytes += end - reached;
                reached = end;
                if (end == length() && !holds.isEmpty()) {
                    holds.removeFirst().release();
                }
            }
        }
    }
}
