package io.sluicemq.api.session;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.base.LoopOwned;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A channel's or connection's access to the XA branches of its virtual host. The broker checks all states, permissions
 * and limits, so a protocol only translates requests and results. Any connection may join, prepare or complete a branch.
 *
 * <p>Each callback runs once, in a later task on the connection's loop, even after {@link #close}. Requests for one
 * branch run in order, and the caller need not wait for a result before it continues.
 */
@LoopOwned
public interface XaSession {

    enum StartMode {
        NEW,
        JOIN,
        RESUME,
        /** For protocols that do not transmit the flags. */
        NEW_OR_JOIN
    }

    enum EndMode {
        SUCCESS,
        /** Marks the branch as rollback-only. */
        FAIL,
        SUSPEND
    }

    /**
     * Associates this session with a branch. A session can have several associations.
     *
     * @param timeoutMillis how long a new branch may remain unprepared; 0 leaves only the broker's idle timeout
     */
    void start(XaId xid, StartMode mode, long timeoutMillis, Consumer<XaResult> callback);

    void end(XaId xid, EndMode mode, Consumer<XaResult> callback);

    /** Returns the branch that this session started last, unless the association has ended or is suspended. */
    @Nullable
    XaId current();

    /** Returns whether this session has started the branch and not ended it. */
    boolean isAssociated(XaId xid);

    /**
     * Like {@link BrokerSession.Transaction#publish(Message)}. If the session is not associated with the
     * branch, the message is dropped, the result is unroutable, and an unprepared branch becomes rollback-only.
     */
    PublishResult publish(XaId xid, Message message);

    /**
     * Acknowledges deliveries in a branch. The broker then settles them. Without an association they are
     * rolled back at once, and an unprepared branch becomes rollback-only.
     *
     * @param onRollback runs on a rollback, before its result, unless this session is closed. It receives whether the
     *     branch was prepared, and returns true to take the deliveries back, for a client that redelivers locally.
     *     Otherwise the broker requeues them.
     */
    void acknowledge(XaId xid, List<Delivery> deliveries, Predicate<Boolean> onRollback);

    /** Marks an unprepared branch as rollback-only, for example because an asynchronous send was refused. */
    void fail(XaId xid, String reason);

    /**
     * Records a request of a client that replays its branches after it reconnects. If the request was recorded before,
     * an unprepared branch becomes rollback-only, and the callback receives true before the results of later requests.
     *
     * @param request a {@link DuplicateId#sequence} that is the same in a replay
     * @param durable whether the callback waits until a new record is durable, which it otherwise is after the prepare
     */
    void detectReplay(XaId xid, DuplicateId request, boolean durable, Consumer<Boolean> callback);

    /** Reserves capacity, waiting for it like a local commit, and makes a branch with work durable. */
    void prepare(XaId xid, Consumer<XaResult> callback);

    void commit(XaId xid, boolean onePhase, Consumer<XaResult> callback);

    void rollback(XaId xid, Consumer<XaResult> callback);

    /** Discards the outcome of a branch that an operator completed. */
    void forget(XaId xid, Consumer<XaResult> callback);

    /** Lists the prepared and heuristically completed branches that the user may complete. */
    void recover(Consumer<List<XaId>> callback);

    /** Replaces the timeout given to {@link #start}. It counts from the start of the branch. */
    void setTimeout(XaId xid, long timeoutMillis, Consumer<XaResult> callback);

    /** Reports the timeout in milliseconds, or −1 if the branch is unknown. */
    void getTimeout(XaId xid, Consumer<Long> callback);

    /** Rolls back the branches that are still associated or suspended. Call before {@link BrokerSession#close}. */
    void close();
}
