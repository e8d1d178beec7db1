package io.sluicemq.protocol.stomp;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.topology.Route;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.CommandQueue;
import io.sluicemq.protocol.common.connection.ParkingProducer;
import io.sluicemq.protocol.common.producer.StoredBody;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Publishes a connection's messages. STOMP has no credit, so a message for a full address is parked and only its receipt
 * is withheld. Receipts can therefore overtake each other.
 *
 * <p>Sends and commits pass through a backlog, in which they wait for an earlier commit while the connection's other
 * frames continue.
 */
@LoopOwned
final class StompProducer extends ParkingProducer implements CommandQueue.Handler<StompProducer.Step> {

    record Step(int sizeBytes, Runnable action) {}

    /** A commit that takes longer is assumed to be blocked, and later messages overtake it. */
    private static final long COMMIT_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final int MAX_BLOCKED_COMMITS = 16;
    private static final int COMMIT_BYTES = 256;

    private final StompConnection connection;
    private final StompDestinations destinations;
    private final StompSubscriptions subscriptions;
    private final CommandQueue<Step> backlog;

    /** The transactions whose commit waits in the backlog. */
    private final Set<StompTransaction> committing = new HashSet<>(0);

    /** The bodies of the messages in the backlog, in order. */
    private final ArrayDeque<StoredBody> queuedBodies = new ArrayDeque<>(0);

    /** The latest destination that had one route, and its type. */
    private record Resolved(String name, @Nullable String type, List<Route> routes) {}

    private @Nullable Resolved latest;

    private int pendingCompletions;
    private int blockedCommits;
    private boolean ended;

    StompProducer(StompConnection connection, StompDestinations destinations, StompSubscriptions subscriptions) {
        super(connection, FlowSupport.NONE);
        this.connection = connection;
        this.destinations = destinations;
        this.subscriptions = subscriptions;
        this.backlog = new CommandQueue<>(connection, this);
    }

    void send(StompFrame frame, @Nullable StompTransaction transaction, StompRequest request) {
        StompDestination replyTo = StompDestination.parse(frame.headers().getOrDefault("reply-to", ""));
        if (replyTo.isTemporary()) {
            destinations.toGlobal(replyTo, request, shared -> {
                frame.headers().put("reply-to", shared.toString());
                subscriptions.subscribeImplicitly(replyTo, request, () -> send(frame, transaction, request));
            });
        } else {
            resolve(frame, request, routes -> admit(frame, transaction, routes));
        }
    }

    /** Authorizes, and if necessary creates, the destinations of a SEND frame. */
    void resolve(StompFrame frame, StompRequest request, Consumer<List<Route>> done) {
        String name = frame.required("destination");
        String type = frame.header("destination-type");
        if (latest != null && name.equals(latest.name()) && Objects.equals(type, latest.type())
                && latest.routes().getFirst().isValid()) {
            done.accept(latest.routes());
            return;
        }
        List<Route> routes = new ArrayList<>(1);
        request.forEach(StompDestination.parseList(name, type), (part, next) -> {
            destinations.openRoute(part, frame, request, route -> {
                routes.add(route);
                next.run();
            });
        }, () -> {
            latest = name.indexOf(',') < 0 ? new Resolved(name, type, routes) : null;
            done.accept(routes);
        });
    }

    private void admit(StompFrame frame, @Nullable StompTransaction transaction, List<Route> targets) {
        String receipt = frame.receipt();
        StompSend send = new StompSend(frame, connection);
        Completion completion = completionOf(receipt);
        for (Route route : targets) {
            Message message = send.toMessage(route.current());
            if (backlog.mustWait()) {
                enqueue(message, frame, transaction, completion);
            } else {
                publishOne(frame.stored().attachTo(message), transaction, completion);
            }
        }
        frame.stored().release();
        completion.seal();
    }

    /** A waiting body in the journal counts like one in memory, so that the backlog cannot fill the disk. */
    private void enqueue(Message message, StompFrame frame, @Nullable StompTransaction transaction,
            Completion completion) {
        StoredBody body = frame.stored().newReference();
        queuedBodies.add(body);
        completion.addPending();
        backlog.enqueue(new Step(Math.max(frame.sizeBytes(), body.length()), () -> {
            publishOne(body.attachTo(message), transaction, completion);
            queuedBodies.removeFirst().release();
            completion.succeed(loop());
        }));
    }

    private void publishOne(Message message, @Nullable StompTransaction transaction, Completion completion) {
        if ((transaction == null || transaction.isOpen())
                && publish(message, completion, transaction) instanceof PublishRefusal refusal) {
            completion.addPending();
            completion.fail(loop(), explain(refusal, message));
            if (transaction != null) {
                transaction.rollback(); // its COMMIT may be executed before the error
            }
        }
    }

    /** Returns a completion that sends a receipt or an error. A DISCONNECT frame waits for it, even without a receipt. */
    Completion completionOf(@Nullable String receipt) {
        pendingCompletions++;
        return Completion.of(loop(), error -> {
            if (error == null) {
                connection.sendReceipt(receipt);
            } else {
                connection.fail(receipt, error);
            }
            pendingCompletions--;
            connection.continueClose();
        });
    }

    void commit(StompTransaction transaction, @Nullable String receipt) {
        Completion completion = completionOf(receipt);
        committing.add(transaction);
        backlog.submit(new Step(COMMIT_BYTES, () -> {
            committing.remove(transaction);
            if (transaction.isOpen()) {
                new Commit().start(transaction, completion);
            } else {
                completion.fail(loop(), new BrokerError.Unavailable("a message of the transaction was refused"));
            }
        }));
    }

    /** Keeps later messages behind a commit, unless it is blocked: they may be for other addresses. */
    private final class Commit {
        private boolean blocked;
        private boolean overtaken;

        void start(StompTransaction transaction, Completion completion) {
            backlog.beginRequest();
            Loop.Timer timer = loop().schedule(COMMIT_WAIT_NANOS, () -> {
                blocked = true;
                overtaken = ++blockedCommits <= MAX_BLOCKED_COMMITS;
                if (overtaken) {
                    backlog.endRequest();
                }
            });
            transaction.commit(error -> {
                timer.cancel();
                blockedCommits -= blocked ? 1 : 0;
                if (error == null) {
                    completion.seal();
                } else {
                    completion.fail(loop(), error);
                }
                if (!overtaken) {
                    backlog.endRequest();
                }
            });
        }
    }

    boolean hasIncompleteWork() {
        return pendingCompletions > 0;
    }

    /** Returns whether a message waits for capacity or for the end of an alarm. */
    boolean isBlocked() {
        return parkedMessages() > 0 || blockedCommits > 0 || connection.inbound().hasAlarm();
    }

    void resume() {
        backlog.drain();
    }

    /** Discards the backlog, because the connection has closed. */
    void end() {
        ended = true;
        release();
        backlog.release(() -> {});
        queuedBodies.forEach(StoredBody::release);
        committing.forEach(StompTransaction::rollback);
    }

    @Override
    public int sizeBytes(Step step) {
        return step.sizeBytes();
    }

    @Override
    public void process(Step step) {
        step.action().run();
    }

    @Override
    public boolean isOpen() {
        return !ended;
    }

    @Override
    public boolean isAloneOnConnection() {
        return subscriptions.isEmpty() && targets().size() <= 1;
    }

    /** A later task, because the broker is still processing the publish. */
    @Override
    public void onRejected(BrokerError error) {
        loop().execute(() -> connection.fail(null, error));
    }

    @Override
    public String description() {
        return "STOMP producer";
    }
}
