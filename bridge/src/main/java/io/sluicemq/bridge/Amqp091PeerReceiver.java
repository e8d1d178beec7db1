package io.sluicemq.bridge;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.bridge.Amqp091LinkClient.Content;
import io.sluicemq.api.bridge.BridgeOperations;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.BodyWriter;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.peer.PeerReceiver;
import io.sluicemq.protocol.common.connection.ConnectionReport;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.jspecify.annotations.Nullable;

/**
 * Consumes from the peer's queue or, for an exchange, from a queue that it binds there. AMQP 0-9-1 has no credit: the
 * consumer's prefetch stands for it, and the consumer is replaced when that is far from the credit that is wanted.
 */
@LoopOwned
final class Amqp091PeerReceiver extends Amqp091PeerLink implements PeerReceiver {

    private static final Duration SUBSCRIPTION_EXPIRY = Duration.ofDays(7);

    /** @param content null if the body exceeds the size limit of the connection */
    private record Arrival(long tag, @Nullable Content content, Runnable release) {}

    private final RouteReceiver handler;
    private final Producer producer;
    /** The first waits while its body moves to the journal. */
    private final ArrayDeque<Arrival> arrivals = new ArrayDeque<>(0);
    /** The tags to acknowledge. An acknowledgement acts as credit, so it follows the decision to cancel. */
    private final List<Long> stored = new ArrayList<>(0);

    private Set<Amqp091Address> bindings = Set.of();
    private BridgeOperations.@Nullable Watch interests;
    private @Nullable BodyWriter spill;
    /** Null until a subscription is bound. */
    private @Nullable String queue;
    /** 0 without a consumer. */
    private int prefetch;
    private boolean changing;
    /** Whether a refused message, which stays unacknowledged, uses a part of the consumer's prefetch. */
    private boolean holdsRefused;
    private int storing;
    private int messageBytes = 1024;

    Amqp091PeerReceiver(Amqp091PeerConnection connection, RouteReceiver handler) {
        super(connection, handler);
        this.handler = handler;
        this.producer = new LinkProducer();
    }

    @Override
    void onOpened() {
        if (route.linkQueue() == null && address.queue() instanceof String source) {
            channel().checkNotAutoDelete(source);
        }
        then(() -> handler.onAttach(this, new Attach().setSource(new Source())));
    }

    @Override
    public void start(Attach response, @Nullable String localQueue) {
        if (route.linkQueue() instanceof BridgeQueueSpec topic) {
            interests = peer.operations().watchInterests(topic, all -> subscribe(all.stream()
                    .map(each -> new Amqp091Address(each.exchange(), each.key())).collect(Collectors.toSet())));
        } else if (address.queue() == null) {
            subscribe(Set.of(address));
        } else {
            queue = address.queue();
        }
    }

    private void subscribe(Set<Amqp091Address> wanted) {
        String identity =
                String.join("\n", peer.operations().nodeId(), peer.entry().key(), route.queue(), route.remoteAddress());
        String name = "federation: sluicemq " + UUID.nameUUIDFromBytes(identity.getBytes(UTF_8));
        if (queue == null) {
            channel().declareQueue(name, Map.of("x-expires", SUBSCRIPTION_EXPIRY.toMillis()));
            queue = name;
        }
        wanted.stream().filter(each -> !bindings.contains(each))
                .forEach(each -> channel().bind(name, each.exchange(), Objects.requireNonNullElse(each.key(), "")));
        bindings.stream().filter(each -> !wanted.contains(each))
                .forEach(each -> channel().unbind(name, each.exchange(), requireNonNull(each.key())));
        bindings = wanted;
        handler.onCapacityChanged();
    }

    // ---- credit

    @Override
    public void updateCredit() {
        if (!isOpen() || queue == null) {
            return;
        }
        int wanted = handler.creditChange(0, messageBytes);
        if (!changing && prefetch == 0 && wanted > 0 && storing == 0) {
            prefetch = wanted;
            handler.beforeFlow(new Flow().setLinkCredit(wanted));
            channel().consume(queue, wanted);
            awaitChange();
        } else if (!changing && prefetch > 0 && (holdsRefused || handler.isStopping() || wanted >= 2 * prefetch
                || 2 * (wanted + storing) < prefetch)) {
            prefetch = 0;
            holdsRefused = false;
            channel().cancel();
            awaitChange();
        }
        if (!changing) {
            acknowledgeStored();
        }
    }

    private void awaitChange() {
        changing = true;
        then(() -> {
            changing = false;
            handler.onFlow(new Flow());
            if (prefetch == 0) {
                acknowledgeStored();
            }
            handler.onCapacityChanged();
        });
    }

    private void acknowledgeStored() {
        stored.forEach(channel()::acknowledge);
        stored.clear();
    }

    @Override
    public long remainingCredit() {
        return changing ? 0 : Math.max(0, prefetch - storing);
    }

    @Override
    public void sendFlow() {
        throw new IllegalStateException("only a SluiceMQ peer receives the link's state");
    }

    @Override
    public Producer producer() {
        return producer;
    }

    @Override
    public String blockedOn() {
        return producer.blockedReason() instanceof BlockedReason reason ? ConnectionReport.blockedOn(reason) : "";
    }

    // ---- messages

    @Override
    public void onOversized(long tag, Runnable release) {
        onDelivery(tag, null, release);
    }

    @Override
    public void onDelivery(long tag, @Nullable Content content, Runnable release) {
        if (!isOpen()) {
            release.run();
            return;
        }
        storing++;
        arrivals.add(new Arrival(tag, content, release));
        storeArrivals();
    }

    private void storeArrivals() {
        while (spill == null && arrivals.peek() instanceof Arrival next) {
            Message message;
            try {
                message = decode(next.content);
            } catch (IllegalArgumentException e) {
                handler.onInvalidMessage(new ErrorCondition(AmqpError.DECODE_ERROR, e.getMessage()), takeFirst());
                continue;
            }
            messageBytes = Math.max(message.sizeBytes(), messageBytes - messageBytes / 8);
            if (message.bodyBytes() <= BodyStore.THRESHOLD_BYTES) {
                handler.onMessage(message, 0, takeFirst());
            } else {
                spill = peer.session().bodies().spill(message,
                        Callback.of(chunked -> peer.loop().execute(() -> onSpilled(chunked)), this::onFailed));
            }
        }
    }

    private void onSpilled(Message chunked) {
        spill = null;
        if (isOpen()) {
            handler.onMessage(chunked, 0, takeFirst());
        }
        chunked.releaseBody();
        storeArrivals();
    }

    private Message decode(@Nullable Content received) {
        if (received == null) {
            throw new IllegalArgumentException("a message exceeds the size limit of " + connection.maxBodyBytes
                    + " bytes, which is at most a fifth of limits.connection-memory");
        }
        long limit =
                Math.min(peer.environment().options().maxMessageBytes(), peer.session().producers().maxMessageBytes());
        if (received.body().length > limit) {
            throw new IllegalArgumentException("a message exceeds the size limit of " + limit + " bytes");
        }
        String exchange = received.exchange();
        String key = received.routingKey();
        // The message may have reached the linked topic through another exchange, or by a CC key.
        if (route.linkQueue() instanceof BridgeQueueSpec topic && !topic.includes(exchange, key)) {
            var local = peer.session().addresses().topic(requireNonNull(topic.pattern()));
            exchange = local.exchange();
            key = Objects.requireNonNullElse(local.routingKey(), key);
        }
        return connection.client.codec().decode(new Content(exchange, key, received.properties(), received.body()),
                peer.node());
    }

    /** Removes the first arrival and returns its settlement. The peer requeues a refused message when the link ends. */
    private Consumer<@Nullable DeliveryState> takeFirst() {
        Arrival first = arrivals.remove();
        first.release.run();
        long tag = first.tag;
        return outcome -> {
            storing--;
            if (outcome instanceof Accepted) {
                stored.add(tag);
            } else {
                holdsRefused = true;
            }
        };
    }

    @Override
    void release() {
        acknowledgeStored();
        arrivals.forEach(each -> each.release.run());
        arrivals.clear();
        if (spill != null) {
            spill.abort();
        }
        if (interests != null) {
            interests.close();
        }
    }

    private final class LinkProducer extends Producer {

        LinkProducer() {
            super(peer.loop());
        }

        @Override
        public String description() {
            return "link from " + route.remoteAddress();
        }

        @Override
        protected void onParkedChanged() {
            handler.onCapacityChanged();
        }

        @Override
        public void onRejected(BrokerError error) {
            onFailed(error);
        }

        @Override
        protected void onThrottleChanged(boolean throttled) {
            // The prefetch already follows the local consumers.
        }
    }
}
