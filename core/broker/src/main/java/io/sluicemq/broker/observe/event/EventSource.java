package io.sluicemq.broker.observe.event;

import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.admin.BrokerEvent.Field;
import io.sluicemq.api.admin.BrokerEvent.Kind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.MixedKeyMap;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Passes one loop's events to the list of recent events and to the subscribers. Emitting never waits and never calls back. */
@LoopOwned
public final class EventSource {

    /** The header that marks an event message. Its value is the kind, in lower case. */
    public static final String KIND_HEADER = "sluicemq_event";

    private static final int MAX_BLOCKED_PER_CAUSE = 1000;

    /** The clients that subscribe to events. Called on any loop. */
    public interface Subscribers {
        /** @param virtualHost empty for all virtual hosts */
        boolean existIn(String virtualHost);

        void publish(Loop here, BrokerEvent event);

        /** Sends a new subscription the objects that already exist, if its format does that. */
        void replay(String virtualHost, String queue, String bindingKey);
    }

    private final Loop loop;
    private final Consumer<BrokerEvent> recent;
    /** The events of the producers that are still blocked, by cause and then by connection and producer. */
    private final Map<Object, Map<List<String>, BrokerEvent>> blocked = new MixedKeyMap<>();
    private @Nullable Subscribers subscribers;

    public EventSource(Loop loop, Consumer<BrokerEvent> recent) {
        this.loop = loop;
        this.recent = recent;
    }

    public void setSubscribers(Subscribers value) {
        subscribers = value;
    }

    /** Returns whether it is worth building an event that the recent events omit. */
    public boolean isObserved(String virtualHost) {
        return subscribers != null && subscribers.existIn(virtualHost);
    }

    public void emit(Kind kind, String virtualHost, String subject, String text) {
        emit(kind, virtualHost, subject, text, Map.of());
    }

    public void emit(Kind kind, String virtualHost, String subject, String text, Map<Field, Object> fields) {
        emit(new BrokerEvent(loop.currentTimeMillis(), kind, virtualHost, subject, text, fields));
    }

    public void emit(BrokerEvent event) {
        if (event.kind().isKept()) {
            recent.accept(event);
        }
        if (subscribers != null) {
            subscribers.publish(loop, event);
        }
    }

    /** Returns the fields that describe a queue, in a mutable map. */
    public static Map<Field, Object> fieldsOf(QueueSpec queue) {
        return new EnumMap<>(Map.of(
                Field.QUEUE, queue.name(),
                Field.ADDRESS, queue.address(),
                Field.ROUTING_TYPE, queue.routingType().label(),
                Field.DURABLE, queue.durable()));
    }

    /** Emits an event for a producer, once until {@link #onUnblocked} is called with an equal cause. */
    public void onBlocked(
            Object cause, String virtualHost, String address, String connection, String producer, String reason) {
        Map<List<String>, BrokerEvent> producers = blocked.computeIfAbsent(cause, _ -> new MixedKeyMap<>());
        BrokerEvent event = new BrokerEvent(loop.currentTimeMillis(), Kind.PRODUCER_BLOCKED, virtualHost, address, "",
                Map.of(Field.ADDRESS, address, Field.CONNECTION, connection, Field.PRODUCER, producer,
                        Field.REASON, reason));
        if (producers.size() < MAX_BLOCKED_PER_CAUSE
                && producers.putIfAbsent(List.of(connection, producer), event) == null) {
            emit(event);
        }
    }

    public void onUnblocked(Object cause) {
        if (!blocked.isEmpty() && blocked.remove(cause) instanceof Map<List<String>, BrokerEvent> producers) {
            producers.values().forEach(
                    each -> emit(Kind.PRODUCER_UNBLOCKED, each.virtualHost(), each.subject(), "", each.fields()));
        }
    }

    /** Reports a queue's new binding to the exchange of the advisories. */
    public void onSubscribed(String virtualHost, String queue, String bindingKey) {
        if (subscribers != null) {
            subscribers.replay(virtualHost, queue, bindingKey);
        }
    }
}
