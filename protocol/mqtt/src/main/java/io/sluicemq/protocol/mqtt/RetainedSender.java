package io.sluicemq.protocol.mqtt;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.ResumableSession;
import io.sluicemq.api.session.RetainedMessages;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Sends the retained messages of new subscriptions (MQTT 5.0 §3.3.1.3). The session's queue waits meanwhile, so that a
 * retained message never follows a newer one. The session stores where an interrupted search must continue.
 */
@LoopOwned
final class RetainedSender {
    private static final String PREFIX = "t";

    private static final class Search {
        final String key;
        final DeliveryTracker.Match match;
        /** The topics of the messages that the client does not have yet, in ascending order. */
        final Set<String> unacknowledged = new LinkedHashSet<>();

        final ArrayDeque<Message> unsent = new ArrayDeque<>(0);
        @Nullable
        String next;

        Search(String key, String from, DeliveryTracker.Match match) {
            this.key = key;
            this.next = from;
            this.match = match;
        }
    }

    private final MqttConnection connection;
    private final ResumableSession state;
    private final DeliveryTracker deliveries;
    private final Runnable resume;
    /** The searches with messages to send, by binding key, and those with messages in flight. */
    private final LinkedHashMap<String, Search> searches = new LinkedHashMap<>(0);

    private final Set<Search> sent = new HashSet<>(0);
    private boolean waiting;
    private boolean closed;

    /** @param resume must call {@link #send} again */
    RetainedSender(MqttConnection connection, ResumableSession state, DeliveryTracker deliveries, Runnable resume) {
        this.connection = connection;
        this.state = state;
        this.deliveries = deliveries;
        this.resume = resume;
    }

    void add(String key, String from, DeliveryTracker.Match match) {
        remove(key);
        searches.put(key, new Search(key, from, match));
    }

    void remove(String key) {
        if (searches.remove(key) instanceof Search search) {
            while (!search.unsent.isEmpty()) {
                release(search.unsent.removeFirst());
            }
        }
    }

    private void release(Message message) {
        connection.session().producers().addBufferedBytes(-message.memoryBytes());
        message.releaseBody();
    }

    /** @param subscriptions returns null for a binding key that has no subscription */
    void restore(Function<String, DeliveryTracker.@Nullable Match> subscriptions) {
        for (String name : state.values().keySet()) {
            if (name.startsWith(PREFIX)) {
                String[] parts = name.substring(PREFIX.length()).split("\0", 2);
                state.remove(name);
                if (subscriptions.apply(parts[0]) instanceof DeliveryTracker.Match match) {
                    add(parts[0], parts[1], match);
                }
            }
        }
    }

    boolean isIdle() {
        return searches.isEmpty();
    }

    /** Sends as much as the client accepts. Returns whether nothing remains. */
    boolean send() {
        while (!waiting && !searches.isEmpty()) {
            Search search = searches.firstEntry().getValue();
            if (search.unsent.isEmpty() && search.next instanceof String from) {
                waiting = true;
                connection.session().retained().find(search.key, from, batch -> onFound(search, batch));
            } else if (search.unsent.isEmpty()) {
                searches.remove(search.key);
            } else if (!deliveries.canSend()) {
                break;
            } else if (!connection.output().isWritable()) {
                waiting = true;
                connection.output().whenWritable(this::resumeLater);
            } else {
                send(search, search.unsent.removeFirst());
            }
        }
        return isIdle();
    }

    private void send(Search search, Message message) {
        String topic = message.routingKey();
        sent.add(search);
        deliveries.send(message, MqttMessageFormat.toMqtt(message), null, search.match, () -> {
            search.unacknowledged.remove(topic);
            if (search.unacknowledged.isEmpty()) {
                sent.remove(search);
            }
        });
        release(message);
    }

    private void onFound(Search search, RetainedMessages.Batch batch) {
        search.next = batch.next();
        for (Message message : batch.messages()) {
            if (closed || searches.get(search.key) != search || TopicNames.isHidden(message.routingKey(), search.key)) {
                message.releaseBody();
            } else {
                connection.session().producers().addBufferedBytes(message.memoryBytes());
                search.unacknowledged.add(message.routingKey());
                search.unsent.add(message);
            }
        }
        resumeLater();
    }

    private void resumeLater() {
        connection.loop().execute(() -> {
            waiting = false;
            resume.run();
        });
    }

    void close() {
        closed = true;
        sent.addAll(searches.values());
        for (Search search : sent) {
            String from = search.unacknowledged.stream().findFirst().orElse(search.next);
            if (from != null && connection.keepsSession()) {
                var _ = state.put(PREFIX + search.key + "\0" + from, 0, null); // a new SUBSCRIBE would send them too
            }
            remove(search.key);
        }
    }
}
