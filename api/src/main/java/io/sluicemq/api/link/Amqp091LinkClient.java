package io.sluicemq.api.link;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.base.Loop;
import io.sluicemq.base.resource.Share;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The AMQP 0-9-1 client of bridges and federations. No method blocks. The requests of a channel run in order, and every
 * callback runs on the connection's event loop, in a later task.
 */
public interface Amqp091LinkClient {

    /** Starts one attempt, which has a timeout. */
    Connection connect(LinkUrl url, LinkPeerConfig peer, String name, Share memory, Loop loop,
            ConnectionListener listener);

    Codec codec();

    /** Returns the memory for the bodies of all links in a local virtual host. */
    Share memory(String virtualHost);

    /** Returns the size limit of an outgoing body, which the client keeps on the heap as a whole. */
    int maxBodyBytes(Share memory);

    /** @param properties the property flags and properties of a content header (§4.2.6.1) */
    @SuppressWarnings("ArrayRecordComponent") // the arrays are passed on, and never compared
    record Content(String exchange, String routingKey, byte[] properties, byte[] body) {}

    /** Converts between the broker's messages and those of the peer. */
    interface Codec {

        MessageFormat format();

        /**
         * Returns the content to publish. Its body is empty if the message has chunks.
         *
         * @param message the delivery's message, or the result of converting its large body
         */
        Content encode(LinkDelivery delivery, Message message, String exchange, String routingKey);

        /** @throws IllegalArgumentException if the properties are invalid */
        Message decode(Content content, String peerNode, boolean keepUserId);
    }

    interface ConnectionListener {

        void onOpened();

        /** @param refused whether the peer rejected the login or the virtual host */
        void onClosed(String reason, boolean refused);
    }

    interface Connection {

        /** Opens a channel with publisher confirms. */
        Channel openChannel(ChannelListener listener);

        /** Closes the connection, after the channels that are closing. Call it even after a failure. */
        void close();
    }

    interface ChannelListener {

        /**
         * Reports a delivery. A body above {@link io.sluicemq.api.message.BodyStore#THRESHOLD_BYTES} is not in the
         * content, and follows in calls of {@link #onBodyPiece}.
         *
         * @param release must run once the bytes are accounted for, because the connection reads only a bounded amount ahead
         */
        default void onDelivery(long tag, Content content, long bodyBytes, Runnable release) {
            release.run();
        }

        default void onBodyPiece(byte[] piece, Runnable release) {
            release.run();
        }

        /** Reports that a request has failed, or that the peer has ended the channel or its consumer. May be repeated. */
        void onFailed(String reason);
    }

    enum Confirmation {
        ACCEPTED,
        UNROUTABLE,
        REJECTED
    }

    interface Channel {

        /** Fails the channel if the queue does not exist. */
        void checkQueue(String queue);

        /** Declares a durable queue on the peer, unless a queue with that name and any settings exists. */
        void declareIfMissing(String queue, Map<String, @Nullable Object> arguments);

        /** Declares a durable queue on the peer. */
        void declareQueue(String queue, Map<String, Object> arguments);

        void bind(String queue, String exchange, String key);

        void unbind(String queue, String exchange, String key);

        /**
         * Starts a consumer with a priority below that of the peer's own consumers, and then cancels the previous one.
         *
         * @param prefetch 0 only cancels
         */
        void replaceConsumer(String queue, int prefetch);

        void acknowledge(long tag);

        void publish(Content content, Consumer<Confirmation> confirmed);

        /** Runs a task after the earlier requests have succeeded. */
        void then(Runnable task);

        /** The peer requeues the unacknowledged deliveries. */
        void close();
    }
}
