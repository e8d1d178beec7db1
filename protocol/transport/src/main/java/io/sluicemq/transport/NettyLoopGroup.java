package io.sluicemq.transport;

import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufAllocatorMetricProvider;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelOption;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.EpollSocketChannelConfig;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import io.sluicemq.api.admin.ServerMetricsSnapshot.ReadDelayMetrics;
import io.sluicemq.base.Loop;
import io.sluicemq.base.TaskFailureHandler;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/** A fixed-size group of {@link Loop event loops} on Netty threads. Thread-safe. */
public final class NettyLoopGroup implements AutoCloseable {

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

    /** Limits what the kernel holds for a client that does not read. Data in flight does not count. */
    private static final long KERNEL_UNSENT_BYTES = 256 << 10;

    private final SocketIoBackend kind;
    private final SocketBudget budget;
    private final ByteBufAllocator allocator;
    private final List<NettyLoop> loops = new ArrayList<>();
    private final LoopThreadFactory threads = new LoopThreadFactory();
    private final MultiThreadIoEventLoopGroup group;

    /**
     * Starts {@code count} event loops.
     *
     * @param kind must be {@linkplain SocketIoBackend#isAvailable available}
     * @param failures records exceptions thrown by tasks
     * @param maxReadDelay the maximum delay used to coalesce reads from pipelining clients; zero disables it
     */
    public NettyLoopGroup(
            int count, SocketIoBackend kind, TaskFailureHandler failures, Duration maxReadDelay, SocketBudget budget) {
        this(count, kind, failures, maxReadDelay, budget, PooledByteBufAllocator.DEFAULT);
    }

    NettyLoopGroup(
            int count, SocketIoBackend kind, TaskFailureHandler failures, Duration maxReadDelay, SocketBudget budget,
            ByteBufAllocator allocator) {
        this.budget = budget;
        this.kind = kind;
        this.allocator = allocator;
        group = new BatchingGroup(count, threads, kind.handlerFactory(), maxReadDelay.toNanos());
        for (EventExecutor eventLoop : group) {
            loops.add(new NettyLoop(loops.size(), (BatchingEventLoop) eventLoop, failures,
                    budget.unflushedBytes() / count));
        }
    }

    /** Returns the loops, ordered by {@link Loop#index}. */
    public List<Loop> all() {
        return List.copyOf(loops);
    }

    public Loop get(int index) {
        return loops.get(index);
    }

    /** Collects the read delay statistics, ordered by loop index. */
    public CompletableFuture<List<ReadDelayMetrics>> readDelays() {
        List<CompletableFuture<ReadDelayMetrics>> parts = new ArrayList<>();
        for (NettyLoop loop : loops) {
            CompletableFuture<ReadDelayMetrics> part = new CompletableFuture<>();
            loop.execute(
                    () -> part.complete(new ReadDelayMetrics(loop.coalescer().count(), loop.coalescer().nanos())));
            parts.add(part);
        }
        return CompletableFuture.allOf(parts.toArray(CompletableFuture<?>[]::new))
                .thenApply(all -> parts.stream().map(CompletableFuture::join).toList());
    }

    /** Returns the direct memory used by socket buffers, including pooled ones. */
    public long bufferBytes() {
        return allocator instanceof ByteBufAllocatorMetricProvider provider
                ? provider.metric().usedDirectMemory()
                : 0;
    }

    public int size() {
        return loops.size();
    }

    public SocketIoBackend kind() {
        return kind;
    }

    /**
     * Runs queued tasks, closes remaining sockets and discards timers, then waits up to five seconds for the threads to
     * exit. Stop the listeners first. Must not be called on an event loop.
     */
    @Override
    public void close() {
        var ended = group.shutdownGracefully(0, CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        if (ended.awaitUninterruptibly(CLOSE_TIMEOUT.toMillis())) {
            threads.joinAll(CLOSE_TIMEOUT);
        }
    }

    NettyLoop loop(int index) {
        return loops.get(index);
    }

    /** Sets the socket options of an accepted or outbound connection. */
    void configure(Channel channel, ListenerOptions options) {
        ChannelConfig config = channel.config();
        config.setAllocator(allocator);
        config.setRecvByteBufAllocator(new ReceiveBufferAllocator());
        config.setWriteBufferWaterMark(new WriteBufferWaterMark(options.lowWaterBytes(), options.highWaterBytes()));
        config.setOption(ChannelOption.TCP_NODELAY, true);
        config.setOption(ChannelOption.SO_KEEPALIVE, true);
        config.setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        if (config instanceof EpollSocketChannelConfig epoll) {
            try {
                epoll.setTcpNotSentLowAt(KERNEL_UNSENT_BYTES);
            } catch (ChannelException e) {
                // Some sandboxes lack the option. The size of the send buffer is then the limit.
            }
        }
    }

    SocketBudget budget() {
        return budget;
    }

    ByteBufAllocator allocator() {
        return allocator;
    }

    /** Tracks threads so they can be joined; they briefly outlive Netty's termination future. */
    private static final class LoopThreadFactory extends DefaultThreadFactory {

        private final Queue<Thread> created = new ConcurrentLinkedQueue<>();

        LoopThreadFactory() {
            super("sluicemq-loop");
        }

        @Override
        public Thread newThread(Runnable task) {
            Thread thread = super.newThread(task);
            created.add(thread);
            return thread;
        }

        void joinAll(Duration timeout) {
            try {
                for (Thread thread : created) {
                    thread.join(timeout);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private static final class BatchingGroup extends MultiThreadIoEventLoopGroup {

        BatchingGroup(int count, ThreadFactory threads, IoHandlerFactory handlers, long maxReadDelay) {
            super(count, threads, handlers, maxReadDelay, new CpuLoadMonitor());
        }

        @Override
        protected IoEventLoop newChild(Executor executor, IoHandlerFactory handlers, Object... args) {
            var cpu = (CpuLoadMonitor) args[1];
            var coalescer = new SocketReadCoalescer((Long) args[0], cpu::isSaturated, System.nanoTime());
            return new BatchingEventLoop(this, executor, handlers, coalescer, new LoopOwnership());
        }
    }
}
