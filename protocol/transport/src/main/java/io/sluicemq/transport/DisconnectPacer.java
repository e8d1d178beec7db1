package io.sluicemq.transport;

import io.netty.channel.Channel;
import io.netty.channel.IoEvent;
import io.netty.channel.IoHandle;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoEvent;
import io.netty.channel.epoll.EpollIoHandle;
import io.netty.channel.epoll.EpollIoOps;
import io.netty.channel.unix.FileDescriptor;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many disconnected clients one poll of epoll handles. Netty spends tens of microseconds on each, mostly before it
 * calls a handler that could yield. A skipped event needs no queue, because epoll is level-triggered and reports it again,
 * ahead of the sockets that have become ready since.
 */
@LoopOwned
final class DisconnectPacer {

    static final int DISCONNECTS_PER_POLL = 64;

    /** Each poll also pays for the events that it skips, so a fixed allowance would make the total time quadratic. */
    private static final int SKIPS_PER_EXTRA_DISCONNECT = 128;

    private int allowance;
    private int skipped;

    void beforePoll() {
        allowance = DISCONNECTS_PER_POLL + skipped / SKIPS_PER_EXTRA_DISCONNECT;
        skipped = 0;
    }

    /** Returns the handle to register in place of a channel's own. */
    IoHandle pace(IoHandle handle) {
        return handle instanceof EpollIoHandle socket && handle instanceof Channel.Unsafe unsafe
                ? new PacedHandle(socket, unsafe.voidPromise().channel())
                : handle;
    }

    @SuppressWarnings("try") // Netty declares that close() throws any exception
    private final class PacedHandle implements EpollIoHandle {
        private final EpollIoHandle socket;
        private final Channel channel;
        private @Nullable SocketOutput suspended;

        PacedHandle(EpollIoHandle socket, Channel channel) {
            this.socket = socket;
            this.channel = channel;
        }

        @Override
        public void handle(IoRegistration registration, IoEvent event) {
            if (((EpollIoEvent) event).ops().contains(EpollIoOps.EPOLLRDHUP) && allowance-- <= 0 && trySuspend()) {
                skipped++;
            } else {
                resume();
                socket.handle(registration, event);
            }
        }

        private boolean trySuspend() {
            if (suspended == null && channel.pipeline().get(NettyConnection.class) instanceof NettyConnection connection
                    && connection.output().trySuspend()) {
                suspended = connection.output();
            }
            return suspended != null;
        }

        private void resume() {
            if (suspended != null) {
                suspended.resume();
                suspended = null;
            }
        }

        @Override
        public FileDescriptor fd() {
            return socket.fd();
        }

        @Override
        public void registered() {
            socket.registered();
        }

        @Override
        public void unregistered() {
            resume();
            socket.unregistered();
        }

        @Override
        public void close() throws Exception {
            socket.close();
        }
    }
}
