package io.sluicemq.broker.admin;

import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.broker.routing.HeapSizeEstimator;
import java.util.Arrays;

/** Converts deliveries to admin API message views. */
final class MessageViewMapper {

    /** Approximate limit on the total {@link #heapBytes} in one response. */
    static final long MAX_BYTES = 16L << 20;

    private MessageViewMapper() {}

    static MessageView of(Delivery delivery, int maxBodyBytes) {
        Message message = delivery.message();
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
