package io.sluicemq.protocol.amqp010;

import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.Loop;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The names of the attached sessions, which must be unique per user (spec, session.attach). Qpid JMS relies on this to
 * detect a duplicate client ID. The state is confined to the home loop; the methods may be called on any loop.
 */
final class SessionNameRegistry {

    /** A session's identity. {@code name} has one character per byte. */
    record Key(String virtualHost, String user, String name) implements Comparable<Key> {
        @Override
        public int compareTo(Key other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    private final Loop home;
    private final Map<Key, Integer> attachments = new HashMap<>();

    SessionNameRegistry(Loop home) {
        this.home = home;
    }

    /** Counts an attachment until {@link #remove}, and reports on {@code caller} whether it is the only one. */
    void add(Key key, Loop caller, Consumer<Boolean> result) {
        home.execute(() -> {
            boolean unique = attachments.merge(key, 1, Integer::sum) == 1;
            caller.execute(() -> result.accept(unique));
        });
    }

    void remove(Key key) {
        home.execute(() -> {
            attachments.merge(key, -1, Integer::sum);
            attachments.remove(key, 0);
        });
    }
}
