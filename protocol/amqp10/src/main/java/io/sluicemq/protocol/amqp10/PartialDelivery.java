package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.jspecify.annotations.Nullable;

/** An incoming delivery that spans several transfer frames (part 2, §2.6.14). */
@LoopOwned
final class PartialDelivery {

    /** The standard message-format (part 3, §3.2). */
    static final int AMQP_MESSAGE = 0;

    private static final int MIN_CAPACITY = 4096;

    /** Defined by §2.8.7. */
    private static final int MAX_TAG_BYTES = 32;

    final int id;
    final ByteBuffer tag;
    private boolean settled;
    /** Null if the delivery is pre-settled or addressed to a coordinator. */
    private @Nullable IncomingDelivery received;
    /** True for a resumed delivery, whose payload is ignored. */
    private boolean resumes;
    private @Nullable DeliveryState state;
    /** The message-format (§2.8.11). */
    final int format;
    private byte[] bytes = {};
    private int length;

    PartialDelivery(Transfer first, ByteBuffer tag) {
        this.id = (int) first.getDeliveryId();
        this.tag = tag;
        this.format = (int) first.getMessageFormat();
    }

    /** Validates and returns the tag of a delivery's first transfer. */
    static ByteBuffer tag(Transfer first) throws Amqp10Exception {
        if (first.getDeliveryTag() == null) {
            throw Amqp10Exception.link(AmqpError.INVALID_FIELD, "first transfer of a delivery has no delivery-tag");
        }
        ByteBuffer tag = ByteBuffer.wrap(first.getDeliveryTag().tagBytes());
        if (tag.remaining() > MAX_TAG_BYTES) {
            throw Amqp10Exception.link(
                    AmqpError.INVALID_FIELD, "delivery-tag is longer than " + MAX_TAG_BYTES + " bytes");
        }
        return tag;
    }

    static String unsupportedFormat(int format) {
        return "message-format " + Integer.toUnsignedString(format) + " is not supported; use the standard format 0";
    }

    /** A continuation transfer may omit fields of the first transfer but must not change them (§2.7.5). */
    void checkContinuation(Transfer next) throws Amqp10Exception {
        if (next.hasDeliveryId() && (int) next.getDeliveryId() != id) {
            throw Amqp10Exception.session(AmqpError.INVALID_FIELD, "delivery-id changed within a multi-frame delivery");
        }
        if (next.getDeliveryTag() != null && !ByteBuffer.wrap(next.getDeliveryTag().tagBytes()).equals(tag)) {
            throw Amqp10Exception.link(AmqpError.INVALID_FIELD, "delivery-tag changed within a multi-frame delivery");
        }
        if (next.hasMessageFormat() && (int) next.getMessageFormat() != format) {
            throw Amqp10Exception.link(AmqpError.INVALID_FIELD, "message-format changed within a multi-frame delivery");
        }
    }

    boolean isSettled() {
        return settled;
    }

    /** A delivery stays settled once any of its transfers has settled it. */
    void settleIf(boolean condition) {
        settled |= condition;
    }

    boolean resumes() {
        return resumes;
    }

    void markResumed() {
        resumes = true;
    }

    @Nullable
    IncomingDelivery received() {
        return received;
    }

    void setReceived(@Nullable IncomingDelivery value) {
        received = value;
    }

    @Nullable
    DeliveryState state() {
        return state;
    }

    int length() {
        return length;
    }

    byte[] bytes() {
        return bytes;
    }

    /** Appends payload and returns the number of additional bytes allocated. */
    int add(byte[] from, int offset, int count, long max) {
        int before = bytes.length;
        if (length + count > bytes.length) {
            long larger = Math.max(length + count, Math.max(MIN_CAPACITY, bytes.length * 2L));
            bytes = Arrays.copyOf(bytes, (int) Math.min(larger, Math.max(max, length + count)));
        }
        System.arraycopy(from, offset, bytes, length, count);
        length += count;
        return bytes.length - before;
    }

    /** Keeps only the transaction ID, because a state can be as large as a frame. An invalid ID stays invalid. */
    void retainState(DeliveryState sent) {
        state = null;
        if (sent instanceof TransactionalState transactional) {
            Binary transaction = transactional.getTxnId();
            boolean valid = transaction != null && transaction.getLength() == Long.BYTES;
            state = new TransactionalState().setTxnId(new Binary(valid ? transaction.asByteArray() : new byte[0]));
        }
    }
}
