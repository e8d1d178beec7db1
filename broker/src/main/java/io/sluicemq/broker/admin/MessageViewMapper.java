package io.sluicemq.broker.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.broker.routing.HeapSizeEstimator;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Converts deliveries to admin API message views. */
final class MessageViewMapper {

    /** Approximate limit on the total {@link #heapBytes} in one response. */
    static final long MAX_BYTES = 16L << 20;

    /** A view is made from at most this much of a chunked body. A longer one is shown as it was encoded. */
    private static final int MAX_LOADED_BYTES = 1 << 20;

    private MessageViewMapper() {}

    /** Passes the view to {@code then}: at once, or after reading the start of a chunked body. */
    static void load(AdminActions.AdminAction<?> action, Delivery delivery, int maxBodyBytes,
            Consumer<MessageView> then, Consumer<BrokerError> failed) {
        action.session().bodies().load(delivery.message(), MAX_LOADED_BYTES, Callback.of(message -> {
            MessageView view;
            try {
                view = of(delivery, message, maxBodyBytes);
            } catch (RuntimeException e) {
                action.guarded(() -> {
                    throw e;
                });
                failed.accept(new BrokerError.Unavailable("cannot decode a message"));
                return;
            }
            action.guarded(() -> then.accept(view));
        }, failed));
    }

    private static MessageView of(Delivery delivery, Message message, int maxBodyBytes) {
        boolean partial = message.bodyBytes() < delivery.message().bodyBytes();
        PortableMessage portable = message.format().toPortable(message);
        byte[] bytes = message.body();
        int from = 0;
        int length = bytes.length;
        if (portable.body() instanceof PortableMessage.Body.Data data) {
            bytes = data.bytes();
            from = data.from();
            length = data.length();
        }
        byte[] shown = Arrays.copyOfRange(bytes, from, from + Math.min(length, maxBodyBytes));
        if (shown.length < length || portable.body() instanceof PortableMessage.Body.Data) {
            // Otherwise the views of one response would keep every complete body in memory.
            portable = new PortableMessage(portable.priority(), portable.properties(), portable.annotations(),
                    portable.headers(), portable.deaths(), new PortableMessage.Body.Data(shown));
        }
        if (partial) {
            length += delivery.message().bodyBytes() - message.bodyBytes();
            Map<String, @Nullable Object> headers = new LinkedHashMap<>(portable.headers());
            headers.keySet().retainAll(message.headers().keySet()); // a decoder may have reported the truncation
            portable = new PortableMessage(portable.priority(), portable.properties(), portable.annotations(), headers,
                    portable.deaths(), new PortableMessage.Body.Data(shown));
        }
        return new MessageView(
                message.format().name(), message.exchange(), message.routingKey(), delivery.redelivered(),
                delivery.deliveryCount(), message.durable(), portable, shown, length, delivery.remaining(),
                message.publishedMillis(), message.deaths());
    }

    /** Estimates the memory of a view. Decoded headers can be many times larger than their encoding. */
    static long heapBytes(MessageView view, Delivery delivery) {
        long decoded = HeapSizeEstimator.ofValue(view.message().headers())
                + HeapSizeEstimator.ofValue(view.message().annotations());
        return view.body().length + Math.max(delivery.message().headerBytes(), decoded / 2); // they are never copied
    }
}
