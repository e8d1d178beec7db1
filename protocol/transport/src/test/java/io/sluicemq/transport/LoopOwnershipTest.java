package io.sluicemq.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.DuplexChannel;
import io.netty.util.ReferenceCountUtil;
import io.sluicemq.base.TaskFailureHandler;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LoopOwnershipTest {

    private final TaskFailureHandler failures = new TaskFailureHandler();
    private NettyLoopGroup loops;
    private NettyLoop first;
    private NettyLoop second;

    @BeforeEach
    void start() {
        assumeTrue(SocketIoBackend.EPOLL.isAvailable());
        loops = new NettyLoopGroup(3, SocketIoBackend.EPOLL, failures, Duration.ZERO, SocketBudget.unlimited());
        first = loops.loop(0);
        second = loops.loop(1);
    }

    @AfterEach
    void stop() {
        if (loops != null) {
            loops.close();
        }
        assertThat(failures.count()).isZero();
    }

    private static Thread threadOf(NettyLoop loop) {
        return CompletableFuture.supplyAsync(Thread::currentThread, loop::execute).join();
    }

    /** Sends batches until one finds the second loop idle, and runs the action in that batch. */
    private void whileBorrowed(Runnable action) throws Exception {
        Thread sender = threadOf(first);
        boolean borrowed = false;
        while (!borrowed) {
            var result = new CompletableFuture<Boolean>();
            first.execute(() -> first.send(second, () -> {
                try {
                    if (Thread.currentThread() == sender) {
                        action.run();
                    }
                    result.complete(Thread.currentThread() == sender);
                } catch (RuntimeException | AssertionError e) {
                    result.completeExceptionally(e);
                }
            }));
            borrowed = result.get();
        }
    }

    @Test
    void shouldEndTheIterationOfABorrowedLoop() throws Exception {
        var hook = new CompletableFuture<Boolean>();

        whileBorrowed(() -> second.atIterationEnd(() -> hook.complete(second.isCurrent())));

        assertThat(hook.get()).isTrue();
    }

    @Test
    void shouldWakeTheLoopForATaskOfTheBatch() throws Exception {
        var ranOn = new CompletableFuture<Thread>();

        whileBorrowed(() -> second.execute(() -> ranOn.complete(Thread.currentThread())));

        assertThat(ranOn.get()).isSameAs(threadOf(second));
    }

    @Test
    void shouldWakeTheLoopForATimerThatIsEarlierThanItsOthers() throws Exception {
        var fired = new CountDownLatch(2);
        whileBorrowed(() -> second.schedule(Duration.ofHours(1).toNanos(), () -> {}));

        whileBorrowed(() -> second.schedule(MILLISECONDS.toNanos(1), () -> {
            fired.countDown();
            second.schedule(MILLISECONDS.toNanos(1), fired::countDown);
        }));

        fired.await();
    }

    /** Fails if a version of Netty handles events without the callback on which {@link LoopOwnership} relies. */
    @Test
    void shouldHandleNoSocketEventWhileTheLoopIsBorrowed() throws Exception {
        Thread owner = threadOf(second);
        var read = new CompletableFuture<Boolean>();
        DuplexChannel channel = SocketIoBackend.EPOLL.clientChannel();
        channel.pipeline().addLast(new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext context, Object message) {
                ReferenceCountUtil.release(message);
                read.complete(second.isCurrent());
            }
        });
        try (var server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            second.eventLoop().register(channel).sync();
            channel.connect(server.getLocalSocketAddress()).sync();
            try (Socket peer = server.accept()) {
                whileBorrowed(() -> {
                    assertThatNoException().isThrownBy(() -> peer.getOutputStream().write(1));
                    while (owner.getState() != Thread.State.WAITING && !read.isDone()) {
                        Thread.yield();
                    }
                    assertThat(read).isNotDone();
                });

                assertThat(read.get()).isTrue();
            }
        }
    }

    @Test
    void shouldRunALargeBatchInParallel() throws Exception {
        whileBorrowed(() -> {});
        var ranOn = new CompletableFuture<Thread>();

        first.execute(() -> {
            for (int i = 0; i < 100; i++) {
                first.send(second, () -> ranOn.complete(Thread.currentThread()));
            }
        });

        assertThat(ranOn.get()).isSameAs(threadOf(second));
    }

    @Test
    void shouldRunEachLoopOnOneThreadAtATime() throws Exception {
        int hops = 5_000;
        long[] visits = new long[loops.size()];
        var done = new CountDownLatch(loops.size());
        class Token implements Runnable {
            NettyLoop at;
            int remaining = hops;

            @Override
            public void run() {
                NettyLoop from = at;
                from.assertCurrent();
                visits[from.index()]++;
                at = loops.loop((from.index() + 1) % loops.size());
                if (--remaining == 0) {
                    done.countDown();
                } else {
                    from.send(at, this);
                }
            }
        }
        for (int i = 0; i < loops.size(); i++) {
            var token = new Token();
            token.at = loops.loop(i);
            token.at.execute(token);
        }

        done.await();

        assertThat(visits).containsOnly(hops);
    }
}
