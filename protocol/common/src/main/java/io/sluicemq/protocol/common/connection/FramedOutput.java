package io.sluicemq.protocol.common.connection;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.api.session.OutputHold;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes a connection's {@linkplain FramedBody framed bodies} as the socket drains. Meanwhile the output is
 * <em>held</em>: the {@link OutputScheduler} stops, and other frames wait here behind the body.
 */
@LoopOwned
final class FramedOutput {

    /** Requests are not processed while more responses than this wait behind a body. */
    private static final int MAX_HELD_BYTES = 64 * 1024;
    private static final int UNCHARGED_HELD_BYTES = 2048;

    private record Item(FramedBody frames, OutgoingBody body, int length, ByteBuf following, @Nullable TextScan scan,
            List<OutputHold> holds) {
        void close() {
            body.close();
            holds.forEach(OutputHold::release);
        }
    }

    private final ProtocolConnection connection;
    private final ArrayDeque<Item> items = new ArrayDeque<>(0);

    /** The body bytes that the current frame still needs. */
    private int missingBytes;
    private int heldLimit = UNCHARGED_HELD_BYTES;

    FramedOutput(ProtocolConnection connection) {
        this.connection = connection;
    }

    boolean isHeld() {
        return !items.isEmpty();
    }

    /** Names what a frame that is written now would wait for; null if it would go to the socket in this iteration. */
    @Nullable
    String describeBacklog() {
        String delivery = isHeld() ? "a delivery of " + items.getFirst().length() + " bytes to " : "";
        if (connection.transport().hasUnsentOutput()) {
            return delivery + "the client, which does not read its socket fast enough";
        }
        return isHeld() ? delivery + "the client, which the broker is still sending" : null;
    }

    void add(FramedBody frames, @Nullable ChunkedBody chunks, Body.Data data) {
        // No error frame can be sent in the middle of a body.
        OutgoingBody body = new OutgoingBody(connection, chunks, data, this::pump, _ -> connection.abort());
        if (isHeld()) {
            connection.pauses().add(WaitReason.OUTPUT);
        }
        TextScan scan = connection.transport().preservesFrames() ? new TextScan() : null;
        items.addLast(new Item(frames, body, body.remainingBytes(), Unpooled.buffer(0), scan, new ArrayList<>(0)));
        connection.output().setHeld(true);
        pump();
    }

    void releaseWhenSent(OutputHold hold) {
        if (isHeld()) {
            items.getLast().holds().add(hold);
        } else {
            hold.release();
        }
    }

    /** Returns the buffer for the frames that follow the last body. */
    ByteBuf heldOutput() {
        ByteBuf following = items.getLast().following();
        while (following.readableBytes() > heldLimit && !connection.pauses().has(WaitReason.OUTPUT)) {
            // The buffer's capacity is up to twice its content.
            if (heldLimit < MAX_HELD_BYTES && connection.session().connectionMemory().reserve(2L * heldLimit) == null) {
                heldLimit *= 2;
            } else {
                connection.pauses().add(WaitReason.OUTPUT);
                break;
            }
        }
        return following;
    }

    private void releaseHeld() {
        if (heldLimit > UNCHARGED_HELD_BYTES) {
            connection.session().connectionMemory().adjust(2L * (UNCHARGED_HELD_BYTES - heldLimit));
            heldLimit = UNCHARGED_HELD_BYTES;
        }
    }

    void pump() {
        while (isHeld() && connection.transport().isWritable() && writePart(items.getFirst())) {
            if (items.getFirst().body().remainingBytes() == 0) {
                Item sent = items.removeFirst();
                connection.transport().out().writeBytes(sent.following());
                if (!isHeld()) {
                    releaseHeld();
                    connection.onHeldOutputSent();
                }
                sent.close();
            }
        }
    }

    /** Returns false if the next bytes are being read. */
    private boolean writePart(Item item) {
        TextScan scan = item.scan();
        if (scan != null && !scan.advance(item.body(), connection.loop(), this::pump)) {
            return false;
        }
        int remaining = item.body().remainingBytes();
        int size = missingBytes > 0 ? missingBytes : Math.min(item.frames().frameBytes, remaining);
        ByteBuffer part = item.body().next(Math.min(size, OutputScheduler.SLICE_BYTES));
        if (part == null) {
            return false;
        }
        connection.idle().onWrite();
        ByteBuf out = connection.transport().out();
        if (missingBytes == 0) {
            out.writeBytes(item.frames().prefix(size, remaining == item.length(), size == remaining));
        }
        missingBytes = size - part.remaining();
        out.writeBytes(part);
        if (missingBytes == 0) {
            out.writeBytes(item.frames().suffix(size == remaining));
        }
        connection.transport().setFrameIncomplete(item.body().remainingBytes() > 0, scan != null && scan.isText());
        return true;
    }

    /** Drops the held output of a connection that can no longer write. */
    void discard() {
        while (isHeld()) {
            items.removeFirst().close();
        }
    }
}
