package io.sluicemq.broker.engine;

import io.sluicemq.api.Completion;
import io.sluicemq.api.auth.Permission;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.auth.VirtualHostPermissions;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.ResumableSession;
import io.sluicemq.api.session.ResumableSession.Subscription;
import io.sluicemq.api.session.ResumableSession.Will;
import io.sluicemq.api.session.RetainedMessages;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** A connection that holds a resumable session, and uses the core as the MQTT protocol does. */
final class TestResumableClient implements SessionListener {
    static final UserPrincipal ANN = UserPrincipal.named("ann", UserAccess.ALL);

    final TestClient client;
    final RecordingCallback<ResumableSession> opening;
    boolean takenOver;

    TestResumableClient(TestBroker broker, int loop, UserPrincipal user, String id, boolean discard, long expiry) {
        client = new TestClient(broker, broker.loops.get(loop));
        SessionSpec spec = new SessionSpec("/", user, "test", "test", "test", id, false, this);
        client.client = client.<BrokerSession>asks(reply -> broker.engine.connect(spec, client.loop, reply)).result();
        opening = client.asks(
                reply -> client.client.extension(ResumableSession.Opener.class).resume(discard, expiry, reply));
    }

    static TestResumableClient resume(TestBroker broker, String id) {
        return new TestResumableClient(broker, 1, ANN, id, false, ResumableSession.NEVER);
    }

    /** Returns permissions for the topics that start with one word. */
    static UserAccess topicsBelow(String word) {
        return new UserAccess(Map.of(), new VirtualHostPermissions() {
            @Override
            public boolean allows(Permission permission, String name) {
                return name.startsWith(word + ".");
            }

            @Override
            public boolean allowsAllMatching(Permission permission, String bindingKey) {
                return allows(permission, bindingKey);
            }

            @Override
            public List<String> readTopicPatterns() {
                return List.of(word + ".*");
            }
        });
    }

    static Message toTopic(String topic, String text) {
        return TestBroker.persistent("amq.topic", topic, text);
    }

    static Subscription atLeastOnce(String key) {
        return new Subscription("", key, 1);
    }

    ResumableSession state() {
        return opening.result();
    }

    RetainedMessages retained() {
        return client.client.extension(RetainedMessages.class);
    }

    /** Evaluates a call on the connection's loop. */
    <T> T calls(Supplier<T> call) {
        return client.<T>asks(reply -> reply.onSuccess(call.get())).result();
    }

    RecordingCallback<Void> triesToSubscribe(Subscription subscription) {
        return client.asks(reply -> state().subscribe(subscription, reply));
    }

    /** Returns the subscription's queue. */
    String subscribes(Subscription subscription) {
        triesToSubscribe(subscription).result();
        return state().queueOf(subscription);
    }

    TestConsumer receives(Subscription subscription) {
        return client.consumes(subscribes(subscription), 100);
    }

    void unsubscribes(Subscription subscription) {
        client.<Void>asks(reply -> state().unsubscribe(subscription, () -> reply.onSuccess(null))).result();
    }

    RecordingCallback<Void> publishesOnce(Message message, int id) {
        return client.asks(reply -> {
            Completion completion = client.completion(reply);
            state().publishOnce(message, id, completion, new TestProducer(client.loop));
            completion.seal();
        });
    }

    void disconnects() {
        disconnects(ResumableSession.NEVER, null);
    }

    void disconnects(long expiryMillis, Will will) {
        client.<Void>asks(reply -> state().close(expiryMillis, will, () -> reply.onSuccess(null))).result();
        client.closes();
    }

    @Override
    public void onTakenOver() {
        takenOver = true;
    }

    @Override
    public void onCloseRequested(String reason) {
        throw new AssertionError("unexpected close request: " + reason);
    }
}
