package io.sluicemq.simulation.drain;

import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.Permit;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.simulation.drain.DrainPlan.Flow;
import io.sluicemq.simulation.drain.DrainPlan.Identity;
import io.sluicemq.simulation.link.SimulatedNode;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;

/**
 * A client's connection. As on a socket, its commands arrive in order, and only while the permit allows reading, so an
 * acknowledgement can wait behind a publish. A failed request or a disconnection is a violation.
 */
final class DrainConnection implements SessionListener {

    private record Command(int bytes, Runnable action) {}

    final ManualLoop loop;
    final Flow flow;

    /** Null until the first command runs. */
    BrokerSession session;

    private final Deque<Command> socket = new ArrayDeque<>();
    private final boolean consumes;
    private Permit permit;
    private int requests;
    private int producers;
    private boolean readScheduled;
    private boolean socketClosed;
    private boolean ended;

    DrainConnection(SimulatedNode node, Identity identity, String name, Flow flow, boolean consumes) {
        this.loop = node.pickLoop();
        this.flow = flow;
        this.consumes = consumes;
        SessionSpec spec = new SessionSpec(identity.virtualHost(), UserPrincipal.named(identity.user(), UserAccess.ALL),
                identity.host() + ":1 -> broker " + name, "test", "test", "", false, this, identity.application());
        loop.execute(() -> node.engine.connect(spec, loop, expect(opened -> {
            session = opened;
            scheduleRead();
        })));
    }

    private static <T> Callback<T> expect(Consumer<T> success) {
        return Callback.of(success, error -> {
            throw new InvariantViolationError("a request failed: " + error);
        });
    }

    void write(Runnable command) {
        write(0, command);
    }

    void write(int bytes, Runnable command) {
        socket.add(new Command(bytes, command));
        scheduleRead();
    }

    <T> void request(Consumer<Callback<T>> request, Consumer<T> then) {
        requests++;
        write(() -> request.accept(expect(result -> {
            requests--;
            then.accept(result);
        })));
    }

    /** Ends the connection without a close command. Like a protocol, it first processes the commands that it has read. */
    void closeSocket() {
        socketClosed = true;
        write(this::end);
        session.producers().inputReport().onPeerClosed(true);
    }

    private void end() {
        socket.clear();
        if (!ended) {
            ended = true;
            session.close(Callback.always(() -> {}));
        }
    }

    boolean isIdle() {
        return requests == 0 && socket.isEmpty();
    }

    Permit permit() {
        return permit;
    }

    void onProducerOpened() {
        producers++;
    }

    private void scheduleRead() {
        if (!readScheduled && session != null && !socket.isEmpty()) {
            readScheduled = true;
            loop.execute(this::read);
        }
    }

    private void read() {
        int left = permit.readBytes();
        if (left > 0) {
            while (left > 0 && permit.readBytes() > 0 && socket.poll() instanceof Command next) {
                left -= next.bytes;
                next.action.run();
            }
            if (!ended) {
                session.producers().inputReport().onBatchProcessed();
                session.producers().inputReport().onReadProcessed();
            }
        }
        readScheduled = false;
        onPermit(permit);
    }

    @Override
    public void onPermit(Permit next) {
        permit = next;
        if (session != null && next.readBytes() > 0) {
            scheduleRead();
        }
    }

    @Override
    public boolean consumes() {
        return consumes;
    }

    @Override
    public int producerCount() {
        return producers;
    }

    @Override
    public boolean requestsTimeOut() {
        return flow == Flow.IRREVOCABLE_CREDIT;
    }

    @Override
    public void onCloseRequested(String reason) {
        InvariantViolationError.unless(socketClosed, "the broker closed %s: %s", session, reason);
        end();
    }
}
