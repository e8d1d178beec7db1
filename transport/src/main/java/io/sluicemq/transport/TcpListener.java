package io.sluicemq.transport;

import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.ServerChannel;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.ssl.SslHandler;
import io.sluicemq.api.Protocol;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.SnapshotRef;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accepts connections on one port and assigns them to event loops round-robin. Each connection's protocol is detected
 * from its first bytes. The public methods may be called from any thread.
 */
public final class TcpListener {

    private static final Logger LOG = LoggerFactory.getLogger(TcpListener.class);
    private static final long ACCEPT_BACKOFF_MILLIS = 500;

    private final ServerChannel channel;
    private final ListenerConnectionRegistry connections;
    /** The TLS context for new connections; holds null for plain TCP. */
    private final SnapshotRef<TlsServerContext> tls;

    private TcpListener(ServerChannel channel, ListenerConnectionRegistry connections,
            SnapshotRef<TlsServerContext> tls) {
        this.channel = channel;
        this.connections = connections;
        this.tls = tls;
    }

    /**
     * Binds the port and starts accepting connections. Blocks, so it must not be called on an event loop.
     *
     * @param protocols the supported protocols; a client that matches none receives the header of the first
     * @throws ListenException if the port cannot be bound
     */
    public static TcpListener open(NettyLoopGroup loops, List<Protocol> protocols, ListenerOptions options)
            throws ListenException {
        if (protocols.isEmpty()) {
            throw new IllegalArgumentException("a listener requires at least one protocol");
        }
        ListenerConnectionRegistry connections = new ListenerConnectionRegistry(loops.all(), options);
        SnapshotRef<TlsServerContext> tls = new SnapshotRef<>(options.tls());
        ServerChannel channel = loops.kind().serverChannel();
        channel.config().setOption(ChannelOption.SO_REUSEADDR, true);
        channel.config().setOption(ChannelOption.SO_BACKLOG, options.backlog());
        channel.pipeline().addLast(new Acceptor(loops, List.copyOf(protocols), options, connections, tls));
        ChannelFuture bound = loops.loop(0).eventLoop().register(channel);
        InetSocketAddress address = new InetSocketAddress(options.host(), options.port());
        if (bound.awaitUninterruptibly().isSuccess()) {
            bound = channel.bind(address).awaitUninterruptibly();
        }
        if (!bound.isSuccess()) {
            channel.close().awaitUninterruptibly();
            throw new ListenException(options.host() + ":" + options.port(), bound.cause());
        }
        return new TcpListener(channel, connections, tls);
    }

    /** Returns the bound address, including the actual port if port 0 was requested. */
    public InetSocketAddress address() {
        return (InetSocketAddress) channel.localAddress();
    }

    /** Returns the TLS context, or null for plain TCP. */
    public TlsServerContext tls() {
        return tls.get();
    }

    /**
     * Replaces the TLS context for new connections only. Must not be called concurrently.
     *
     * @throws IllegalStateException if the listener does not use TLS or {@code next} is null
     */
    public void tls(TlsServerContext next) {
        if (tls.get() == null || next == null) {
            throw new IllegalStateException("TLS cannot be enabled or disabled on a running listener");
        }
        tls.publish(next);
    }

    public ListenerCounters counters() {
        return connections.counters();
    }

    /** Closes the port. Open connections are not affected. */
    public void stopAccepting() {
        channel.close().awaitUninterruptibly();
    }

    /**
     * Stops accepting, closes connections gracefully, and aborts those still open after the timeout.
     *
     * @param reason the text sent to clients
     * @return a future that completes, on any thread, when the port and all connections are closed
     */
    public CompletableFuture<Void> stop(String reason, Duration timeout) {
        var portClosed = new CompletableFuture<Void>();
        channel.close().addListener(done -> portClosed.complete(null));
        return CompletableFuture.allOf(portClosed, connections.stop(reason, timeout));
    }

    /** Assigns accepted sockets to event loops. Runs on the accepting loop. */
    private static final class Acceptor extends ChannelInboundHandlerAdapter {

        private final NettyLoopGroup loops;
        private final List<Protocol> protocols;
        private final ListenerOptions options;
        private final ListenerConnectionRegistry connections;
        private final SnapshotRef<TlsServerContext> tls;
        private final LogRateLimiter failures = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10));
        private int next;

        Acceptor(
                NettyLoopGroup loops, List<Protocol> protocols, ListenerOptions options,
                ListenerConnectionRegistry connections,
                SnapshotRef<TlsServerContext> tls) {
            this.tls = tls;
            this.loops = loops;
            this.protocols = protocols;
            this.options = options;
            this.connections = connections;
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            DuplexChannel accepted = (DuplexChannel) message;
            if (!connections.admit(accepted.localAddress(), accepted.remoteAddress())) {
                accepted.unsafe().closeForcibly();
                return;
            }
            NettyLoop loop = loops.loop(next);
            next = (next + 1) % loops.size();
            try {
                loops.configure(accepted, options);
            } catch (ChannelException e) { // the peer may be gone already
                discard(accepted, e);
                return;
            }
            TlsServerContext current = tls.get();
            SslHandler handler = current == null ? null : current.handler(loops.allocator());
            if (handler != null) {
                accepted.pipeline().addLast(handler);
            }
            accepted.pipeline()
                    .addLast(new NettyConnection(loop, loop.coalescer(), accepted, handler, protocols, options,
                            connections,
                            loop.failures()));
            loop.eventLoop().register(accepted).addListener(registered -> {
                if (!registered.isSuccess()) {
                    discard(accepted, registered.cause());
                }
            });
        }

        private void discard(Channel accepted, Throwable cause) {
            LOG.debug("Failed to set up an accepted connection: {}", cause.toString());
            accepted.unsafe().closeForcibly();
            connections.onSetupFailed();
        }

        /** Backs off, because the usual cause is file descriptor exhaustion and an immediate retry would fail. */
        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            long count = failures.tryAcquire(System.nanoTime());
            if (count > 0) {
                LogEvent.ACCEPT_FAILED.log(LOG, "Failed to accept connections ({} times): {}", count, cause.toString());
            }
            context.channel().config().setAutoRead(false);
            context.executor().schedule(
                    () -> context.channel().config().setAutoRead(true), ACCEPT_BACKOFF_MILLIS,
                    TimeUnit.MILLISECONDS);
        }
    }
}
