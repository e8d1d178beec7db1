package io.sluicemq.broker.queue.options;

import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.SnapshotRef;
import java.util.function.Predicate;

/** The filter of a link's queue. It follows the link's configuration and peer, which can change during its lifetime. */
public final class BridgeQueueFilter implements MessageFilter {

    /** A recovered queue accepts everything until its link starts, which filters again when it forwards. */
    private final SnapshotRef<Predicate<Message>> rule = new SnapshotRef<>(message -> true);

    /** Call on the topology's loop. */
    public void update(BridgeQueueSpec spec) {
        rule.publish(spec::accepts);
    }

    @Override
    public boolean matches(Message message) {
        return rule.get().test(message);
    }

    @Override
    public long cost(Message message) {
        return message.routingKey().length();
    }

    @Override
    public String text() {
        return "link";
    }
}
