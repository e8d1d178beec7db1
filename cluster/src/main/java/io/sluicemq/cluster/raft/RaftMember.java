package io.sluicemq.cluster.raft;

import io.sluicemq.cluster.net.NodeNetwork;
import io.sluicemq.cluster.net.NodePayload;
import io.sluicemq.cluster.net.NodeRequest;
import io.sluicemq.cluster.storage.HighWaterMark;
import io.sluicemq.cluster.storage.MemberGenerations;
import io.sluicemq.cluster.storage.MemberIdentity;
import io.sluicemq.cluster.storage.RaftDirectory;
import io.sluicemq.cluster.storage.RollbackDetector;
import io.sluicemq.cluster.storage.StoredMembership;
import io.sluicemq.store.replica.Replica;
import java.io.Closeable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.ProtocolException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.jspecify.annotations.Nullable;

/** A running Ratis server with one group. Thread-safe. */
public final class RaftMember implements Closeable {
    private static final Duration APPEND_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

    private final RaftPeerId id;
    private final RaftGroupId group;
    private final Replica replica;
    private final RaftEvents events;
    private final NodeNetwork network;
    private final RollbackDetector rollback;
    private final HighWaterMark highWater;
    private final ReplicaStateMachine stateMachine;
    private final RaftTransport transport;
    private final RaftServer server;
    private final RaftServer.Division division;
    private final ElectionBackOff backOff;
    private final ClientId client = ClientId.randomId();
    private final ReentrantLock appendLock = new ReentrantLock();
    private volatile long lastAppendNanos = System.nanoTime();
    private volatile boolean logUnreadable;
    private volatile boolean closed;

    /** Verifies the directory and creates a server that is not started. */
    public RaftMember(
            MemberIdentity identity,
            RaftDirectory directory,
            Replica replica,
            NodeNetwork network,
            Duration electionTimeout,
            RaftEvents events)
            throws IOException {
        directory.recover(replica.marker());
        StoredMembership membership = directory.readMembership();
        this.id = RaftPeerId.valueOf(identity.memberId());
        this.group = RaftGroupId.valueOf(identity.clusterId());
        this.replica = replica;
        this.events = events;
        this.network = network;
        this.rollback = directory.openRollbackDetector(identity.memberId());
        this.highWater = directory.openHighWaterMark();
        this.stateMachine = new ReplicaStateMachine(replica, directory, membership, highWater, events);
        this.transport = new RaftTransport(network, this);
        var parameters = new Parameters();
        parameters.put(NodeRpcType.TRANSPORT, transport, RaftTransport.class);
        this.server = RaftServer.newBuilder()
                .setServerId(id)
                .setGroup(RaftGroup.valueOf(group, peers(membership.index() < 0 ? membership.memberIds() : List.of())))
                .setOption(RaftStorage.StartupOption.RECOVER)
                .setProperties(RatisSettings.create(directory.root(), electionTimeout))
                .setParameters(parameters)
                .setStateMachine(stateMachine)
                .build();
        this.division = server.getDivision(group);
        this.backOff = new ElectionBackOff(division);
    }

    private static List<RaftPeer> peers(List<String> memberIds) {
        return memberIds.stream().map(member -> RaftPeer.newBuilder().setId(member).build()).toList();
    }

    /** Starts the server, or closes it and throws. */
    public void start() throws IOException {
        try {
            server.start();
        } catch (IOException | RuntimeException e) {
            close();
            throw new IOException("cannot load the consensus log: " + NodePayload.describe(e), e);
        }
    }

    /** Serves a request that arrived on the consensus port. */
    public byte[] handle(NodeRequest type, byte[] payload) throws IOException {
        // Aliasing avoids a copy of each entry.
        CodedInputStream in = UnsafeByteOperations.unsafeWrap(payload).newCodedInput();
        in.enableAliasing(true);
        byte[] reply =
                switch (type) {
                    case APPEND_ENTRIES -> append(AppendEntriesRequestProto.parseFrom(in)).toByteArray();
                    case REQUEST_VOTE -> {
                        var request = RequestVoteRequestProto.parseFrom(in);
                        checkAddressee(request.getServerRequest());
                        checkCandidate(request);
                        yield server.requestVote(request).toByteArray();
                    }
                    case START_ELECTION -> {
                        var request = StartLeaderElectionRequestProto.parseFrom(in);
                        checkAddressee(request.getServerRequest());
                        yield server.startLeaderElection(request).toByteArray();
                    }
                    case LAST_ENTRY -> lastEntry(RaftRpcRequestProto.parseFrom(in)).toProto().toByteArray();
                    case GENERATIONS -> {
                        mergeGenerations(MemberGenerations.decode(payload));
                        yield generations().encode();
                    }
                    case CATCH_UP -> catchUp(InstallSnapshotRequestProto.parseFrom(in));
                    default -> throw new ProtocolException(type + " is not served on the consensus port");
                };
        recordVote();
        return reply;
    }

    /** Ratis checks only the group, so a new member would also answer for the member that it replaced. */
    private void checkAddressee(RaftRpcRequestProto header) throws IOException {
        if (!header.getReplyId().equals(id.toByteString())
                || !header.getRaftGroupId().getId().equals(group.toByteString())) {
            throw new IOException("the request is not for member " + id + " of cluster " + group.getUuid());
        }
    }

    /**
     * A restored directory may have forgotten entries, so its own log cannot enforce the election restriction (Raft
     * §5.4.1). The member compares the candidate, which may be itself, with the logs of all other members instead.
     */
    void checkCandidate(RequestVoteRequestProto request) throws IOException {
        for (String member : membership().memberIds()) {
            if (isRestored() && !member.equals(id.toString())) {
                var header = request.getServerRequest().toBuilder().setReplyId(ByteString.copyFromUtf8(member)).build();
                byte[] reply =
                        network.call(MemberIdentity.nodeOf(member), NodeRequest.LAST_ENTRY, header.toByteArray());
                TermIndex last = TermIndex.valueOf(TermIndexProto.parseFrom(reply));
                if (last.compareTo(TermIndex.valueOf(request.getCandidateLastEntry())) > 0) {
                    throw new IOException("member " + member + " has a later entry than the candidate");
                }
            }
        }
    }

    private TermIndex lastEntry(RaftRpcRequestProto header) throws IOException {
        checkAddressee(header);
        TermIndex last = division.getRaftLog().getLastEntryTermIndex();
        return last != null ? last : stateMachine.getLastAppliedTermIndex();
    }

    /** See {@link RollbackDetector#isRestored}. */
    public boolean isRestored() {
        return rollback.isRestored();
    }

    /** See {@link RollbackDetector#generations}. */
    public MemberGenerations generations() {
        return rollback.generations();
    }

    /** See {@link RollbackDetector#merge}. */
    public void mergeGenerations(MemberGenerations received) throws IOException {
        rollback.merge(received, membership().memberIds());
    }

    private AppendEntriesReplyProto append(AppendEntriesRequestProto request) throws IOException {
        checkAddressee(request.getServerRequest());
        appendLock.lock();
        try {
            if (closed) {
                throw new IOException("replication has stopped on this node");
            }
            // The division handles the request on this thread; the server would hand it to a pool.
            AppendEntriesReplyProto reply =
                    await(((RaftServerAsynchronousProtocol) division).appendEntriesAsync(request), APPEND_TIMEOUT);
            lastAppendNanos = System.nanoTime();
            if (reply.getResult() == AppendEntriesReplyProto.AppendResult.SUCCESS) {
                long index = NodeLogAppender.lastIndex(request);
                // Ratis accepts an entry that it already has without waiting for its sync.
                if (index > division.getRaftLog().getFlushIndex()) {
                    throw new IOException("entry " + index + " is not synced yet");
                }
                highWater.advance(index);
                // A leader's entries of its own term follow all that were committed in earlier terms.
                if (index >= request.getLeaderCommit()
                        && request.getPreviousLog().getTerm() == request.getLeaderTerm()) {
                    rollback.onCaughtUp();
                }
            }
            return reply;
        } finally {
            appendLock.unlock();
        }
    }

    private byte[] catchUp(InstallSnapshotRequestProto request) throws IOException {
        RaftRpcRequestProto header = request.getServerRequest();
        checkAddressee(header);
        long applied = replica.applied().index();
        if (applied < request.getNotification().getFirstAvailableTermIndex().getIndex()) {
            events.onSnapshotNeeded(MemberIdentity.nodeOf(header.getRequestorId().toStringUtf8()));
        }
        return NodePayload.encode(out -> out.writeLong(applied));
    }

    void recordVote() throws IOException {
        RaftStorageMetadata stored = division.getRaftStorage().getMetadataFile().getMetadata();
        highWater.recordVote(stored.getTerm(), stored.getVotedFor().toString());
    }

    void onLogUnreadable() {
        logUnreadable = true;
    }

    /** Appends an entry without retrying, and reports a rejection or an unknown outcome. */
    public void propose(byte[] entry, Consumer<Throwable> onFailure) {
        RaftClientRequest request = RaftClientRequest.newBuilder()
                .setClientId(client)
                .setServerId(id)
                .setGroupId(group)
                .setCallId(CallId.getAndIncrement())
                .setMessage(Message.valueOf(UnsafeByteOperations.unsafeWrap(entry)))
                .setType(RaftClientRequest.writeRequestType())
                .build();
        // Ratis shuts down if the appending thread is interrupted.
        boolean interrupted = Thread.interrupted();
        try {
            ((RaftClientAsynchronousProtocol) division)
                    .submitClientRequestAsync(request)
                    .whenComplete((reply, failure) -> {
                        if (failure != null || !reply.isSuccess()) {
                            onFailure.accept(failure != null ? failure : reply.getException());
                        }
                    });
        } catch (IOException | RuntimeException e) {
            onFailure.accept(e);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Replaces the members if they are the expected ones, and waits for the commit. New members are voters. */
    public void changeMembers(List<String> expected, List<String> memberIds) throws IOException {
        var arguments = SetConfigurationRequest.Arguments.newBuilder()
                .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
                .setServersInCurrentConf(peers(expected))
                .setServersInNewConf(peers(memberIds))
                .build();
        check(server.setConfiguration(
                new SetConfigurationRequest(client, id, group, CallId.getAndIncrement(), arguments)));
    }

    /** Hands leadership to a member, or only gives it up if the member is null. */
    public void transferLeadership(@Nullable String memberId, Duration timeout) throws IOException {
        RaftPeerId target = memberId == null ? null : RaftPeerId.valueOf(memberId);
        var request =
                new TransferLeadershipRequest(client, id, group, CallId.getAndIncrement(), target, timeout.toMillis());
        check(await(server.transferLeadershipAsync(request), timeout.multipliedBy(2)));
    }

    private static void check(RaftClientReply reply) throws IOException {
        if (!reply.isSuccess()) {
            throw reply.getException();
        }
    }

    private static <T> T await(Future<T> future, Duration timeout) throws IOException {
        try {
            return future.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException(NodePayload.describe(e), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }

    /** Deletes the segments that end at or before the index, in the background. */
    public void purge(long index) {
        division.getRaftLog().purge(index);
    }

    /** Syncs the high-water mark, and advances the generation. Called periodically. */
    public void maintain() throws IOException {
        highWater.sync();
        if (isReadyLeader()) {
            rollback.onCaughtUp();
        }
        rollback.maintain(replica.applied().index());
    }

    /** Adapts the election timeout to failed elections. Called periodically, by one thread. Does not block. */
    public void adaptElectionTimeout() {
        backOff.update(term(), leader() != null);
    }

    /** Returns false once Ratis has shut itself down or cannot read its log. */
    public boolean isHealthy() {
        return division.getInfo().isAlive() && !logUnreadable;
    }

    /** Returns whether this member is in the committed membership and takes part in elections. */
    public boolean isVoter() {
        return division.getInfo().getLifeCycleState().isRunning() && membership().memberIds().contains(id.toString());
    }

    /** Returns whether this member leads and has applied the entries of all earlier terms. */
    public boolean isReadyLeader() {
        return division.getInfo().isLeaderReady();
    }

    /** Returns the name of the leading node, or null if none is known. */
    public @Nullable String leader() {
        RaftPeerId leader = division.getInfo().getLeaderId();
        return leader == null || !isHealthy() ? null : MemberIdentity.nodeOf(leader.toString());
    }

    public Replica replica() {
        return replica;
    }

    public StoredMembership membership() {
        return stateMachine.membership();
    }

    public long term() {
        return division.getInfo().getCurrentTerm();
    }

    public long commitIndex() {
        return division.getRaftLog().getLastCommittedIndex();
    }

    /** On the leader, returns the last index that a member is known to have synced. */
    public long syncedIndex(String memberId) {
        return memberId.equals(id.toString())
                ? division.getRaftLog().getFlushIndex()
                : transport.matchIndex(MemberIdentity.nodeOf(memberId));
    }

    public Duration sinceLastAppend() {
        return Duration.ofNanos(System.nanoTime() - lastAppendNanos);
    }

    @Override
    public void close() throws IOException {
        closed = true;
        try (highWater;
                rollback) {
            awaitLastAppend();
            server.close();
        }
    }

    /** Ratis logs an error if its log is closed during an append. An append to a failed log may never finish. */
    private void awaitLastAppend() {
        try {
            if (appendLock.tryLock(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
                appendLock.unlock();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
