package io.sluicemq.shard.control;

import io.sluicemq.api.link.OutboundConnector;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;

/**
 * A short connection that asks a disconnected shard for its members. A shard neither dials nor admits one that it has
 * removed, so the removed one cannot learn that in any other way. The probe proves the secret under a name that no shard
 * can have, so it never takes the place of a control connection, and an earlier release refuses it.
 *
 * @param onEnded runs once, on the home loop
 */
record MembershipProbe(ShardMesh mesh, String secret, String shard, Runnable onEnded)
        implements OutboundConnector.ConnectHandler, ControlConnection.Handler {

    private static final String SUFFIX = "(probe)";

    static boolean isProbe(String name) {
        return name.endsWith(SUFFIX);
    }

    @Override
    public ProtocolEngine onConnected(TransportConnection transport) {
        return new ControlConnection(transport, mesh.list().self() + SUFFIX, secret, shard, this);
    }

    @Override
    public void onConnectFailed(String cause) {
        mesh.post(onEnded);
    }

    @Override
    public void onAuthenticated(ControlConnection connection, String peer) {
        // The other shard answers, and then closes the connection.
    }

    @Override
    public void onFrame(ControlFrame frame) {
        mesh.post(() -> mesh.verifier().onMembership(frame.body()));
    }

    @Override
    public void onClosed(String peer, String reason) {
        mesh.post(onEnded);
    }
}
