package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.link.OutboundConnector;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Opens a connection as a relayed client does, and closes it when the leader has accepted it. */
@LoopOwned
final class ForwardPortProbe extends ForwardingEngine implements OutboundConnector.ConnectHandler {

    private final String node;
    private final Runnable onAccepted;
    private @Nullable TransportConnection transport;
    private Loop.Timer timer = () -> {};

    ForwardPortProbe(String node, Runnable onAccepted) {
        this.node = node;
        this.onAccepted = onAccepted;
    }

    @Override
    public Duration timeout() {
        return TcpListener.MAX_WAIT;
    }

    @Override
    public ProtocolEngine onConnected(TransportConnection connected) {
        transport = connected;
        timer = connected.loop().schedule(timeout().toNanos(), connected::abort);
        RelayHeader.of(connected, node).write(connected.out());
        return this;
    }

    @Override
    public void onConnectFailed(String reason) {
        // The caller acts on the lack of a response, whatever its cause.
    }

    @Override
    protected void handshake(ByteBuf in) {
        if (in.readByte() == RelayHeader.ACCEPTED) {
            onAccepted.run();
        }
        in.skipBytes(in.readableBytes());
        onHandshakeAborted();
    }

    @Override
    protected void onHandshakeAborted() {
        timer.cancel();
        if (transport != null) {
            transport.close();
        }
    }
}
