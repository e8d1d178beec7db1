package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.ssl.SslHandler;
import javax.net.ssl.SSLEngine;

/** A TLS handler that reports what it receives and retains, which the connection behind it cannot see. */
final class MeteredTlsHandler extends SslHandler {

    private long receivedBytes;

    /** The caller enforces the handshake timeout. */
    MeteredTlsHandler(SSLEngine engine) {
        super(engine);
        setHandshakeTimeoutMillis(0);
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) throws Exception {
        if (message instanceof ByteBuf bytes) {
            receivedBytes += bytes.readableBytes();
        }
        super.channelRead(context, message);
    }

    long receivedBytes() {
        return receivedBytes;
    }

    /** Returns the size of the buffer that holds an incomplete record. */
    int retainedBytes() {
        return internalBuffer().isReadable() ? internalBuffer().capacity() : 0;
    }
}
