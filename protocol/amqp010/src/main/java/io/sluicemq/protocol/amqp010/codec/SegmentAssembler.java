package io.sluicemq.protocol.amqp010.codec;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Checks the order of one track's frames and joins them into segments. Not thread-safe. */
public final class SegmentAssembler {

    private static final byte[] EMPTY = {};
    private static final int NONE = -1;

    private final int maxBytes;
    private byte[] buffer = EMPTY;
    private int length;
    /** The latest segment type of the incomplete assembly. */
    private int type = NONE;

    private int channel;
    private boolean inSegment;

    /** Creates an assembler for segments of up to {@code maxBytes}. */
    public SegmentAssembler(int maxBytes) {
        this.maxBytes = maxBytes;
    }

    /**
     * Returns the segment that this frame completes, or null. Body frames are checked but not collected.
     *
     * @throws MalformedInputException if the frame is out of order or the segment is too large
     */
    public byte @Nullable [] add(SegmentFrames.Frame frame) {
        advance(frame);
        if (frame.type() == SegmentFrames.BODY) {
            return null;
        }
        int needed = length + frame.length();
        if (needed > maxBytes) {
            throw new MalformedInputException("segment exceeds the limit of " + maxBytes + " bytes");
        }
        if (needed > buffer.length) {
            buffer = Arrays.copyOf(buffer, Math.clamp(buffer.length * 2L, needed, maxBytes));
        }
        frame.in().getBytes(frame.index(), buffer, length, frame.length());
        length = needed;
        if (inSegment) {
            return null;
        }
        byte[] segment = length == buffer.length ? buffer : Arrays.copyOf(buffer, length);
        clear();
        return segment;
    }

    private void advance(SegmentFrames.Frame frame) {
        boolean starts = frame.type() <= SegmentFrames.COMMAND;
        boolean ends = frame.type() == SegmentFrames.CONTROL || frame.type() == SegmentFrames.BODY;
        boolean expected = inSegment
                ? frame.type() == type && frame.channel() == channel
                : frame.type() > type && starts == (type == NONE);
        if (!expected
                || frame.has(SegmentFrames.FIRST_FRAME) == inSegment
                || frame.has(SegmentFrames.FIRST_SEGMENT) != starts
                || (ends && frame.has(SegmentFrames.LAST_FRAME) && !frame.has(SegmentFrames.LAST_SEGMENT))) {
            throw new MalformedInputException("unexpected frame of segment type " + frame.type() + " with flags "
                    + frame.flags() + " on channel " + frame.channel());
        }
        inSegment = !frame.has(SegmentFrames.LAST_FRAME);
        type = !inSegment && frame.has(SegmentFrames.LAST_SEGMENT) ? NONE : frame.type();
        channel = frame.channel();
    }

    public int bufferedBytes() {
        return buffer.length;
    }

    public void clear() {
        buffer = EMPTY;
        length = 0;
    }
}
