package io.sluicemq.cluster.raft;

import io.sluicemq.cluster.net.NodePayload;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.apache.ratis.thirdparty.io.grpc.Status;

/**
 * Admits only elections and appends, and only those that a compatible node sends to this member. Lets the member record
 * each vote and acknowledgement before it is sent. Thread-safe.
 */
final class ConsensusInterceptor implements ServerInterceptor {
    private static final Duration APPEND_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);
    private static final Set<String> METHODS = Set.of(
            RaftServerProtocolServiceGrpc.getAppendEntriesMethod().getFullMethodName(),
            RaftServerProtocolServiceGrpc.getRequestVoteMethod().getFullMethodName(),
            RaftServerProtocolServiceGrpc.getStartLeaderElectionMethod().getFullMethodName());

    private final RaftMember member;
    /** Ratis fails if two streams append at once, as those of an old and a new connection can. */
    private final ReentrantLock appendLock = new ReentrantLock();

    private final AtomicInteger appendStreams = new AtomicInteger();
    private volatile long lastAppendNanos = System.nanoTime();
    private volatile boolean stopped;

    ConsensusInterceptor(RaftMember member) {
        this.member = member;
    }

    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        if (!METHODS.contains(call.getMethodDescriptor().getFullMethodName())) {
            call.close(Status.PERMISSION_DENIED.withDescription("this port serves only consensus"), new Metadata());
            return new ServerCall.Listener<>() {};
        }
        var checked = new CheckedCall<>(call);
        ServerCall.Listener<Q> ratis = next.startCall(checked, headers);
        boolean appends = call.getMethodDescriptor().getFullMethodName()
                .equals(RaftServerProtocolServiceGrpc.getAppendEntriesMethod().getFullMethodName());
        if (appends) {
            appendStreams.incrementAndGet();
        }
        return new SimpleForwardingServerCallListener<>(ratis) {
            @Override
            public void onCancel() {
                onEnded();
                super.onCancel();
            }

            @Override
            public void onComplete() {
                onEnded();
                super.onComplete();
            }

            private void onEnded() {
                if (appends && appendStreams.decrementAndGet() == 0) {
                    member.onAppendStreamsClosed();
                }
            }

            @Override
            public void onMessage(Q request) {
                checked.receive(request, delegate());
            }

            @Override
            public void onHalfClose() {
                if (!checked.closed) {
                    super.onHalfClose();
                }
            }
        };
    }

    /** Returns whether any leader has a stream for appends open. */
    boolean hasOpenStream() {
        return appendStreams.get() > 0;
    }

    /** Returns the time since the last append or heartbeat. An append that waits for this node's disk is no silence. */
    long silenceNanos() {
        return appendLock.isLocked() ? 0 : System.nanoTime() - lastAppendNanos;
    }

    /** Refuses further appends and waits for the current one: Ratis logs an error if its log closes during one. */
    void stop() {
        stopped = true;
        try {
            if (appendLock.tryLock(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
                appendLock.unlock();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private record Append(AppendEntriesRequestProto request, CompletableFuture<Void> answered) {}

    private final class CheckedCall<Q, R> extends SimpleForwardingServerCall<Q, R> {
        private final Map<Long, Append> appends = new ConcurrentHashMap<>();
        private volatile boolean closed;

        CheckedCall(ServerCall<Q, R> call) {
            super(call);
        }

        @SuppressWarnings("unchecked") // the request is replaced by one of its own class
        void receive(Q request, ServerCall.Listener<Q> ratis) {
            try {
                if (request instanceof AppendEntriesRequestProto sent) {
                    var append = sent.toBuilder().setServerRequest(admit(sent.getServerRequest())).build();
                    append(append, () -> ratis.onMessage((Q) append));
                } else if (request instanceof RequestVoteRequestProto sent) {
                    var vote = sent.toBuilder().setServerRequest(admit(sent.getServerRequest())).build();
                    member.checkCandidate(vote);
                    ratis.onMessage((Q) vote);
                } else {
                    var sent = (StartLeaderElectionRequestProto) request;
                    ratis.onMessage((Q) sent.toBuilder().setServerRequest(admit(sent.getServerRequest())).build());
                }
            } catch (IOException e) {
                refuse(e);
            }
        }

        private RaftRpcRequestProto admit(RaftRpcRequestProto sent) throws IOException {
            RaftRpcRequestProto header = ConsensusVersions.checkAndRemove(sent);
            member.checkAddressee(header);
            return header;
        }

        private void append(AppendEntriesRequestProto request, Runnable ratis) throws IOException {
            var append = new Append(request, new CompletableFuture<>());
            appendLock.lock();
            try {
                if (stopped || closed) {
                    throw new IOException("replication has stopped on this node");
                }
                boolean mayTruncate = member.overlapsLog(request);
                appends.put(request.getServerRequest().getCallId(), append);
                ratis.run();
                // Until a truncation is done, the synced index describes the entries that it removes.
                if (mayTruncate && !closed) {
                    RaftMember.await(append.answered, APPEND_TIMEOUT);
                }
            } finally {
                lastAppendNanos = System.nanoTime();
                appendLock.unlock();
            }
        }

        @Override
        @SuppressWarnings("unchecked") // the reply is replaced by one of its own class
        public synchronized void sendMessage(R reply) {
            try {
                R checked = reply;
                if (reply instanceof AppendEntriesReplyProto result
                        && appends.remove(result.getServerReply().getCallId()) instanceof Append append) {
                    append.answered.complete(null);
                    checked = (R) member.acknowledge(append.request, result);
                }
                member.recordVote();
                if (!closed) {
                    super.sendMessage(checked);
                }
            } catch (IOException e) {
                refuse(e);
            }
        }

        @Override
        public synchronized void sendHeaders(Metadata headers) {
            if (!closed) {
                super.sendHeaders(headers);
            }
        }

        private void refuse(IOException cause) {
            close(Status.FAILED_PRECONDITION.withDescription(NodePayload.describe(cause)), new Metadata());
        }

        @Override
        public synchronized void close(Status status, Metadata trailers) {
            if (!closed) {
                closed = true;
                appends.values().forEach(append -> append.answered.complete(null));
                super.close(status, trailers);
            }
        }
    }
}
