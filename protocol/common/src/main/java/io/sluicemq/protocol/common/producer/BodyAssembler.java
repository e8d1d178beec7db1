package io.sluicemq.protocol.common.producer;

import io.netty.buffer.ByteBuf;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.InboundFlowControl;
import io.sluicemq.protocol.common.connection.ProtocolConnection;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Collects message bodies that arrive in parts, one body at a time, and accounts for their memory. A declared size is
 * untrusted, so beyond one frame the buffer grows only as bytes arrive. The caller checks sizes with
 * {@link InboundFlowControl#exceededSizeLimit}.
 */
@LoopOwned
public final class BodyAssembler {

    public static final int UNKNOWN_LENGTH = -1;

    /** A body of unknown length is copied once it is complete, so it needs twice its size. */
    public static final long MAX_UNKNOWN_LENGTH_BYTES = Runtime.getRuntime().maxMemory() / 4;

    /** The channel on which the bodies arrive. */
    public interface Listener {

        /** A large body is waiting for memory. Further parts must be parked, or reading paused. */
        void onWaiting();

        /** Follows each {@link #onWaiting}, possibly immediately, when the memory is granted or the body released. */
        void onWaitEnded();

        /** The client exceeded a limit or a timeout. The protocol closes the connection. */
        void onFailed(String reason);
    }

    /** Bodies up to about one frame in size are allocated before they arrive. */
    private static final int MAX_PREALLOCATED_BYTES = 128 * 1024;

    /** To avoid repeated copying, a larger body is fully allocated once this fraction of it has arrived. */
    private static final int FULL_ALLOCATION_DIVISOR = 4;

    private static final byte[] NO_BYTES = {};

    private final ProtocolConnection connection;
    private final Listener listener;

    private byte[] body = NO_BYTES;
    private int declaredBytes;
    private int receivedBytes;
    private int chargedBytes;
    private boolean reserves;
    private @Nullable LargeMessageReservation reservation;

    public BodyAssembler(ProtocolConnection connection, Listener listener) {
        this.connection = connection;
        this.listener = listener;
    }

    /** Starts a body of the given length in bytes, or of {@link #UNKNOWN_LENGTH}. */
    public void begin(int length) {
        begin(length, true);
    }

    /** @param reserve false if waiting could deadlock, because another body on the connection {@link #hasReservation} */
    public void begin(int length, boolean reserve) {
        declaredBytes = length;
        receivedBytes = 0;
        reserves = reserve;
        if (reserve && length > LargeMessageReservation.THRESHOLD_BYTES) {
            reserve();
        } else if (length > 0 && length <= MAX_PREALLOCATED_BYTES && charge(length)) {
            body = new byte[length];
        }
    }

    public boolean hasReservation() {
        return reservation != null && !reservation.isWaiting();
    }

    public boolean awaitsReservation() {
        return reservation != null && reservation.isWaiting();
    }

    public int receivedBytes() {
        return receivedBytes;
    }

    /** Returns how many more bytes {@link #append} accepts. */
    public int remainingBytes() {
        return maxBytes() - receivedBytes;
    }

    private int maxBytes() {
        return declaredBytes == UNKNOWN_LENGTH
                ? (int) Math.min(connection.limits().maxMessageBytes(), MAX_UNKNOWN_LENGTH_BYTES)
                : declaredBytes;
    }

    /** Copies a part. Returns false after {@link Listener#onFailed}. */
    public boolean append(ByteBuf in, int index, int length) {
        if (length > remainingBytes()) {
            listener.onFailed("message body exceeds " + maxBytes() + " bytes");
            return false;
        }
        if (receivedBytes + length > body.length && !grow(receivedBytes + length)) {
            return false;
        }
        in.getBytes(index, body, receivedBytes, length);
        receivedBytes += length;
        if (receivedBytes > LargeMessageReservation.THRESHOLD_BYTES && reservation == null && reserves) {
            reserve();
        }
        return true;
    }

    private boolean grow(int needed) {
        int larger = (int) Math.min(maxBytes(), Math.max(needed, body.length * 2L));
        if (declaredBytes != UNKNOWN_LENGTH) {
            int threshold = declaredBytes / FULL_ALLOCATION_DIVISOR;
            larger = needed > threshold ? declaredBytes : Math.min(larger, threshold);
        }
        if ((reservation == null || reservation.isWaiting()) && !charge(larger - body.length)) {
            return false;
        }
        body = Arrays.copyOf(body, larger);
        return true;
    }

    private boolean charge(int bytes) {
        InboundFlowControl inbound = connection.inbound();
        if (inbound.partialBytes() + bytes > inbound.maxPartialBytes()) {
            listener.onFailed("partially received messages on this connection exceed the limit of "
                    + inbound.maxPartialBytes() + " bytes");
            return false;
        }
        inbound.addPartialBytes(bytes);
        chargedBytes += bytes;
        return true;
    }

    private void releaseCharge() {
        connection.inbound().addPartialBytes(-chargedBytes);
        chargedBytes = 0;
    }

    private void reserve() {
        listener.onWaiting();
        reservation = new LargeMessageReservation(connection, this::onTimeout);
        reservation.request(maxBytes(), () -> {
            releaseCharge();
            listener.onWaitEnded();
        });
    }

    private void onTimeout() {
        listener.onFailed("timeout receiving message body: received " + receivedBytes
                + (declaredBytes == UNKNOWN_LENGTH ? "" : " of " + declaredBytes) + " bytes");
    }

    /** Returns the complete body. Call {@link #release} after publishing it, so that it is always accounted for. */
    public byte[] take() {
        byte[] complete = body.length == receivedBytes ? body : Arrays.copyOf(body, receivedBytes);
        body = NO_BYTES;
        releaseCharge();
        return complete;
    }

    /** Ends the current body, complete or not. May be called repeatedly. */
    public void release() {
        body = NO_BYTES;
        releaseCharge();
        LargeMessageReservation held = reservation;
        if (held != null) {
            reservation = null;
            boolean waiting = held.isWaiting();
            held.release();
            if (waiting) {
                listener.onWaitEnded();
            }
        }
    }
}
