package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.ssl.SslHandler;
import io.sluicemq.base.LoopTimeScheduler.Meter;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A TLS handler that charges its time, its input and its own output to the connection behind it, which cannot see them.
 * Between two records it waits for the connection's {@linkplain SocketTurns turn}. It refuses renegotiation.
 *
 * <p>A control record is one without application data, such as a key update, an alert or an empty record.
 */
final class MeteredTlsHandler extends SslHandler {
    /** The content type (RFC 5246 §6.2.1). After the handshake, TLS 1.3 never shows it. */
    static final int HANDSHAKE_RECORD = 22;

    static final String RENEGOTIATION = "renegotiation is not supported";
    static final String LARGE_CONTROL_RECORD = "a record without application data is too large";

    /** More than a handshake needs. A peer that reads has at most one unsent response. */
    static final int MAX_UNSENT_RECORDS = 32;

    /** For records that cannot wait for a turn, because they precede the login. */
    static final int MAX_UNSCHEDULED_CONTROL_RECORDS = 32;

    /**
     * More than a login needs. Netty reads all input of a closed socket at once, which the {@link HandshakeInputHandler}
     * cannot hold, so further records take turns even before the login.
     */
    private static final int MAX_UNSCHEDULED_RECORDS = 64;

    /** The JDK would process thousands of key updates in one record without a pause. */
    static final int MAX_CONTROL_RECORD_BYTES = 1024;

    /** Null during the handshake of an outbound connection. */
    private @Nullable NettyConnection connection;
    private @Nullable ChannelHandlerContext context;
    private long receivedBytes;
    private int unsentRecords;
    private int unscheduledControlRecords;
    private long recordsBeforeLogin;
    private boolean decoding;
    private boolean responded;
    private boolean endOfInputHeld;
    private boolean socketLost;
    private boolean failed;

    /** The caller enforces the handshake timeout. */
    MeteredTlsHandler(SSLEngine engine) {
        super(engine);
        setHandshakeTimeoutMillis(0);
    }

    void attach(NettyConnection owner) {
        connection = owner;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) throws Exception {
        context = added;
        added.pipeline().addBefore(added.name(), null, new OwnRequests());
        super.handlerAdded(added);
    }

    @Override
    public void channelRead(ChannelHandlerContext reading, Object message) throws Exception {
        if (message instanceof ByteBuf bytes) {
            receivedBytes += bytes.readableBytes();
        }
        if (!(connection instanceof NettyConnection owner)) {
            super.channelRead(reading, message);
            return;
        }
        Meter outer = owner.turns().start();
        try {
            super.channelRead(reading, message);
        } finally {
            owner.turns().stop(outer);
        }
        owner.input().limitHeldInput(internalBuffer().readableBytes());
    }

    /** Decodes at most one record. */
    @Override
    protected void decode(ChannelHandlerContext reading, ByteBuf in, List<Object> out) throws SSLException {
        if (!(connection instanceof NettyConnection owner)) {
            super.decode(reading, in, out);
        } else if (failed || socketLost) {
            in.skipBytes(in.readableBytes());
        } else if (!owner.turns().isWaiting()) {
            decodeRecord(owner, reading, in, out);
        }
    }

    private void decodeRecord(NettyConnection owner, ChannelHandlerContext reading, ByteBuf in, List<Object> out)
            throws SSLException {
        boolean established = handshakeFuture().isSuccess();
        int start = in.readerIndex();
        require(!established || in.getByte(start) != HANDSHAKE_RECORD, RENEGOTIATION);
        long dataBefore = owner.receivedBytes();
        decoding = true;
        try {
            super.decode(reading, in, out);
        } finally {
            decoding = false;
        }
        require(!failed, "the peer does not read the responses to its key updates");
        if (responded && established) {
            reading.flush();
        }
        responded = false;
        int length = in.readerIndex() - start;
        boolean scheduled = owner.isLoggedIn();
        if (established && length > 0 && owner.receivedBytes() == dataBefore && !engine().isInboundDone()) {
            require(length <= MAX_CONTROL_RECORD_BYTES || engine().getUseClientMode(), LARGE_CONTROL_RECORD);
            require(scheduled || ++unscheduledControlRecords <= MAX_UNSCHEDULED_CONTROL_RECORDS,
                    "too many records without application data");
        }
        if (scheduled || (established && ++recordsBeforeLogin > MAX_UNSCHEDULED_RECORDS)) {
            owner.turns().check();
        }
    }

    private void require(boolean condition, String violation) throws SSLException {
        if (!condition) {
            failed = true;
            throw new SSLException(violation);
        }
    }

    /** Decodes the records that have waited for a turn. */
    void resume() {
        if (!(context instanceof ChannelHandlerContext own) || own.isRemoved() || socketLost) {
            return;
        }
        try {
            if (internalBuffer().isReadable()) {
                channelRead(own, Unpooled.EMPTY_BUFFER);
                channelReadComplete(own);
            }
            if (endOfInputHeld) {
                userEventTriggered(own, ChannelInputShutdownEvent.INSTANCE);
            }
        } catch (Exception e) {
            own.fireExceptionCaught(e);
        }
    }

    /** Netty discards the undecoded input when it sees the end. */
    @Override
    public void userEventTriggered(ChannelHandlerContext triggered, Object event) throws Exception {
        if (event == ChannelInputShutdownEvent.INSTANCE) {
            endOfInputHeld = connection != null && connection.turns().isWaiting() && internalBuffer().isReadable();
            if (endOfInputHeld) {
                return;
            }
        }
        super.userEventTriggered(triggered, event);
    }

    /** A client's input outlives its socket, but this handler does not. */
    @Override
    public void channelInactive(ChannelHandlerContext inactive) throws Exception {
        socketLost = true;
        ByteBuf held = internalBuffer();
        if (connection == null || connection.isClosing() || failed || !held.isReadable()
                || !handshakeFuture().isSuccess()) {
            super.channelInactive(inactive);
            return;
        }
        connection.adopt(new RemainingTlsRecords(engine(), held.retainedDuplicate()));
        held.skipBytes(held.readableBytes());
        inactive.fireChannelInactive(); // the superclass would close the engine
    }

    long receivedBytes() {
        return receivedBytes;
    }

    /** Returns the size of the buffer that holds an incomplete record, or those that wait for a turn. */
    int retainedBytes() {
        return internalBuffer().isReadable() ? internalBuffer().capacity() : 0;
    }

    /** Sees what TLS asks of the socket on its own initiative. */
    private final class OwnRequests extends ChannelOutboundHandlerAdapter {

        /** TLS asks for more input until it has application data, even while the connection has stopped reading. */
        @Override
        public void read(ChannelHandlerContext below) {
            if (connection == null || below.channel().config().isAutoRead()) {
                below.read();
            }
        }

        @Override
        public void write(ChannelHandlerContext below, Object message, ChannelPromise promise) {
            if (!decoding || !(connection instanceof NettyConnection owner) || owner.output().isTransferring()
                    || !(message instanceof ByteBuf record) || !record.isReadable()) {
                below.write(message, promise);
            } else if (failed || unsentRecords == MAX_UNSENT_RECORDS) {
                failed = true;
                record.release();
                promise.tryFailure(new SSLException("too many unsent records"));
            } else {
                responded = true;
                unsentRecords++;
                int capacity = record.capacity();
                ChannelPromise sent = promise.unvoid();
                owner.output().chargeUntilSent(capacity, sent.addListener(_ -> unsentRecords--));
                below.write(record, sent);
            }
        }
    }
}
