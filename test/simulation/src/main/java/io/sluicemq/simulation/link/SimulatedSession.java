package io.sluicemq.simulation.link;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.testkit.ManualLoop;
import java.util.function.Consumer;

/** A client's session with one broker, for which every failed request is a violation. */
abstract class SimulatedSession implements SessionListener {

    final ManualLoop loop;

    /** Null while the client is connecting. */
    BrokerSession session;

    SimulatedSession(SimulatedNode node, ManualLoop loop) {
        this(node, loop, "/");
    }

    SimulatedSession(SimulatedNode node, ManualLoop loop, String virtualHost) {
        this.loop = loop;
        Broker.SessionSpec spec = new Broker.SessionSpec(
                virtualHost, UserPrincipal.named("client", UserAccess.ALL), "client", "test", "test", this);
        // Like a real connection, this one is registered after the tasks that restore the queues.
        loop.execute(() -> node.engine.connect(spec, loop, expect(opened -> session = opened)));
    }

    Completion completion(Consumer<BrokerError> result) {
        return new Completion(loop) {
            @Override
            protected void complete(BrokerError error) {
                result.accept(error);
            }
        };
    }

    static <T> Callback<T> expect(Consumer<T> success) {
        return new Callback<>() {
            @Override
            public void onSuccess(T result) {
                success.accept(result);
            }

            @Override
            public void onFailure(BrokerError error) {
                throw new InvariantViolationError("a client request failed: " + error);
            }
        };
    }

    @Override
    public void onCloseRequested(String reason) {
        throw new InvariantViolationError("the broker closed the client's session: " + reason);
    }

    /** A consumer that the broker must never cancel. */
    abstract static class StrictConsumer implements ConsumerTarget {
        @Override
        public void onCancelled(String reason) {
            throw new InvariantViolationError("the broker cancelled a consumer: " + reason);
        }

        @Override
        public void disconnectSlowConsumer(DisconnectScope scope) {
            onCancelled(TOO_SLOW);
        }

        @Override
        public long sentBytes() {
            return 0;
        }
    }
}
