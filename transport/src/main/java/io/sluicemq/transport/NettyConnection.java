package io.sluicemq.transport;

import static java.util.Objects.requireNonNull;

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
import io.netty.handler.codec.haproxy.HAProxyMessage;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.link.OutboundConnector;
import io.sluicemq.api.transport.LayeredConnection;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.StagedOutput;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.LoopTimeScheduler.Meter;
import io.sluicemq.base.TaskFailureHandler;
import io.sluicemq.base.resource.Holder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A client connection on a Netty channel. Detects the protocol, passes input to its engine and writes its output.
 *
 * <p>Only unconsumed input is retained. Output is buffered and flushed once per loop iteration; large output is spread
 * over several iterations. An idle connection has no buffers. Reading stops while the engine is paused or too much
 * output is unsent. Retained input is always delivered before newer input.
 *
 * <p>Invariants: {@code input} is null or readable; {@code output} has a buffer only while a flush is scheduled; the engine
 * is never called re-entrantly or after {@link ProtocolEngine#closed}.
 */
@LoopOwned
final class NettyConnection extends ChannelInboundHandlerAdapter implements TransportConnection {

    private static final Logger LOG = LoggerFactory.getLogger(NettyConnection.class);

    /** More than any protocol needs to recognize its header. */
    private static final int MAX_DETECTION_BYTES = 512;

    private static final int DETECTION_READ_BYTES = 4096;
    private static final long LINGER_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The kernel's TCP state after the peer has half-closed the socket. */
    private static final int TCP_CLOSE_WAIT = 8;

    /** The heap of a buffer that waits in the channel. */
    private static final int PENDING_WRITE_BYTES = 256;

    /** More than the reads that can follow a pause, unless the peer has closed the socket. */
    private static final int MAX_PAUSED_INPUT_BYTES = 256 << 10;

    private final Loop loop;
    private final SocketAccount account;
    private final SocketTurns turns;
    private final UnflushedOutput unflushed;
    private final SocketReadCoalescer coalescer;
    private final DuplexChannel channel;
    /** Null for plain TCP. */
    private final @Nullable MeteredTlsHandler tls;

    private final List<Protocol> protocols;
    private final ListenerOptions options;
    private final ListenerConnectionRegistry connections;
    private final TaskFailureHandler failures;
    private final Runnable flushTask = this::requestFlushTurn;
    private final Runnable flushTurn = this::onFlushTurn;
    private @Nullable ChannelHandlerContext context;
    /** Null until the channel is active. */
    private @Nullable ConnectionOrigin origin;
    private Loop.Timer timeout = () -> {};
    private @Nullable ProtocolEngine engine;

    /** The coalescer period in which this connection was last counted. */
    private int period;

    private @Nullable ByteBuf input;
    private boolean delivering;
    private boolean redeliveryDue;
    private boolean paused;
    private boolean awaitsTurn;
    private boolean outputBlocked;
    private boolean inputEnded;
    /** Whether the engine processes the remaining input of a peer that has closed the socket, and then closes. */
    private boolean draining;
    private boolean registering;
    /** Not null while a {@link RelayHeader} is expected. */
    private @Nullable Supplier<ProtocolEngine> trunkFactory;
    private boolean proxied;
    private @Nullable RelayHeader relay;

    private final OutputBuffer output = new OutputBuffer();
    private @Nullable StagedOutput staged;
    /** The size of the buffers as {@link #unflushed} knows it. */
    private int countedBytes;
    /** Whether the account has refused output since the last flush. */
    private boolean throttled;
    private boolean flushScheduled;
    private boolean awaitsFlushTurn;
    private boolean transferring;
    private boolean lastWritable = true;

    private long receivedBytes;
    private long sentBytes;
    private @Nullable String failure;
    private boolean socketFailed;
    private boolean authenticated;
    private boolean closing;
    private boolean finishing;

    /** Not null while the peer has time to close the socket first. */
    private Loop.@Nullable Timer linger;

    private boolean lastBytesSent;
    private boolean closed;

    NettyConnection(
            Loop loop,
            SocketReadCoalescer coalescer,
            UnflushedOutput unflushed,
            SocketAccount account,
            DuplexChannel channel,
            @Nullable MeteredTlsHandler tls,
            List<Protocol> protocols,
            ListenerOptions options,
            ListenerConnectionRegistry connections,
            TaskFailureHandler failures) {
        this.loop = loop;
        this.coalescer = coalescer;
        this.unflushed = unflushed;
        this.account = account;
        this.channel = channel;
        this.tls = tls;
        this.protocols = protocols;
        this.options = options;
        this.connections = connections;
        this.failures = failures;
        this.turns = new SocketTurns(loop, account, this::onTurnWaitChanged);
        if (tls != null) {
            tls.attach(this);
        }
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        context = added;
        ReceiveBufferAllocator.limit(channel,
                () -> Math.min(account.windowBytes(), engine == null ? DETECTION_READ_BYTES : engine.maxReadBytes()));
    }

    @Override
    public void channelActive(ChannelHandlerContext active) {
        origin = ConnectionOrigin.accepted(channel, options.clients());
        timeout = loop.scheduleTimeout(options.detectionTimeout().toNanos(), this::onDetectionTimeout);
        account.attach(this);
        if (!connections.register(this)) {
            abort();
        }
    }

    // ---------------------------------------------------------------------------------------------- input

    @Override
    public void channelRead(ChannelHandlerContext reading, Object message) {
        if (message instanceof HAProxyMessage header) {
            proxied = true;
            origin = origin().behindProxy(channel, header);
            account.setSource(origin.host());
            header.release();
            return;
        }
        ByteBuf in = (ByteBuf) message;
        connections.read(in.readableBytes());
        receivedBytes += in.readableBytes();
        if (closing) {
            in.release();
            return;
        }
        input = input == null ? in : InputCumulator.join(input, in);
        limitHeldInput(input.readableBytes());
        deliver(isLoggedIn()); // before the login, the HandshakeInputHandler has scheduled this read
    }

    /** Netty reads all remaining input of a socket that its peer has closed, even while reading is paused. */
    void limitHeldInput(int heldBytes) {
        if (heldBytes > MAX_PAUSED_INPUT_BYTES && !acceptsInput() && !closing) {
            chargeInput();
            if (account.isExhausted()) {
                account.abortForMemory();
            }
        }
    }

    private boolean acceptsInput() {
        return !paused && !outputBlocked && !redeliveryDue && !turns.isWaiting();
    }

    SocketTurns turns() {
        return turns;
    }

    private void onTurnWaitChanged() {
        if (tls != null && !turns.isWaiting()) {
            tls.resume();
        }
        if (!turns.isWaiting()) {
            redeliver();
        }
        adjustReading();
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext reading) {
        trimInput();
        if (streamBytes() > 0 && !closing && account.isOverdrawn()) {
            account.abortForMemory(); // unlike a socket, a stream cannot leave its input to the kernel
        }
        if (!authenticated && !closing) {
            if (tls != null && engine == null) {
                account.onHandshakeStep();
            }
            account.onReceived(tls == null ? receivedBytes : tls.receivedBytes());
        }
    }

    /** Passes buffered input to the engine unless reading is paused, and retains what it does not consume. */
    private void deliver(boolean mayYield) {
        if (delivering || !acceptsInput() || input == null) {
            return;
        }
        delivering = true;
        int available = input.readableBytes();
        Meter outer = turns.start();
        try {
            if (engine != null || detectProtocol(input)) {
                requireNonNull(engine).input(input);
            }
            if (mayYield) {
                turns.check();
            }
        } catch (RuntimeException | Error e) {
            fail(e);
        } finally {
            delivering = false;
            turns.stop(outer);
        }
        if (input.readableBytes() < available) {
            account.onInputConsumed();
        }
        if (closing || !input.isReadable()) {
            releaseInput();
        }
    }

    /** Avoids retaining a large buffer for a few remaining bytes. */
    private void trimInput() {
        if (input != null && !delivering) {
            input = InputCumulator.trim(input, channel.alloc());
        }
        chargeInput();
    }

    private void chargeInput() {
        account.setInput((input == null ? 0L : input.capacity()) + (tls == null ? 0 : tls.retainedBytes())
                + (engine == null ? 0 : engine.retainedBytes()) + streamBytes());
    }

    private int streamBytes() {
        return channel instanceof RelayStream stream ? stream.retainedBytes() : 0;
    }

    /** Returns whether a client that is still connected waits for the broker to process its input. */
    boolean isBlockedByBroker() {
        return (paused || redeliveryDue || turns.isWaiting()) && !inputEnded;
    }

    /** Does nothing while the engine is reading the buffer; {@link #deliver} releases it afterwards. */
    private void releaseInput() {
        if (input != null && !delivering) {
            input.release();
            input = null;
        }
    }

    @Override
    public void onCommandsRead(int count) {
        period = coalescer.onRead(count, period);
    }

    @Override
    public boolean isReading() {
        loop.assertCurrent();
        return !paused && !outputBlocked;
    }

    @Override
    public void pauseReading() {
        loop.assertCurrent();
        paused = true;
        account.onPaused(true);
        adjustReading();
    }

    @Override
    public void resumeReading() {
        loop.assertCurrent();
        if (paused) {
            paused = false;
            account.onPaused(awaitsTurn);
            redeliver();
        }
    }

    /** Stops reading while the {@link HandshakeInputHandler} holds input. */
    void setAwaitsTurn(boolean waiting) {
        awaitsTurn = waiting;
        account.onPaused(paused || waiting);
        adjustReading();
    }

    /** Delivers retained input in a later task, then resumes reading. The end of the input waits for that task too. */
    private void redeliver() {
        if (input == null && !draining) {
            continueReading();
        } else if (!redeliveryDue) {
            redeliveryDue = true;
            loop.execute(() -> {
                redeliveryDue = false;
                if (!closing) {
                    deliver(true);
                    trimInput();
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

    private boolean wantsInput() {
        return closing ? !turns.isWaiting() : acceptsInput() && !awaitsTurn;
    }

    private void adjustReading() {
        boolean wanted = wantsInput();
        if (registering || inputEnded || !channel.isOpen() || channel.config().isAutoRead() == wanted) {
            return;
        }
        if (wanted && isDroppedFromEpoll()) {
            registerAgain();
        } else {
            channel.config().setAutoRead(wanted);
        }
    }

    /**
     * If a peer half-closes while reading is paused, Netty (4.2.18) removes the socket from the epoll set without
     * recording that. Resuming would then close the channel and lose the unread input.
     */
    private boolean isDroppedFromEpoll() {
        return channel instanceof EpollSocketChannel socket && socket.tcpInfo().state() == TCP_CLOSE_WAIT;
    }

    private void registerAgain() {
        registering = true;
        EventLoop home = channel.eventLoop();
        channel.deregister().addListener(out -> {
            registering = false;
            if (channel.isOpen()) {
                channel.config().setAutoRead(wantsInput());
                home.register(channel);
            } else {
                // Netty does not fire channelInactive for a channel that closes while unregistered.
                onSocketLost();
            }
        });
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext triggered, Object event) {
        if (event == ChannelInputShutdownEvent.INSTANCE
                || event instanceof SslCloseCompletionEvent end && end.isSuccess()) {
            onPeerClosed();
            endInput();
        } else if (event instanceof SslHandshakeCompletionEvent handshake && handshake.isSuccess()) {
            origin = origin().withCertificate(requireNonNull(tls));
        }
    }

    private void onPeerClosed() {
        endLinger();
        if (!inputEnded) {
            inputEnded = true;
            notifyEngine(open -> draining = draining || open.peerClosed());
        }
    }

    /** Handles a notice that has overtaken the client's remaining input; see {@link ByteRelay}. */
    private void onRelayedClientClosed(RelayHeader notice) {
        if (relay != null && relay.id() == notice.id() && !closing) {
            if (!inputEnded) {
                notifyEngine(open -> draining = draining || open.peerClosed());
            }
            if (!draining) {
                abort();
            }
        }
    }

    /** Handles end of input. The close is deferred until a paused engine has processed the remaining input. */
    private void endInput() {
        boolean consumed = acceptsInput();
        if (draining && !closing) {
            if (consumed) {
                notifyEngine(ProtocolEngine::inputEnded);
            }
        } else if (lastBytesSent) {
            closeSocket();
        } else if (consumed) {
            if (engine == null && input != null) {
                rejectProtocol();
            }
            close();
        }
    }

    // ---------------------------------------------------------------------------------------------- protocol

    /** Returns true if a protocol matched and its engine was created. */
    private boolean detectProtocol(ByteBuf in) {
        if (trunkFactory != null) {
            readRelayHeader(in, trunkFactory);
            return false; // the relay sends nothing more until the header is acknowledged
        }
        boolean undecided = false;
        for (Protocol protocol : protocols) {
            Protocol.Match match = protocol.match(in);
            if (match == Protocol.Match.YES) {
                timeout.cancel();
                engine = protocol.open(this);
                LOG.debug("{}: Detected protocol {}", name(), protocol.name());
                return true;
            }
            undecided |= match == Protocol.Match.NEED_MORE;
        }
        if (!undecided || in.readableBytes() > MAX_DETECTION_BYTES) {
            rejectProtocol();
        }
        return false;
    }

    /** @param trunks creates the engine if the header announces a {@link RelayTrunk} */
    void expectRelayHeader(Supplier<ProtocolEngine> trunks) {
        trunkFactory = trunks;
    }

    private void readRelayHeader(ByteBuf in, Supplier<ProtocolEngine> trunks) {
        try {
            RelayHeader header = RelayHeader.read(in);
            if (header != null && header.closed()) {
                connections.forEach(each -> each.onRelayedClientClosed(header));
                close();
            } else if (header != null && header.isTrunk() && !(channel instanceof RelayStream)) {
                trunkFactory = null;
                relay = header;
                timeout.cancel();
                authenticated();
                engine = trunks.get();
                out().writeByte(RelayHeader.TRUNK_ACCEPTED);
            } else if (header != null) {
                trunkFactory = null;
                origin = new ConnectionOrigin(header.connection(), header.client());
                account.setSource(origin.host());
                relay = header;
                out().writeByte(RelayHeader.ACCEPTED);
            }
        } catch (IOException e) {
            LOG.debug("{}: Invalid relay header: {}", name(), e.toString());
            connections.unknownProtocol();
            abort();
        }
    }

    /** Starts a connection that this broker opened. It has no protocols to detect. */
    void startOutbound(OutboundConnector.ConnectHandler handler) {
        channelActive(requireNonNull(context));
        timeout.cancel();
        origin = origin().outbound(channel);
        try {
            engine = handler.onConnected(this);
        } catch (RuntimeException | Error e) {
            fail(e);
        }
    }

    @Override
    public @Nullable String failure() {
        return failure;
    }

    private void rejectProtocol() {
        LOG.debug("{}: Unsupported protocol header; closing connection", name());
        connections.unknownProtocol();
        out().writeBytes(protocols.getFirst().protocolHeader());
        close();
    }

    private void onDetectionTimeout() {
        if (engine == null) {
            LOG.debug("{}: Timeout waiting for the protocol header after {}", name(), options.detectionTimeout());
            abort();
        }
    }

    // ---------------------------------------------------------------------------------------------- output

    @Override
    public ByteBuf out() {
        loop.assertCurrent();
        unflushed.beforeWrite(this);
        return trunkOut();
    }

    /** Like {@link #out}, but never flushes other connections, because a trunk is written while its streams flush. */
    ByteBuf trunkOut() {
        if (output.isFull()) {
            transfer();
        }
        scheduleFlush();
        return output.buffer(channel.alloc(), account);
    }

    @Override
    public boolean isWritable() {
        loop.assertCurrent();
        if (awaitsFlushTurn || !output.isWithinIterationLimit()
                || channel.bytesBeforeUnwritable() <= output.bufferedBytes()) {
            return false;
        }
        boolean allowed = account.allowsOutput(output.bufferedBytes() + stagedBytes().readableBytes());
        throttled |= !allowed;
        return allowed;
    }

    @Override
    public boolean hasUnsentOutput() {
        return account.hasUnsentOutput();
    }

    @Override
    public void beforeStaging(StagedOutput layer) {
        staged = layer;
        unflushed.beforeWrite(this);
        scheduleFlush();
    }

    private ByteBuf stagedBytes() {
        return staged != null && staged.stagedBytes() instanceof ByteBuf bytes ? bytes : Unpooled.EMPTY_BUFFER;
    }

    /** Returns by how many bytes the buffers of unflushed output have grown since the last call. */
    int recountUnflushed() {
        int before = countedBytes;
        countedBytes = output.capacity() + stagedBytes().capacity();
        return countedBytes - before;
    }

    /** Passes the collected output to the socket without calling the engine. */
    void sendUnflushed() {
        try {
            if (staged != null) {
                staged.flushStaged();
            }
            transfer();
        } catch (RuntimeException | Error e) {
            fail(e); // a partial frame may have been sent, so the stream is unusable
        }
    }

    @Override
    public void endOutput() {
        transfer();
        requireNonNull(context).writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(_ -> channel.shutdownOutput());
    }

    void scheduleFlush() {
        if (!flushScheduled) {
            flushScheduled = true;
            unflushed.onFlushScheduled(this);
            loop.atIterationEnd(flushTask);
        }
    }

    /** Writes and flushes the buffered output. */
    private void transfer() {
        ByteBuf bytes = output.take();
        if (bytes == null) {
            return;
        }
        if (lastBytesSent) {
            bytes.release();
            return;
        }
        connections.written(bytes.readableBytes());
        sentBytes += bytes.readableBytes();
        if (!output.isWithinIterationLimit()) {
            scheduleFlush();
        }
        account.onHandshakeStep();
        int heldBytes = bytes.capacity() + PENDING_WRITE_BYTES;
        transferring = true;
        ChannelFuture write = tls == null ? requireNonNull(context).writeAndFlush(bytes) : encryptAndFlush(bytes);
        transferring = false;
        if (!write.isSuccess()) {
            account.addOutput(heldBytes);
            write.addListener(sent -> onSent(heldBytes, sent.cause()));
        }
        checkOutputLimit();
    }

    private ChannelFuture encryptAndFlush(ByteBuf bytes) {
        Meter outer = turns.start();
        try {
            return requireNonNull(context).writeAndFlush(bytes);
        } finally {
            turns.stop(outer);
        }
    }

    /** Returns whether the pipeline is writing the engine's output, which is already charged. */
    boolean isTransferring() {
        return transferring;
    }

    /** Charges a buffer that the pipeline has generated. */
    void chargeUntilSent(int capacity, ChannelFuture sent) {
        account.addOutput(capacity + PENDING_WRITE_BYTES);
        sent.addListener(_ -> onSent(capacity + PENDING_WRITE_BYTES, null));
    }

    private void onSent(int heldBytes, @Nullable Throwable error) {
        account.addOutput(-heldBytes);
        if (error != null && channel.isRegistered()) {
            channel.pipeline().fireExceptionCaught(error);
        }
        if (throttled || outputBlocked) {
            scheduleFlush();
        }
    }

    private void requestFlushTurn() {
        awaitsFlushTurn = true;
        unflushed.flushInTurn(account.holder().enclosing(Holder.Kind.USER), flushTurn);
    }

    private void onFlushTurn() {
        awaitsFlushTurn = false;
        try {
            flush();
        } catch (RuntimeException | Error e) {
            fail(e);
        }
    }

    private void flush() {
        output.startIteration();
        sendUnflushed();
        unflushed.onFlushed(this);
        flushScheduled = false;
        throttled = false;
        if (!output.isWithinIterationLimit() || countedBytes > 0) {
            scheduleFlush();
        }
        resumeOutput();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext changed) {
        if (transferring) {
            return;
        }
        resumeOutput();
    }

    /** Also called after each flush, because output can drain without a writability event. */
    private void resumeOutput() {
        if (closing) {
            if (!flushScheduled) {
                finish();
            }
            return;
        }
        notifyWritability();
        if (channel.isWritable()) {
            notifyEngine(ProtocolEngine::flushed);
            if (outputBlocked && !isOutOfMemory()) {
                outputBlocked = false;
                redeliver();
            }
        }
    }

    private void notifyWritability() {
        if (lastWritable != channel.isWritable()) {
            lastWritable = !lastWritable;
            notifyEngine(ProtocolEngine::writabilityChanged);
        }
    }

    /** Stops reading from a peer that is not reading its responses. */
    private void checkOutputLimit() {
        boolean overLimit = !channel.isWritable()
                && channel.bytesBeforeWritable() > options.outputLimitBytes() - options.lowWaterBytes();
        if (!outputBlocked && (overLimit || isOutOfMemory())) {
            outputBlocked = true;
            adjustReading();
        }
    }

    private boolean isOutOfMemory() {
        return account.hasUnsentOutput() && account.isExhausted();
    }

    // ---- the login

    @Override
    public @Nullable String chargeTo(String virtualHost, String user, String application) {
        return account.chargeTo(Holder.virtualHost(virtualHost).user(user).application(application));
    }

    @Override
    public void relayFor(TransportConnection client) {
        if (client instanceof LayeredConnection layer) {
            relayFor(layer.socket());
        } else if (client instanceof NettyConnection socket) {
            account.shareHolderOf(socket.account);
        }
    }

    @Override
    public void authenticated() {
        loop.assertCurrent();
        if (!authenticated && !closed) {
            authenticated = true;
            connections.authenticated();
            account.onLoggedIn();
            turns.releaseHolder();
        }
    }

    /** The limits on memory apply to the streams of a trunk, or one client could stop all the others. */
    void becomeTrunk() {
        account.exemptFromSharing();
    }

    DuplexChannel channel() {
        return channel;
    }

    /** An outbound connection needs no login. */
    boolean isLoggedIn() {
        return authenticated || protocols.isEmpty();
    }

    boolean isClosing() {
        return closing;
    }

    boolean isAuthenticated() {
        return authenticated;
    }

    // ---- closing

    void shutdown(String reason) {
        if (engine == null) {
            abort();
        } else {
            notifyEngine(ending -> ending.shutdown(reason));
        }
    }

    @Override
    public void close() {
        loop.assertCurrent();
        if (closing) {
            return;
        }
        closing = true;
        timeout.cancel();
        timeout = loop.scheduleTimeout(options.closeTimeout().toNanos(), this::onCloseTimeout);
        releaseInput();
        scheduleFlush();
        if (draining && !channel.isOpen()) {
            closeSocket();
        }
    }

    @Override
    public void letPeerCloseFirst() {
        if (linger == null && !inputEnded && !closing) {
            linger = loop.schedule(LINGER_NANOS, this::endLinger);
        }
    }

    private void endLinger() {
        if (linger != null) {
            linger.cancel();
            linger = null;
            scheduleFlush();
        }
    }

    private void onCloseTimeout() {
        if (!closed) {
            LOG.debug("{}: Timeout waiting for the peer to close the socket after {}", name(), options.closeTimeout());
            closeSocket();
        }
    }

    /** Flushes the remaining output, half-closes the socket and waits for the peer to close. */
    private void finish() {
        if (finishing || lastBytesSent) {
            return;
        } else if (linger != null) {
            adjustReading();
            return;
        }
        finishing = true;
        ChannelFuture last =
                tls == null ? requireNonNull(context).writeAndFlush(Unpooled.EMPTY_BUFFER) : tls.closeOutbound();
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
        timeout.cancel();
        releaseInput();
        closeSocket();
    }

    /** Closes immediately. Bypasses the TLS handler, which would try to send close_notify to a stalled peer. */
    private void closeSocket() {
        if (draining && closing && !channel.isOpen()) {
            loop.execute(this::onClosed);
        } else if (tls == null) {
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
        onSocketLost();
    }

    private void onSocketLost() {
        onPeerClosed();
        if (draining && !closing) {
            lastBytesSent = true;
            outputBlocked = false;
            redeliver();
        } else {
            onClosed();
        }
    }

    private void onClosed() {
        if (closed) {
            return;
        }
        closing = true;
        lastBytesSent = true;
        closed = true;
        timeout.cancel();
        releaseInput();
        account.close();
        turns.close();
        connections.unregister(this);
        if (engine != null) {
            failures.runGuarded(engine::closed);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext caught, Throwable cause) {
        if (protocols.isEmpty() && (cause instanceof DecoderException || cause instanceof IOException)) {
            failure = failure == null ? TcpConnector.describe(cause) : failure; // the link logs it
            abort();
        } else if (cause instanceof DecoderException && !proxied
                && options.clients().isProxy(channel.remoteAddress())) {
            connections.proxyHeaderFailed(name());
            abort();
        } else if (cause instanceof DecoderException) { // TLS is the only other decoder in the pipeline
            if (!lastBytesSent) {
                Throwable reason = cause.getCause() == null ? cause : cause.getCause();
                connections.tlsFailed(name(), reason);
                abort();
            } // otherwise the connection is closing and input no longer matters
        } else if (cause instanceof IOException || cause instanceof UncheckedIOException) {
            if (!lastBytesSent && !socketFailed) {
                socketFailed = true; // each pending write reports the same error
                LOG.debug("{}: Socket I/O failed: {}", name(), cause.toString());
            }
            closeSocket();
        } else {
            fail(cause);
        }
    }

    private void notifyEngine(Consumer<ProtocolEngine> call) {
        if (engine == null || closing) {
            return;
        }
        try {
            call.accept(engine);
        } catch (RuntimeException | Error e) {
            fail(e);
        }
    }

    /** Aborts after an internal error or OutOfMemoryError, which leaves the engine in an unknown state. */
    private void fail(Throwable e) {
        if (e instanceof OutOfMemoryError oom) {
            connections.onOutOfMemory(name(), oom);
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
        return origin == null ? "" : origin.name();
    }

    @Override
    public Authenticator.Peer peer() {
        return origin().peer();
    }

    ConnectionOrigin origin() {
        return requireNonNull(origin);
    }

    @Override
    public EntryPoint entryPoint() {
        return relay == null ? new EntryPoint("", tls != null) : relay.entryPoint();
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
        return name();
    }
}
