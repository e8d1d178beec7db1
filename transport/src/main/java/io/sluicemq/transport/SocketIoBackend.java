package io.sluicemq.transport;

import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.DuplexChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;

/** The operating system interface used for socket I/O. */
public enum SocketIoBackend {
    EPOLL {
        @Override
        public boolean isAvailable() {
            return Epoll.isAvailable();
        }

        @Override
        IoHandlerFactory handlerFactory() {
            return EpollIoHandler.newFactory();
        }

        @Override
        ServerChannel serverChannel() {
            return new EpollServerSocketChannel();
        }

        @Override
        DuplexChannel clientChannel() {
            return new EpollSocketChannel();
        }
    },
    NIO {
        @Override
        public boolean isAvailable() {
            return true;
        }

        @Override
        IoHandlerFactory handlerFactory() {
            return NioIoHandler.newFactory();
        }

        @Override
        ServerChannel serverChannel() {
            return new NioServerSocketChannel();
        }

        @Override
        DuplexChannel clientChannel() {
            return new NioSocketChannel();
        }
    };

    /** Returns the default: epoll if its native library loads, otherwise NIO. */
    public static SocketIoBackend preferred() {
        return EPOLL.isAvailable() ? EPOLL : NIO;
    }

    public abstract boolean isAvailable();

    abstract IoHandlerFactory handlerFactory();

    abstract ServerChannel serverChannel();

    abstract DuplexChannel clientChannel();
}
