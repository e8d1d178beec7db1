package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;

/**
 * The records that were waiting for a turn when their socket was lost. Netty reads all input of such a socket, which can
 * be megabytes, and then removes the TLS handler. The connection decrypts these records in its turns instead.
 */
@LoopOwned
final class RemainingTlsRecords {
    /** A record's header ends with its length (RFC 8446 §5.1). */
    private static final int HEADER_BYTES = 5;

    private final SSLEngine engine;
    private final ByteBuf records;

    /** Takes over the buffer, which begins with a record. The engine must have completed its handshake. */
    RemainingTlsRecords(SSLEngine engine, ByteBuf records) {
        this.engine = engine;
        this.records = records;
    }

    /** Returns whether a complete record remains. The reset may have truncated the last one. */
    boolean hasNext() {
        return records.readableBytes() >= HEADER_BYTES && records.readableBytes() >= nextLength()
                && !engine.isInboundDone();
    }

    private int nextLength() {
        return HEADER_BYTES + records.getUnsignedShort(records.readerIndex() + HEADER_BYTES - Short.BYTES);
    }

    /**
     * Decrypts one record, and returns its application data, which may be empty. The caller releases the buffer.
     *
     * @throws SSLException if the record is corrupt, or {@link MeteredTlsHandler} would refuse it
     */
    ByteBuf next(ByteBufAllocator allocator) throws SSLException {
        if (records.getByte(records.readerIndex()) == MeteredTlsHandler.HANDSHAKE_RECORD) {
            throw new SSLException(MeteredTlsHandler.RENEGOTIATION);
        }
        discardResponse();
        int length = nextLength();
        ByteBuf data = allocator.directBuffer(length);
        try {
            SSLEngineResult result = engine.unwrap(records.readSlice(length).nioBuffer(), data.nioBuffer(0, length));
            if (result.bytesConsumed() < length && !engine.isInboundDone()) {
                throw new SSLException("a record cannot be decrypted: " + result.getStatus());
            }
            if (result.bytesProduced() == 0 && length > MeteredTlsHandler.MAX_CONTROL_RECORD_BYTES
                    && !engine.getUseClientMode()) {
                throw new SSLException(MeteredTlsHandler.LARGE_CONTROL_RECORD);
            }
            return data.writerIndex(result.bytesProduced()).retain();
        } finally {
            data.release();
        }
    }

    /** The engine keeps each response to a key update on the heap until it is taken, and no peer can receive it. */
    private void discardResponse() throws SSLException {
        if (engine.getHandshakeStatus() == HandshakeStatus.NEED_WRAP) {
            engine.wrap(ByteBuffer.allocate(0), ByteBuffer.allocate(engine.getSession().getPacketBufferSize()));
            if (engine.getHandshakeStatus() == HandshakeStatus.NEED_WRAP) {
                throw new SSLException("a record contains several key updates");
            }
        }
    }

    int retainedBytes() {
        return records.capacity();
    }

    void release() {
        records.release();
    }
}
