package io.sluicemq.cluster.raft;

import io.sluicemq.cluster.net.NodeNetwork;
import io.sluicemq.cluster.net.NodeRequest;
import io.sluicemq.cluster.storage.MemberFiles;
import io.sluicemq.cluster.storage.MemberIdentity;
import io.sluicemq.cluster.storage.RaftDirectory;
import io.sluicemq.cluster.storage.StoredMembership;
import io.sluicemq.store.replica.LogPosition;
import io.sluicemq.store.replica.ReplicaListener;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ElectionBackOffIT implements RaftEvents, ReplicaListener {
    private static final long TIMEOUT_MILLIS = 100;

    private final CompletableFuture<Void> elected = new CompletableFuture<>();
    private final AtomicBoolean rejectNext = new AtomicBoolean();

    /** Ratis has separate timeouts until a member first returns to being a follower. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldElectALeaderAlthoughAVoteTakesLongerThanTheTimeout(boolean firstElection, @TempDir Path data)
            throws IOException {
        rejectNext.set(!firstElection);
        var files = new MemberFiles(data);
        var identity = MemberIdentity.create(UUID.randomUUID(), "a", MemberIdentity.Stage.MEMBER);
        var directory = new RaftDirectory(files, identity.clusterId());
        var members = RaftConfigurationProto.newBuilder()
                .addPeers(RaftPeer.newBuilder().setId(identity.memberId()).build().getRaftPeerProto())
                .addPeers(RaftPeer.newBuilder().setId("b@1").build().getRaftPeerProto());
        files.writeIdentity(identity);
        files.createReplica(Map.of());
        directory.format(StoredMembership.of(0, -1, members.build()));

        try (var network = new NodeNetwork("b", Duration.ofSeconds(30));
                var replica = files.openReplica(this);
                var member = new RaftMember(
                        identity, directory, replica, network, Duration.ofMillis(TIMEOUT_MILLIS), this)) {
            int port = network.listen("127.0.0.1", 0, () -> this::serveAsSlowVoter);
            network.configure(Map.of("b", new NodeNetwork.Route("127.0.0.1", port, port)), null);
            member.start();

            Awaitility.await().pollInSameThread().atMost(Duration.ofSeconds(60)).until(() -> {
                member.adaptElectionTimeout();
                return elected.isDone();
            });
        }
    }

    private byte[] serveAsSlowVoter(NodeRequest type, byte[] payload) throws IOException {
        if (type == NodeRequest.GENERATIONS) {
            return payload;
        }
        if (type != NodeRequest.REQUEST_VOTE) {
            elected.complete(null);
            throw new IOException("this member only votes");
        }
        var request = RequestVoteRequestProto.parseFrom(payload);
        var vote = RaftRpcReplyProto.newBuilder()
                .setReplyId(request.getServerRequest().getReplyId())
                .setSuccess(!rejectNext.getAndSet(false));
        byte[] reply = RequestVoteReplyProto.newBuilder().setServerReply(vote).build().toByteArray();
        long syncMillis = request.getPreVote() ? 0 : 4 * TIMEOUT_MILLIS;
        return new CompletableFuture<byte[]>().completeOnTimeout(reply, syncMillis, TimeUnit.MILLISECONDS).join();
    }

    @Override
    public void onFailure(IOException cause) {
        throw new AssertionError(cause);
    }

    @Override
    public void onRoleChanged() {}

    @Override
    public void onSnapshotNeeded(String leader) {}

    @Override
    public void onMarker(LogPosition position) {}

    @Override
    public void onDocumentsChanged() {}
}
