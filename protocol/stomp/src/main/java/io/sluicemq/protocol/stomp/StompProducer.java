package io.sluicemq.protocol.stomp;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.topology.PublishDestination;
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
 * <p>Sends and commits pass through a backlog, in which they wait for a resource alarm or an earlier commit while the
 * connection's other frames continue.
 */
@LoopOwned
final class StompProducer extends ParkingProducer implements CommandQueue.Handler<StompProducer.Step> {

    /** @param target null for a commit */
    record Step(@Nullable PublishDestination target, boolean transactional, int sizeBytes, Runnable action) {}

    /** A commit that takes longer is assumed to be blocked, and later messages overtake it. */
    private static final long COMMIT_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final int MAX_BLOCKED_COMMITS = 16;
    private static final int COMMIT_BYTES = 256;
    private static final int MAX_CACHED_NAME_CHARACTERS = 300;

    private final StompConnection connection;
    private final StompDestinations destinations;
    private final StompSubscriptions subscriptions;
    private final CommandQueue<Step> backlog;

    /** The transactions whose commit waits in the backlog. */
    private final Set<StompTransaction> committing = new HashSet<>(0);

    /** The bodies of the messages in the backlog, in order. */
    private final ArrayDeque<StoredBody> parkedBodies = new ArrayDeque<>(0);

    // The latest destination, and what it resolved to.
    private String destination = "";
    private @Nullable String routingType;
    private List<Route> routes = List.of();

    private int pendingCompletions;
    private int blockedCommits;
    private long backlogStoredBytes;
    private boolean ended;

    StompProducer(StompConnection connection, StompDestinations destinations, StompSubscriptions subscriptions) {
        super(connection, FlowSupport.NONE);
        this.connection = connection;
        this.destinations = destinations;
        this.subscriptions = subscriptions;
        this.backlog = new CommandQueue<>(connection, this);
    }

    void send(StompFrame frame, @Nullable StompTransaction transaction, StompRequest request) {
        if (frame.header("reply-to") instanceof String text && StompDestination.parse(text).isTemporary()) {
            StompDestination replyTo = StompDestination.parse(text);
            destinations.toShared(replyTo, request, shared -> subscriptions.subscribeImplicitly(replyTo, request, () -> {
                frame.headers().put("reply-to", shared.toString());
                send(frame, transaction, request);
            }));
            return;
        }
        String name = frame.required("destination");
        String type = frame.header("destination-type");
        if (name.equals(destination) && Objects.equals(type, routingType) && areValid(routes)) {
            admit(frame, transaction, routes);
            return;
        }
        List<StompDestination> parts = StompDestination.parseList(name, type);
        resolve(parts, new ArrayList<>(parts.size()), frame, request, found -> {
            destination = name.length() <= MAX_CACHED_NAME_CHARACTERS ? name : "";
            routingType = type;
            routes = destination.isEmpty() ? List.of() : found;
            admit(frame, transaction, found);
        });
    }

    private static boolean areValid(List<Route> routes) {
        for (int i = 0; i < routes.size(); i++) {
            if (!routes.get(i).isValid()) {
                return false;
            }
        }
        return true;
    }

    /** Opens one route at a time. Each continues in a later task, so that a long list cannot overflow the stack. */
    private void resolve(
            List<StompDestination> parts, List<Route> found, StompFrame frame, StompRequest request, Consumer<List<Route>> done) {
        destinations.openRoute(parts.get(found.size()), frame, request, route -> {
            found.add(route);
            if (found.size() == parts.size()) {
                done.accept(found);
            } else {
                request.later(() -> resolve(parts, found, frame, request, done));
            }
        });
    }

    private void admit(StompFrame frame, @Nullable StompTransaction transaction, List<Route> targets) {
        String receipt = frame.receipt();
        StompSend send = new StompSend(frame, connection);
        Completion completion = completionOf(receipt);
        for (int i = 0; i < targets.size(); i++) {
            PublishDestination target = targets.get(i).current();
            Message message = send.toMessage(target);
            if (backlog.mustWait() || hasAlarm(target, transaction != null)) {
                park(target, message, frame, transaction, completion);
            } else {
                publishOne(frame.stored().attachTo(message), transaction, completion);
            }
        }
        frame.stored().release();
        completion.seal();
    }

    /** A waiting body in the journal counts like one in memory, so that an alarm cannot make the client fill the disk. */
    private void park(PublishDestination target, Message message, StompFrame frame, @Nullable StompTransaction transaction,
            Completion completion) {
        StoredBody body = frame.stored().share();
        parkedBodies.add(body);
        completion.addPending();
        backlog.park(new Step(target, transaction != null, frame.sizeBytes(), () -> {
            backlogStoredBytes -= body.length();
            if (transaction == null || transaction.isOpen()) {
                publishOne(body.attachTo(message), transaction, completion);
            }
            parkedBodies.removeFirst().release();
            completion.succeed(loop());
        }));
        backlogStoredBytes += body.length();
        connection.inbound().onHeaderParked(backlogStoredBytes);
    }

    private void publishOne(Message message, @Nullable StompTransaction transaction, Completion completion) {
        if (publish(message, completion, transaction) instanceof PublishRefusal refusal) {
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
        return new Completion(loop()) {
            @Override
            protected void complete(@Nullable BrokerError error) {
                if (error == null) {
                    connection.sendReceipt(receipt);
                } else {
                    connection.fail(receipt, error);
                }
                pendingCompletions--;
                connection.continueClose();
            }
        };
    }

    void commit(StompTransaction transaction, @Nullable String receipt) {
        Completion completion = completionOf(receipt);
        committing.add(transaction);
        backlog.submit(new Step(null, true, COMMIT_BYTES, () -> {
            committing.remove(transaction);
            if (transaction.isOpen()) {
                new Commit(completion).start(transaction);
            } else {
                completion.fail(loop(), new BrokerError.Unavailable("a message of the transaction was refused"));
            }
        }));
    }

    /** Keeps later messages behind a commit, unless it is blocked: they may be for other addresses. */
    private final class Commit {
        private final Completion completion;
        private boolean blocked;
        private boolean overtaken;

        Commit(Completion completion) {
            this.completion = completion;
        }

        void start(StompTransaction transaction) {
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
        parkedBodies.forEach(StoredBody::release);
        committing.forEach(StompTransaction::rollback);
    }

    private boolean hasAlarm(PublishDestination target, boolean transactional) {
        return connection.inbound().isBlockedByAlarm(target.exchange(), StompSend.keyOf(target), transactional);
    }

    @Override
    public boolean isBlocked(Step step) {
        return step.target() != null && hasAlarm(step.target(), step.transactional());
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
    public void onReleased() {
        // A pending commit keeps the broker session open by itself.
    }

    @Override
    public boolean isOpen() {
        return !ended;
    }

    @Override
    protected void onFlowChanged(boolean active) {
        // A STOMP client cannot be asked to stop.
    }

    @Override
    protected boolean isAloneOnConnection() {
        return subscriptions.isEmpty() && targets().size() <= 1;
    }

    @Override
    protected void close(BrokerError error) {
        onRejected(error);
    }

    /** A later task, because the broker is still processing the publish. */
    @Override
    public void onRejected(BrokerError error) {
        loop().execute(() -> connection.fail(null, error));
    }

    @Override
    public boolean waitsForAlarms() {
        return true;
    }

    @Override
    public String description() {
        return "STOMP producer";
    }
}
