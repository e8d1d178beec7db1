package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.ReferenceCountUtil;
import io.sluicemq.api.Authenticator;
import io.sluicemq.api.LateBytes;
import io.sluicemq.api.Protocol;
import io.sluicemq.api.ProtocolSession;
import io.sluicemq.api.Wire;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.TaskFailures;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.List;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.security.auth.x500.X500Principal;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A client connection on a Netty channel. Detects the protocol, passes input to its engine and writes its output.
 *
 * <p>Only unconsumed input is retained. Output is buffered and flushed once per loop iteration; large output is spread
 * over several iterations. An idle connection has no buffers. Reading stops while the engine is paused or too much
 * output is unsent. Retained input is always delivered before newer input.
 *
 * <p>Invariants: {@code input} is null or readable; {@code out} is non-null only while a flush is scheduled; the engine
 * is never called re-entrantly or after {@link ProtocolSession#closed}.
 */
@LoopOwned
final class Connection extends ChannelInboundHandlerAdapter implements Wire {

    private static final Logger LOG = LoggerFactory.getLogger(Connection.class);

    /** More than any protocol needs to recognize its header. */
    private static final int MAX_FIRST_BYTES = 512;

    /** Output is passed to the channel in chunks of about this size, which bounds buffer growth. */
    private static final int CHUNK_BYTES = 64 * 1024;

    /** Approximate output limit per iteration, so that a fast reader cannot starve other connections. */
    static final int TURN_BYTES = 512 * 1024;

    /** Leaves space for one more frame after a full chunk, to avoid resizing. */
    private static final int MAX_OUT_BYTES = CHUNK_BYTES + 16 * 1024;

    private static final int MIN_OUT_BYTES = 512;

    /** The kernel's TCP state after the peer has half-closed the socket. */
    private static final int TCP_CLOSE_WAIT = 8;

    private final Loop loop;
    private final Rests rests;
    private final DuplexChannel channel;
    /** Null for plain TCP. */
    private final SslHandler tls;

    private final List<Protocol> protocols;
    private final ListenerOptions options;
    private final Connections connections;
    private final TaskFailures failures;
    private final Runnable endOfTurn = this::endTurn;
    private ChannelHandlerContext context;
    private String name;
    private Authenticator.Peer peer;
    private Loop.Timer timeLimit;
    private ProtocolSession session;

    /** The coalescer period in which this connection was last counted. */
    private int period;

    private ByteBuf kept;
    private boolean delivering;
    private boolean redeliveryDue;
    private boolean paused;
    private boolean held;
    private boolean inputEnded;
    private boolean registering;

    private ByteBuf out;
    private int outBytesExpected = MIN_OUT_BYTES;
    private boolean endOfTurnDue;
    private boolean transferring;
    /** Bytes written since the last flush. Reaching {@link #TURN_BYTES} schedules another flush. */
    private long turnBytes;
    /** Buffers and chunked output not yet passed to the channel. */
    private final ArrayDeque<Object> waiting = new ArrayDeque<>(0);

    private long waitingBytes;
    /** Bytes already written from the head of {@link #waiting}, if it is chunked output. */
    private long waitingPosition;
    private boolean toldWritable = true;

    private long receivedBytes;
    private long sentBytes;
    private boolean authenticated;
    private boolean closing;
    private boolean finishing;
    private boolean lastBytesSent;
    private boolean closed;

    Connection(
            Loop loop,
            Rests rests,
            DuplexChannel channel,
            SslHandler tls,
            List<Protocol> protocols,
            ListenerOptions options,
            Connections connections,
            TaskFailures failures) {
        this.loop = loop;
        this.rests = rests;
        this.channel = channel;
        this.tls = tls;
        this.protocols = protocols;
        this.options = options;
        this.connections = connections;
        this.failures = failures;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        context = added;
    }

    @Override
    public void channelActive(ChannelHandlerContext active) {
        name = Addresses.text(channel.remoteAddress()) + " -> " + Addresses.text(channel.localAddress());
        peer = new Authenticator.Peer(
                Addresses.text(channel.remoteAddress()), Addresses.isLoopback(channel.remoteAddress()));
        timeLimit = loop.schedule(options.firstBytesLimit().toNanos(), this::firstBytesOverdue);
        if (!connections.joined(this)) {
            abort();
        }
    }

    // ---------------------------------------------------------------------------------------------- input

    @Override
    public void channelRead(ChannelHandlerContext reading, Object message) {
        ByteBuf in = (ByteBuf) message;
        connections.read(in.readableBytes());
        receivedBytes += in.readableBytes();
        if (closing) {
            in.release();
            return;
        }
        kept = kept == null ? in : Tails.join(kept, in);
        deliver();
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext reading) {
        trimKept();
    }

    /** Passes buffered input to the engine unless reading is paused, and retains what it does not consume. */
    private void deliver() {
        if (delivering || redeliveryDue || paused || held || kept == null) {
            return;
        }
        delivering = true;
        try {
            if (session != null || findProtocol()) {
                session.input(kept);
            }
        } catch (RuntimeException | Error e) {
            fail(e);
        } finally {
            delivering = false;
        }
        if (closing || !kept.isReadable()) {
            releaseKept();
        }
    }

    /** Avoids retaining a large buffer for a few remaining bytes. */
    private void trimKept() {
        if (kept != null && !delivering) {
            kept = Tails.trim(kept, channel.alloc());
        }
    }

    /** Does nothing while the engine is reading the buffer; {@link #deliver} releases it afterwards. */
    private void releaseKept() {
        if (kept != null && !delivering) {
            kept.release();
            kept = null;
        }
    }

    @Override
    public void commands(int count) {
        period = rests.read(count, period);
    }

    @Override
    public boolean isReading() {
        loop.assertCurrent();
        return !paused && !held;
    }

    @Override
    public void pauseReading() {
        loop.assertCurrent();
        paused = true;
        adjustReading();
    }

    @Override
    public void resumeReading() {
        loop.assertCurrent();
        if (paused) {
            paused = false;
            redeliver();
        }
    }

    /** Delivers retained input in a later task, then resumes reading. */
    private void redeliver() {
        if (kept == null) {
            continueReading();
        } else if (!redeliveryDue) {
            redeliveryDue = true;
            loop.execute(() -> {
                redeliveryDue = false;
                if (!closing) {
                    deliver();
                    trimKept();
                    continueReading();
                }
            });
        }
    }

    private void continueReading() {
        adjustReading();
        if (inputEnded) {
            endInput();
        }
    }

    private void adjustReading() {
        boolean wanted = !paused && !held && !redeliveryDue || closing;
        if (registering || inputEnded || !channel.isOpen() || channel.config().isAutoRead() == wanted) {
            return;
        }
        if (wanted && isForgottenByEpoll()) {
            registerAgain();
        } else {
            channel.config().setAutoRead(wanted);
        }
    }

    /**
     * If a peer half-closes while reading is paused, Netty (4.2.18) removes the socket from the epoll set without
     * recording that. Resuming would then close the channel and lose the unread input.
     */
    private boolean isForgottenByEpoll() {
        return channel instanceof EpollSocketChannel socket && socket.tcpInfo().state() == TCP_CLOSE_WAIT;
    }

    private void registerAgain() {
        registering = true;
        EventLoop home = channel.eventLoop();
        channel.deregister().addListener(out -> {
            registering = false;
            if (channel.isOpen()) {
                channel.config().setAutoRead(!paused && !held && !redeliveryDue || closing);
                home.register(channel);
            } else {
                // Netty does not fire channelInactive for a channel that closes while unregistered.
                ended();
            }
        });
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext triggered, Object event) {
        if (event == ChannelInputShutdownEvent.INSTANCE
                || event instanceof SslCloseCompletionEvent end && end.isSuccess()) {
            inputEnded = true;
            endInput();
        } else if (event instanceof SslHandshakeCompletionEvent handshake && handshake.isSuccess()) {
            peer = new Authenticator.Peer(peer.address(), peer.loopback(), certificate());
        }
    }

    /** Returns the subject of the verified client certificate, or null if the client sent none. */
    private X500Principal certificate() {
        try {
            return ((X509Certificate) tls.engine().getSession().getPeerCertificates()[0]).getSubjectX500Principal();
        } catch (SSLPeerUnverifiedException e) {
            return null;
        }
    }

    /** Handles end of input. The close is deferred until a paused engine has processed the remaining input. */
    private void endInput() {
        if (lastBytesSent) {
            closeSocket();
        } else if (!paused && !held && !redeliveryDue) {
            if (session == null && kept != null) {
                refuseProtocol();
            }
            close();
        }
    }

    // ---------------------------------------------------------------------------------------------- protocol

    /** Returns true if a protocol matched and its engine was created. */
    private boolean findProtocol() {
        boolean undecided = false;
        for (Protocol protocol : protocols) {
            Protocol.Match match = protocol.match(kept);
            if (match == Protocol.Match.YES) {
                timeLimit.cancel();
                session = protocol.open(this);
                LOG.debug("{}: Detected protocol {}", name, protocol.name());
                return true;
            }
            undecided |= match == Protocol.Match.NEED_MORE;
        }
        if (!undecided || kept.readableBytes() > MAX_FIRST_BYTES) {
            refuseProtocol();
        }
        return false;
    }

    private void refuseProtocol() {
        LOG.debug("{}: Unsupported protocol header; closing connection", name);
        connections.unknownProtocol();
        out().writeBytes(protocols.getFirst().invitation());
        close();
    }

    private void firstBytesOverdue() {
        if (session == null) {
            LOG.debug("{}: Timeout waiting for the protocol header after {}", name, options.firstBytesLimit());
            abort();
        }
    }

    // ---------------------------------------------------------------------------------------------- output

    @Override
    public ByteBuf out() {
        loop.assertCurrent();
        if (out != null) {
            if (out.readableBytes() < CHUNK_BYTES) {
                return out;
            }
            transfer();
        }
        requestEndOfTurn();
        out = channel.alloc().directBuffer(outBytesExpected);
        return out;
    }

    @Override
    public void write(LateBytes bytes) {
        loop.assertCurrent();
        if (out != null) {
            transfer();
        }
        requestEndOfTurn();
        if (lastBytesSent) {
            return;
        }
        if (bytes.length() > 0) {
            waiting.addLast(bytes);
            waitingBytes += bytes.length();
            pump();
            holdInput();
        }
    }

    /** Writes pending output until the channel is unwritable or the iteration limit is reached. */
    private void pump() {
        while (!waiting.isEmpty() && channel.isWritable() && turnBytes < TURN_BYTES) {
            if (waiting.peekFirst() instanceof ByteBuf bytes) {
                waiting.removeFirst();
                waitingBytes -= bytes.readableBytes();
                send(bytes, bytes.readableBytes());
            } else {
                sendPiece((LateBytes) waiting.peekFirst());
            }
        }
    }

    private void sendPiece(LateBytes bytes) {
        int length = (int) Math.min(CHUNK_BYTES, bytes.length() - waitingPosition);
        ByteBuf piece = channel.alloc().directBuffer(length, length);
        try {
            bytes.copy(waitingPosition, piece.nioBuffer(0, length));
        } catch (RuntimeException | Error e) {
            piece.release();
            throw e;
        }
        piece.writerIndex(length);
        waitingPosition += length;
        waitingBytes -= length;
        if (waitingPosition == bytes.length()) {
            waiting.removeFirst();
            waitingPosition = 0;
        }
        send(piece, length);
    }

    private void releaseWaiting() {
        waiting.forEach(ReferenceCountUtil::release);
        waiting.clear();
        waitingBytes = 0;
        waitingPosition = 0;
    }

    @Override
    public boolean isWritable() {
        loop.assertCurrent();
        int gathered = out == null ? 0 : out.readableBytes();
        return waiting.isEmpty()
                && turnBytes + gathered < TURN_BYTES
                && channel.bytesBeforeUnwritable() > gathered;
    }

    private boolean hasRoom() {
        return waiting.isEmpty() && channel.isWritable();
    }

    private void requestEndOfTurn() {
        if (!endOfTurnDue) {
            endOfTurnDue = true;
            loop.atTurnEnd(endOfTurn);
        }
    }

    /** Writes and flushes the current buffer, or queues it behind pending output. */
    private void transfer() {
        ByteBuf bytes = out;
        out = null;
        int length = bytes.readableBytes();
        outBytesExpected = expected(length);
        if (length == 0 || lastBytesSent) {
            bytes.release();
        } else if (waiting.isEmpty()) {
            send(bytes, length);
        } else {
            waiting.addLast(bytes);
            waitingBytes += length;
            holdInput();
        }
    }

    private void send(Object bytes, long length) {
        connections.written(length);
        sentBytes += length;
        turnBytes += length;
        if (turnBytes >= TURN_BYTES) {
            requestEndOfTurn();
        }
        transferring = true;
        context.writeAndFlush(bytes, channel.voidPromise());
        transferring = false;
        holdInput();
    }

    private int expected(int length) {
        int enough = Math.max(MIN_OUT_BYTES, Math.min(MAX_OUT_BYTES, Integer.highestOneBit(length + length / 4) * 2));
        return enough >= outBytesExpected ? enough : Math.max(enough, outBytesExpected / 2);
    }

    private void endTurn() {
        endOfTurnDue = false;
        turnBytes = 0;
        try {
            pump();
            if (out != null) {
                transfer();
            }
        } catch (RuntimeException | Error e) {
            fail(e); // a partial frame may have been sent, so the stream is unusable
            return;
        }
        if (closing) {
            if (!endOfTurnDue) {
                finish();
            }
            return;
        }
        useRoom();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext changed) {
        if (transferring) {
            return;
        }
        pump();
        if (closing) {
            if (!endOfTurnDue) {
                finish();
            }
            return;
        }
        useRoom();
    }

    /** Also called after each flush, because pending output can drain without a writability event. */
    private void useRoom() {
        tellWritable();
        if (hasRoom()) {
            tell(ProtocolSession::flushed);
            if (held) {
                held = false;
                redeliver();
            }
        }
    }

    private void tellWritable() {
        if (toldWritable != hasRoom()) {
            toldWritable = !toldWritable;
            tell(ProtocolSession::writabilityChanged);
        }
    }

    /** Stops reading from a peer that is not reading its responses. */
    private void holdInput() {
        if (!held && !hasRoom()
                && waitingBytes + channel.bytesBeforeWritable()
                        > options.outputLimitBytes() - options.lowWaterBytes()) {
            held = true;
            adjustReading();
        }
    }

    // ---- closing

    @Override
    public void authenticated() {
        loop.assertCurrent();
        if (!authenticated && !closed) {
            authenticated = true;
            connections.authenticated();
        }
    }

    boolean isAuthenticated() {
        return authenticated;
    }

    void shutdown(String reason) {
        if (session == null) {
            abort();
        } else {
            tell(ending -> ending.shutdown(reason));
        }
    }

    @Override
    public void close() {
        loop.assertCurrent();
        if (closing) {
            return;
        }
        closing = true;
        timeLimit.cancel();
        timeLimit = loop.schedule(options.closeLimit().toNanos(), this::closeOverdue);
        releaseKept();
        requestEndOfTurn();
    }

    private void closeOverdue() {
        if (!closed) {
            LOG.debug("{}: Timeout waiting for the peer to close the socket after {}", name, options.closeLimit());
            releaseWaiting();
            closeSocket();
        }
    }

    /** Flushes the remaining output, half-closes the socket and waits for the peer to close. */
    private void finish() {
        if (finishing || lastBytesSent || !waiting.isEmpty()) {
            return;
        }
        finishing = true;
        ChannelFuture last = tls == null ? context.writeAndFlush(Unpooled.EMPTY_BUFFER) : tls.closeOutbound();
        last.addListener(sent -> {
            lastBytesSent = true;
            if (!sent.isSuccess() || inputEnded) {
                closeSocket();
            } else {
                // Closing a socket with unread input sends a reset, which could discard our final bytes.
                channel.shutdownOutput();
                adjustReading();
            }
        });
    }

    @Override
    public void abort() {
        loop.assertCurrent();
        closing = true;
        lastBytesSent = true;
        timeLimit.cancel();
        releaseKept();
        releaseWaiting();
        closeSocket();
    }

    /** Closes immediately. Bypasses the TLS handler, which would try to send close_notify to a stalled peer. */
    private void closeSocket() {
        if (tls == null) {
            channel.close();
        } else {
            ChannelHandlerContext below = channel.pipeline().context(tls);
            if (below != null) { // else the channel is closed
                below.close();
            }
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext inactive) {
        ended();
    }

    private void ended() {
        if (closed) {
            return;
        }
        closing = true;
        lastBytesSent = true;
        closed = true;
        timeLimit.cancel();
        releaseKept();
        releaseWaiting();
        connections.left(this);
        if (session != null) {
            failures.guard(session::closed);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext caught, Throwable cause) {
        if (cause instanceof DecoderException) { // TLS is the only decoder in the pipeline
            if (!lastBytesSent) {
                Throwable reason = cause.getCause() == null ? cause : cause.getCause();
                connections.tlsFailed(name, reason);
                abort();
            } // otherwise the connection is closing and input no longer matters
        } else if (cause instanceof IOException || cause instanceof UncheckedIOException) {
            if (!lastBytesSent) {
                LOG.debug("{}: Socket I/O failed: {}", name, cause.toString());
            }
            abort();
        } else {
            fail(cause);
        }
    }

    private interface Call {
        void to(ProtocolSession session);
    }

    private void tell(Call call) {
        if (session == null || closing) {
            return;
        }
        try {
            call.to(session);
        } catch (RuntimeException | Error e) {
            fail(e);
        }
    }

    /** Aborts after an internal error or OutOfMemoryError, which leaves the engine in an unknown state. */
    private void fail(Throwable e) {
        if (e instanceof OutOfMemoryError lack) {
            connections.memoryLacked(name, lack);
        } else {
            failures.record(e);
        }
        abort();
    }

    // ---- accessors

    @Override
    public Loop loop() {
        return loop;
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public Authenticator.Peer peer() {
        return peer;
    }

    @Override
    public long receivedBytes() {
        return receivedBytes;
    }

    @Override
    public long sentBytes() {
        return sentBytes;
    }

    @Override
    public String toString() {
        return name;
    }
}
