package io.sluicemq.cluster.raft;

import io.sluicemq.cluster.net.NodeConnection;
import io.sluicemq.cluster.net.NodeNetwork;
import io.sluicemq.cluster.net.NodeRequest;
import io.sluicemq.cluster.storage.MemberGenerations;
import io.sluicemq.cluster.storage.MemberIdentity;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;

/**
 * Sends the messages of Ratis over the peer network. The gRPC transport of Ratis stores addresses in the log, does not
 * check which member a request is for, accepts admin requests and exits the JVM if it cannot bind.
 */
final class RaftTransport implements ServerFactory, RaftServerRpc {
    private final NodeNetwork network;
    private final RaftMember member;
    private final Map<String, FollowerInfo> followers = new ConcurrentHashMap<>();

    RaftTransport(NodeNetwork network, RaftMember member) {
        this.network = network;
        this.member = member;
    }

    /** Returns the last index that the node has acknowledged to this leader, or -1. */
    long matchIndex(String node) {
        FollowerInfo follower = followers.get(node);
        return follower == null ? -1 : follower.getMatchIndex();
    }

    @Override
    public LogAppender newLogAppender(RaftServer.Division server, LeaderState state, FollowerInfo follower) {
        followers.put(MemberIdentity.nodeOf(follower.getId().toString()), follower);
        return new NodeLogAppender(server, state, follower, network, member::onLogUnreadable);
    }

    @Override
    public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
        String voter = addressee(request.getServerRequest());
        try (NodeConnection connection = network.connect(voter, NodeRequest.REQUEST_VOTE)) {
            // The candidate or the voter may learn here that it was rolled back.
            byte[] known = connection.call(NodeRequest.GENERATIONS, member.generations().encode());
            member.mergeGenerations(MemberGenerations.decode(known));
            member.checkCandidate(request);
            member.recordVote();
            return RequestVoteReplyProto.parseFrom(connection.call(NodeRequest.REQUEST_VOTE, request.toByteArray()));
        }
    }

    @Override
    public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
            throws IOException {
        return StartLeaderElectionReplyProto.parseFrom(
                network.call(addressee(request.getServerRequest()), NodeRequest.START_ELECTION, request.toByteArray()));
    }

    private static String addressee(RaftRpcRequestProto header) {
        return MemberIdentity.nodeOf(header.getReplyId().toStringUtf8());
    }

    @Override
    public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request) {
        throw new UnsupportedOperationException("each appender has its own connection");
    }

    @Override
    public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request) {
        throw new UnsupportedOperationException("followers pull snapshots");
    }

    @Override
    public RaftServerRpc newRaftServerRpc(RaftServer server) {
        return this;
    }

    @Override
    public RpcType getRpcType() {
        return new NodeRpcType();
    }

    // The peer network owns the addresses and ports and outlives this transport.

    @Override
    public InetSocketAddress getInetSocketAddress() {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    }

    @Override
    public void addRaftPeers(Collection<RaftPeer> peers) {}

    @Override
    public void handleException(RaftPeerId peer, Exception failure, boolean reconnect) {}

    @Override
    public void start() {}

    @Override
    public void close() {}
}
