package io.sluicemq.broker.session;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.ResumableSession.Will;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.vhost.BrokerQueueOwner;
import io.sluicemq.broker.vhost.VirtualHost;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the wills of one virtual host, which were authorized when their connections closed. A will has no
 * connection on which it could wait, so it is deferred if its address stays full. Owned by the host's home loop.
 */
@LoopOwned
public final class WillPublisher implements Consumer<Will>, ServerSession.AdminListener {
    private static final Duration MAX_BLOCKED = Duration.ofSeconds(1);

    private final SessionRegistry registry;
    private final VirtualHost host;
    /** Open while a will is pending. */
    private @Nullable ServerSession session;

    private int pending;

    public WillPublisher(SessionRegistry registry, VirtualHost host) {
        this.registry = registry;
        this.host = host;
    }

    @Override
    public void accept(Will will) {
        if (session == null) {
            UserPrincipal broker = UserPrincipal.named(BrokerQueueOwner.USER, UserAccess.ALL);
            session = registry.openUnlimited(new SessionSpec(host.name(), broker, "wills", "MQTT", "", this), host);
            session.producers().deferBlockedPublishes(MAX_BLOCKED);
        }
        ServerSession current = session;
        pending++;
        Completion completion = Completion.of(current.loop(), error -> {
            current.context().counters.add(Counter.DROPPED_WILLS, error == null ? 0 : 1);
            current.loop().execute(() -> onCompleted(current));
        });
        Runnable publish = () -> {
            if (will.retained()) {
                current.retained().put(will.message(), completion);
            }
            if (current.producers().publish(will.message(), completion) instanceof PublishRefusal) {
                current.context().counters.increment(Counter.DROPPED_WILLS);
            }
            completion.seal();
        };
        if (will.retained() && !current.retained().exists()) {
            current.retained().create(Callback.always(publish));
        } else {
            publish.run();
        }
    }

    private void onCompleted(ServerSession current) {
        if (--pending == 0) {
            session = null;
            current.close(Callback.always(() -> {}));
        }
    }

    @Override
    public void onCloseRequested(String reason) {
        // The session closes after its last will.
    }

    @Override
    public void onResourceAlarm(String reason) {
        // The memory of a will is already in use.
    }

    @Override
    public void onResourceAlarmCleared() {
        // See onResourceAlarm.
    }
}
