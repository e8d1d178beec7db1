package io.sluicemq.cluster.raft;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.cluster.net.NodeConnection;
import io.sluicemq.cluster.net.NodeNetwork;
import io.sluicemq.cluster.net.NodePayload;
import io.sluicemq.cluster.net.NodeRequest;
import io.sluicemq.cluster.storage.MemberIdentity;
import java.io.IOException;
import java.util.Comparator;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.util.LifeCycle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the requests that Ratis builds for one follower and reports the replies to Ratis. One request is in flight;
 * the entries that arrive meanwhile form the next one.
 */
final class NodeLogAppender extends LogAppenderBase {
    private static final Logger LOGGER = LoggerFactory.getLogger(NodeLogAppender.class);
    private static final long RETRY_MILLIS = 100;
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final NodeNetwork network;
    private final Runnable onLogUnreadable;
    /** Unlike the signal of the base class, a permit is not lost if it arrives just before the wait. */
    private final Semaphore wakeUps = new Semaphore(0);

    private final LogRateLimiter stallLog = new LogRateLimiter(TimeUnit.MINUTES.toNanos(1));
    private final LogRateLimiter bugLog = new LogRateLimiter(TimeUnit.MINUTES.toNanos(1));
    private long lastReplyNanos = System.nanoTime();

    NodeLogAppender(
            RaftServer.Division server,
            LeaderState leader,
            FollowerInfo follower,
            NodeNetwork network,
            Runnable onLogUnreadable) {
        super(server, leader, follower);
        this.network = network;
        this.onLogUnreadable = onLogUnreadable;
    }

    @Override
    public void run() throws InterruptedException {
        String node = MemberIdentity.nodeOf(getFollowerId().toString());
        while (isRunning()) {
            wakeUps.drainPermits();
            try (NodeConnection connection = network.connect(node, NodeRequest.APPEND_ENTRIES)) {
                replicate(connection);
            } catch (IOException | RuntimeException e) {
                logFailure(node, e);
                if (e instanceof RaftLogIOException && isRunning()) {
                    onReadFailure();
                }
                Thread.sleep(RETRY_MILLIS);
            }
        }
    }

    /** An I/O error is expected while a follower restarts or the leader changes, so it is reported if it persists. */
    private void logFailure(String node, Exception cause) {
        long now = System.nanoTime();
        boolean unexpected = cause instanceof RuntimeException;
        if (isRunning() && (unexpected || now - lastReplyNanos > STALL_NANOS)) {
            LogEvent.CLUSTER_REPLICATION_FAILED.log(LOGGER, unexpected ? bugLog : stallLog, now,
                    "Replication to node {} is failing: {}", node, cause.toString(), unexpected ? cause : null);
        } else {
            LOGGER.debug("Replication to node {} failed", node, cause);
        }
    }

    private void onReadFailure() {
        // A read also fails if its segment has just been purged.
        if (getFollower().getNextIndex() >= getRaftLog().getStartIndex()) {
            onLogUnreadable.run();
        }
    }

    private void replicate(NodeConnection connection) throws IOException, InterruptedException {
        while (isRunning()) {
            wakeUps.drainPermits();
            TermIndex logStart = shouldNotifyToInstallSnapshot();
            if (logStart != null) {
                // An append names its preceding entry, which is known if it is in the log or ends the snapshot.
                requestCatchUp(connection, Objects.requireNonNullElse(getPrevious(logStart.getIndex()), logStart));
            } else if (shouldSendAppendEntries()) {
                append(connection);
            } else {
                wakeUps.tryAcquire(getHeartbeatWaitTimeMs(), TimeUnit.MILLISECONDS);
                continue;
            }
            lastReplyNanos = System.nanoTime();
        }
    }

    private void requestCatchUp(NodeConnection connection, TermIndex required)
            throws IOException, InterruptedException {
        byte[] request = newInstallSnapshotNotificationRequest(required).toByteArray();
        long applied = NodePayload.decode(connection.call(NodeRequest.CATCH_UP, request)).readLong();
        if (getLeaderState().isFollowerBootstrapping(getFollower())) {
            getFollower().updateLastRpcResponseTime();
        }
        if (applied < required.getIndex()) {
            Thread.sleep(RETRY_MILLIS);
            return;
        }
        // This is only a hint. Nothing counts as acknowledged until the follower accepts an append.
        getFollower().setNextIndex(Math.min(applied + 1, getRaftLog().getNextIndex()));
        getFollower().setAttemptedToInstallSnapshot();
    }

    private void append(NodeConnection connection) throws IOException {
        AppendEntriesRequestProto request = newAppendEntriesRequest(CallId.getAndIncrement(), false);
        // Ratis builds the request without a lock. If the term ended meanwhile, the request could combine this
        // leader's entries with the next leader's commit index.
        if (request == null || request.getLeaderTerm() != getServer().getInfo().getCurrentTerm()) {
            return;
        }
        FollowerInfo follower = getFollower();
        resetHeartbeatTrigger();
        follower.updateLastRpcSendTime(request.getEntriesCount() == 0);
        // Keep-alives count as responses, so a slow sync on the followers does not cause an election.
        AppendEntriesReplyProto reply = AppendEntriesReplyProto.parseFrom(connection.call(
                NodeRequest.APPEND_ENTRIES,
                request.getSerializedSize(),
                request::writeTo,
                follower::updateLastRpcResponseTime));
        follower.updateLastRpcResponseTime();
        switch (reply.getResult()) {
            case SUCCESS -> {
                long match = lastIndex(request);
                follower.updateNextIndex(match + 1);
                if (follower.updateMatchIndex(match)) {
                    getLeaderState().onFollowerSuccessAppendEntries(follower);
                }
            }
            case INCONSISTENCY -> follower.setNextIndex(reply.getNextIndex());
            default -> {
                onFollowerTerm(reply.getTerm());
                throw new IOException("the follower replied " + reply.getResult() + " in term " + reply.getTerm());
            }
        }
    }

    /** Returns the index up to which a follower that accepts the request has the leader's log (Raft §5.3). */
    static long lastIndex(AppendEntriesRequestProto request) {
        if (request.getEntriesCount() > 0) {
            return request.getEntriesList().getLast().getIndex();
        }
        return request.hasPreviousLog() ? request.getPreviousLog().getIndex() : RaftLog.INVALID_LOG_INDEX;
    }

    /**
     * Does not wait for the thread. A leader that steps down would wait while it holds the server's lock, which the
     * thread may need. A late request is harmless, because it carries the old term.
     */
    @Override
    public CompletableFuture<LifeCycle.State> stopAsync() {
        super.stopAsync();
        return CompletableFuture.completedFuture(LifeCycle.State.CLOSING);
    }

    @Override
    public void notifyLogAppender() {
        wakeUps.release();
    }

    @Override
    public long getCallId() {
        return CallId.get();
    }

    @Override
    public Comparator<Long> getCallIdComparator() {
        return CallId.getComparator();
    }
}
