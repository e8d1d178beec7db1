package io.sluicemq.shard.control;

import io.sluicemq.api.link.OutboundConnector;
import io.sluicemq.api.shard.ShardHandshake;
import io.sluicemq.api.shard.ShardHandshake.Purpose;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;

/**
 * A short connection that asks a disconnected shard for its members. A shard neither dials nor admits one that it has
 * removed, so the removed one cannot learn that in any other way. The handshake states this purpose, so a probe
 * never takes the place of a control connection.
 *
 * @param onEnded runs once, on the home loop
 */
record MembershipProbe(ShardMesh mesh, String shard, Runnable onEnded)
        implements OutboundConnector.ConnectHandler, ControlConnection.Handler {

    @Override
    public ProtocolEngine onConnected(TransportConnection transport) {
        return mesh.openDialed(transport, Purpose.MEMBERSHIP, shard, this);
    }

    @Override
    public void onConnectFailed(String cause) {
        mesh.post(onEnded);
    }

    @Override
    public void onAuthenticated(ControlConnection connection, ShardHandshake handshake) {
        // The other shard answers, and then closes the connection.
    }

    @Override
    public void onFrame(ControlFrame frame) {
        mesh.post(() -> mesh.verifier().onMembership(frame.body()));
    }

    @Override
    public void onClosed(ShardHandshake handshake, String reason) {
        mesh.post(onEnded);
    }
}
