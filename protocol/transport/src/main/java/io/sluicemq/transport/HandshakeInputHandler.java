package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.ReferenceCountUtil;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.Queue;

/**
 * Passes a socket's input to TLS and the protocol in a job of its source address, or of the cluster. It
 * leaves the pipeline after the login.
 */
@LoopOwned
final class HandshakeInputHandler extends ChannelInboundHandlerAdapter {
    /** Netty reads all input of a socket that its peer has closed. More than this goes to the connection, which charges it. */
    private static final int MAX_HELD_BYTES = 16 << 10;

    private final NettyLoop loop;
    private final NettyConnection connection;

    /** Buffers, and the events that follow them. */
    private final Queue<Object> held = new ArrayDeque<>(2);

    private int heldBytes;
    private boolean waiting;
    private boolean passing;
    private boolean expectsClientHello;

    HandshakeInputHandler(NettyLoop loop, NettyConnection connection, boolean tls) {
        this.loop = loop;
        this.connection = connection;
        this.expectsClientHello = tls;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        if (!(message instanceof ByteBuf bytes)) {
            context.fireChannelRead(message);
        } else if (waiting) {
            hold(bytes);
            if (heldBytes > MAX_HELD_BYTES && expectsClientHello) {
                connection.abort();
            } else if (heldBytes > MAX_HELD_BYTES) {
                passHeld(context);
            }
        } else if (connection.isAuthenticated()) {
            context.pipeline().remove(this);
            context.fireChannelRead(bytes);
        } else {
            hold(bytes);
            // The handshakes of an address share their turns, so that they cannot crowd out its relayed clients.
            if (!loop.jobs(connection.handshakeHolder().connection("handshakes")).run(() -> {
                loop.failures().runGuarded(() -> onTurn(context));
                return false;
            })) {
                waiting = true;
                connection.turns().countYield();
                connection.setAwaitsHandshakeTurn(true);
            }
        }
    }

    private void hold(ByteBuf bytes) {
        held.add(bytes);
        heldBytes += bytes.readableBytes();
    }

    private void onTurn(ChannelHandlerContext context) {
        passHeld(context);
        if (waiting) {
            waiting = false;
            connection.setAwaitsHandshakeTurn(false);
            context.fireChannelReadComplete();
        }
    }

    private void passHeld(ChannelHandlerContext context) {
        if (passing || held.isEmpty()) {
            return;
        }
        passing = true;
        expectsClientHello = false;
        heldBytes = 0;
        for (Object next = held.poll(); next != null; next = held.poll()) {
            if (next instanceof ByteBuf) {
                context.fireChannelRead(next);
            } else {
                context.fireUserEventTriggered(next);
            }
        }
        passing = false;
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        if (!waiting) { // TLS would ask for another read
            context.fireChannelReadComplete();
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (held.isEmpty()) {
            context.fireUserEventTriggered(event);
        } else {
            held.add(event);
        }
    }

    /** A client may have sent its messages with its login, unless its TLS handshake has not even begun. */
    @Override
    public void channelInactive(ChannelHandlerContext context) {
        if (expectsClientHello) {
            discardHeld();
        }
        passHeld(context);
        context.fireChannelInactive();
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        discardHeld();
        waiting = false;
    }

    private void discardHeld() {
        held.forEach(ReferenceCountUtil::release);
        held.clear();
    }
}
