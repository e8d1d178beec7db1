package io.sluicemq.protocol.common.consumer;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.ClientError;
import io.sluicemq.protocol.common.connection.ProtocolConnection;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Prepares one consumer's chunked messages of other protocols, and keeps its deliveries in order meanwhile. Every
 * delivery passes through here first, so an encoder sees chunks only in a message of its own format.
 */
@LoopOwned
public final class LargeMessageConverter {

    private static final long MAX_LOADED_BYTES = Runtime.getRuntime().maxMemory() / 4;

    private final ProtocolConnection connection;
    private final MessageFormat target;
    private final Consumer<Delivery> receiver;
    private final Consumer<String> onFailed;

    /** The steps that follow the conversion in progress. */
    private final ArrayDeque<Runnable> waiting = new ArrayDeque<>(0);

    private boolean converting;
    private boolean failed;

    /**
     * @param onFailed receives the reason why a message cannot be converted, and must end the consumer at once. The
     *     receiver then gets that delivery and the later ones unconverted, in order to return them to the queue.
     */
    public LargeMessageConverter(
            ProtocolConnection connection, MessageFormat target, Consumer<Delivery> receiver,
            Consumer<String> onFailed) {
        this.connection = connection;
        this.target = target;
        this.receiver = receiver;
        this.onFailed = onFailed;
    }

    /** Returns whether a message needs this class before it can be encoded in the format. */
    public static boolean isNeeded(Message message, MessageFormat target) {
        return message.chunks() != null && message.format() != target;
    }

    /** Supplies a message that is in the target format or has its body on the heap. */
    private void convert(Message message, BodyStore bodies, Callback<Message> callback) {
        if (message.bodyBytes() > MAX_LOADED_BYTES) {
            callback.onFailure(new BrokerError.Unavailable("its body exceeds " + MAX_LOADED_BYTES + " bytes"));
        } else {
            bodies.load(message, message.bodyBytes(), callback);
        }
    }

    /** Passes a delivery to the receiver, at once unless it or an earlier one must be converted. */
    public void deliver(Delivery delivery) {
        if (converting) {
            // The broker releases a pre-settled body when its consumer is cancelled.
            ChunkedBody chunks = delivery.message().chunks();
            boolean retained = chunks != null && chunks.retain();
            waiting.add(() -> {
                deliver(delivery);
                if (retained) {
                    Objects.requireNonNull(chunks).release();
                }
            });
        } else if (failed || !isNeeded(delivery.message(), target)) {
            receiver.accept(delivery);
        } else {
            start(delivery);
        }
    }

    /** Returns a callback for a drain or cancellation, which runs once the earlier deliveries have been passed on. */
    public Callback<@Nullable Void> inOrder(Callback<@Nullable Void> callback) {
        return Callback.then(
                () -> runInOrder(() -> callback.onSuccess(null)), error -> runInOrder(() -> callback.onFailure(error)));
    }

    private void runInOrder(Runnable step) {
        if (converting) {
            waiting.add(step);
        } else {
            step.run();
        }
    }

    private void start(Delivery delivery) {
        converting = true;
        connection.beginCleanup();
        BodyStore bodies = connection.session().bodies();
        // A later task, because the queue may be dispatching.
        Loop loop = connection.loop();
        convert(delivery.message(), bodies, Callback.of(
                result -> loop.execute(() -> finish(new ConvertedDelivery(delivery, result, bodies))),
                error -> loop.execute(() -> fail(delivery, error))));
    }

    private void fail(Delivery delivery, BrokerError error) {
        String reason = "cannot convert a message in queue '" + delivery.queue() + "' to " + target.name() + ": "
                + ClientError.of(error).description();
        connection.log().log(LogEvent.SESSION_ERROR, "Delivery failed: {}", reason);
        failed = true;
        onFailed.accept(reason);
        finish(delivery);
    }

    private void finish(Delivery delivery) {
        receiver.accept(delivery);
        converting = false;
        while (!converting && !waiting.isEmpty()) {
            waiting.removeFirst().run();
        }
        connection.endCleanup();
    }

    /** Returns the delivery that the broker dispatched, for which the receiver may have got a substitute. */
    public static Delivery unwrap(Delivery delivery) {
        return delivery instanceof ConvertedDelivery converted ? converted.original() : delivery;
    }

    private final class ConvertedDelivery extends ForwardingDelivery {
        private final BodyStore bodies;
        private @Nullable Message message;

        ConvertedDelivery(Delivery original, Message message, BodyStore bodies) {
            super(original);
            this.message = message;
            this.bodies = bodies;
        }

        @Override
        public Message message() {
            return Objects.requireNonNull(message, "the delivery's message was released");
        }

        @Override
        public void releaseMessage() {
            message = null;
            original().releaseMessage();
        }

        @Override
        public void reloadMessage(Loop caller, Consumer<@Nullable Message> callback) {
            Loop owner = connection.loop();
            Consumer<@Nullable Message> reply = result -> owner.send(caller, () -> callback.accept(result));
            caller.send(owner, () -> original().reloadMessage(owner, stored -> {
                if (stored == null) {
                    reply.accept(null);
                } else {
                    convert(stored, bodies, Callback.of(reply::accept, _ -> reply.accept(null)));
                }
            }));
        }

        @Override
        public void settle(Outcome outcome, @Nullable Completion completion) {
            original().settle(outcome, completion);
        }
    }
}
