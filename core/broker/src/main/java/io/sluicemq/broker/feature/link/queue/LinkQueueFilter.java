package io.sluicemq.broker.feature.link.queue;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.routing.RouteFilter;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The filter of a link's queue. It follows the link's configuration and peer, which can change during its lifetime. */
public final class LinkQueueFilter implements RouteFilter {

    /** Decides about the messages of one link queue, on any loop. */
    public interface Rule {

        boolean accepts(Message message);

        /** Adds the link's topics to the {@link Message#linkedTopics} of a message that no queue holds yet. */
        void recordTopics(Message message);

        /**
         * Returns a stored message's {@link io.sluicemq.api.link.LinkDelivery#topics}, or null if it must not be
         * forwarded.
         */
        @Nullable
        List<String> topicsOf(Message message);

        /** Whether the link's configuration rejects a message without topics. Otherwise its route was removed. */
        boolean excludes(Message message);

        /** Whether each queue of the link needs its own copy of a message. */
        boolean needsOwnCopy();
    }

    private final String link;

    /** A recovered queue accepts everything until its link starts, which filters again when it forwards. */
    private final SnapshotRef<@Nullable Rule> rule = new SnapshotRef<@Nullable Rule>(null);

    public LinkQueueFilter(String link) {
        this.link = link;
    }

    /** Call on the topology's loop. */
    public void update(Rule next) {
        rule.publish(next);
    }

    @Override
    public boolean matches(Message message) {
        return !(rule.get() instanceof Rule known) || known.accepts(message);
    }

    @Override
    public void onRouted(Message message) {
        if (rule.get() instanceof Rule known) {
            known.recordTopics(message);
        }
    }

    /** See {@link Rule#topicsOf}. */
    @Nullable
    List<String> topicsOf(Message message) {
        return rule.get() instanceof Rule known ? known.topicsOf(message) : List.of();
    }

    /** See {@link Rule#excludes}. */
    boolean excludes(Message message) {
        return rule.get() instanceof Rule known && known.excludes(message);
    }

    /** Returns whether the queue with the other filter transfers a message for this queue too. */
    @Override
    public boolean isCoveredBy(@Nullable MessageFilter other) {
        return other instanceof LinkQueueFilter first && first.link.equals(link)
                && !(rule.get() instanceof Rule known && known.needsOwnCopy());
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
