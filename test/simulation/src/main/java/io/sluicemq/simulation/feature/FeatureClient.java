package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.simulation.SimulatedBroker;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One connection, until the broker crashes. */
final class FeatureClient implements SessionListener {

    final ManualLoop loop;
    final BrokerSession session;
    /** Releases what a protocol releases before it closes its session. */
    Runnable beforeClose = () -> {};
    private final SimulatedBroker broker;
    private boolean closed;

    FeatureClient(SimulatedBroker broker, ManualLoop loop) {
        this.broker = broker;
        this.loop = loop;
        SessionSpec spec =
                new SessionSpec("/", UserPrincipal.named("client", UserAccess.ALL), "client", "test", "test", this);
        broker.drive();
        session = this.<BrokerSession>await("a connection", done -> broker.engine.connect(spec, loop, expect(done)));
    }

    /** Sends a request and runs the broker, whose disk must work, until it responds. */
    <T> T await(String description, Consumer<Consumer<T>> request) {
        List<T> results = new ArrayList<>();
        loop.run(() -> request.accept(results::add));
        broker.driveUntil(() -> !results.isEmpty(), 60_000_000_000L);
        unless(results.size() == 1, "%s received %d responses; %s", description, results.size(), broker);
        return results.getFirst();
    }

    /** Returns a callback for a request that fails only if the journal has failed. */
    <T extends @Nullable Object> Callback<T> expect(Consumer<T> success) {
        return Callback.of(success, this::onUnexpected);
    }

    void onUnexpected(BrokerError error) {
        unless(broker.hasFailed(), "a request failed: %s", error);
    }

    /** During a memory alarm, the broker limits the bytes in all transactions together. */
    void onCommitFailed(BrokerError error) {
        if (!(error instanceof BrokerError.LimitReached || error instanceof BrokerError.Overloaded)) {
            onUnexpected(error);
        }
    }

    Completion completion(Runnable success, Consumer<BrokerError> failure) {
        return new Completion(loop) {
            @Override
            protected void complete(@Nullable BrokerError error) {
                if (closed) {
                    return; // a closed connection carries no response
                }
                if (error == null) {
                    success.run();
                } else {
                    failure.accept(error);
                }
            }
        };
    }

    @Override
    public void onCloseRequested(String reason) {
        unless(broker.hasFailed(), "the broker closed a session: %s", reason);
        if (!closed) {
            closed = true;
            loop.execute(() -> {
                beforeClose.run();
                session.close(Callback.always(() -> {}));
            });
        }
    }
}
