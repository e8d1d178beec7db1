package io.sluicemq.api;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One client connection's session in a virtual host. All calls and callbacks run on the connection's event loop. No
 * method may be called after {@link #close}.
 *
 * <p>A request fails with {@link BrokerError.AccessRefused} if the user lacks the {@link Permission}. Lookups (find,
 * describe) need no permission.
 */
@LoopOwned
public interface BrokerSession {

    /** Result of {@link #publish}: the exchange does not exist. */
    int NO_EXCHANGE = -1;

    /** Result of {@link #publish}: the exchange is reachable only through bindings. */
    int INTERNAL_EXCHANGE = -2;

    /** Result of {@link #publish}: access is denied; {@link #checkPublishAccess} returns the reason. */
    int NO_ACCESS = -3;

    /** Name prefix of temporary topics. The names are unguessable, so any client that knows one may use it. */
    String TEMPORARY_TOPIC_PREFIX = "temporary-topic-";

    Loop loop();

    String virtualHost();

    /**
     * Counts a new channel (AMQP 1.0 session) against the limits. Report its closing with {@link #onChannelsChanged}.
     *
     * @return the error if the channel is not allowed, otherwise null
     */
    default @Nullable BrokerError openChannel() {
        onChannelsChanged(1);
        return null;
    }

    /** Adjusts this client's count of open channels (AMQP 1.0 sessions). */
    void onChannelsChanged(int delta);

    // ---- topology

    /** Declares an exchange, or checks that the existing one is equivalent. */
    void declareExchange(ExchangeSpec spec, Callback<@Nullable Void> callback);

    /** Checks that an exchange exists. */
    void findExchange(String name, Callback<@Nullable Void> callback);

    /** Looks up an exchange's declaration; fails with {@link BrokerError.NotFound} if it does not exist. */
    void describeExchange(String name, Callback<ExchangeSpec> callback);

    void deleteExchange(String name, boolean ifUnused, Callback<@Nullable Void> callback);

    void bind(BindingSpec binding, Callback<@Nullable Void> callback);

    /** Removes a binding; succeeds even if it does not exist. */
    void unbind(BindingSpec binding, Callback<@Nullable Void> callback);

    /** Checks whether a queue is bound to an exchange. A null queue or routing key matches any. */
    void isBound(String exchange, @Nullable String queue, @Nullable String routingKey, Callback<BindingStatus> callback);

    /** Declares a queue, or checks that the existing one is equivalent. An empty name requests a generated one. */
    void declareQueue(QueueSpec spec, Callback<QueueStatus> callback);

    /**
     * Atomically declares a subscription queue and binds it to an exchange. Fails with {@link BrokerError.NotFound},
     * declaring nothing, if the exchange does not exist. Because the protocol chooses the queue name, the user needs
     * only read permission on the exchange.
     */
    void declareBoundQueue(QueueSpec spec, String exchange, String routingKey, Callback<QueueStatus> callback);

    /** Checks that a queue exists and is not locked by another connection. */
    void findQueue(String name, Callback<QueueStatus> callback);

    /** Looks up a queue's declaration, even if the queue is locked; fails with {@link BrokerError.NotFound}. */
    void describeQueue(String name, Callback<QueueSpec> callback);

    /** Returns the dead-letter settings currently configured for an address. */
    default DeadLetterSettings deadLetterSettings(String address) {
        return DeadLetterSettings.NONE;
    }

    /** Deletes a queue; the result is the number of messages deleted with it. */
    void deleteQueue(String name, boolean ifUnused, boolean ifEmpty, Callback<Long> callback);

    /** Removes all ready messages; the result is the number removed. */
    void purgeQueue(String name, Callback<Long> callback);

    // ---- publishing

    /**
     * Routes a message and passes it to every matching queue. Each queue adds one pending step to {@code completion},
     * which succeeds when the queue accepts the message and fails if it rejects it. The caller seals the completion.
     *
     * @param completion null if no confirm is needed
     * @param producer the producer to throttle when consumers lag; may be null
     * @return the number of matching queues, or {@link #NO_EXCHANGE}, {@link #INTERNAL_EXCHANGE} or {@link #NO_ACCESS}
     */
    int publish(Message message, @Nullable Completion completion, @Nullable Producer producer);

    /**
     * Returns the lower of the user's and the virtual host's current message size limits, or {@link Long#MAX_VALUE}.
     * The protocol measures the size, rejects a larger message as early as possible and calls {@link #onMessageTooLarge}.
     */
    default long maxMessageBytes() {
        return Long.MAX_VALUE;
    }

    /** Counts and logs a message that was rejected for exceeding {@link #maxMessageBytes}. */
    default void onMessageTooLarge() {}

    /** Publishes without a producer to throttle. */
    default int publish(Message message, @Nullable Completion completion) {
        return publish(message, completion, null);
    }

    /**
     * Checks the user's permission to publish. For the default exchange, the routing key names the address.
     *
     * @param routingKey null for any
     * @return the error if access is denied, otherwise null
     */
    default @Nullable BrokerError checkPublishAccess(String exchange, @Nullable String routingKey) {
        return null;
    }

    /** Returns 0 if the exchange accepts publishes, otherwise {@link #NO_EXCHANGE} or {@link #INTERNAL_EXCHANGE}. */
    int checkExchange(String exchange);

    /**
     * Returns whether the event loops that receive publishes are backlogged. If so, the caller stops reading until
     * {@code resume} runs, once, on this loop. Otherwise {@code resume} is not retained.
     */
    boolean congested(Runnable resume);

    /**
     * Adjusts the bytes that the protocol buffers for this client, such as parked frames and partial messages. They
     * count as message memory; {@link #close} releases any remainder.
     */
    default void addBufferedBytes(long deltaBytes) {}

    /** Returns this client's fair share of {@linkplain #addBufferedBytes buffered} bytes. */
    default long fairShareBytes() {
        return Long.MAX_VALUE;
    }

    /**
     * Reserves memory for a large incoming message. Requests are granted in order, when no memory alarm is active and
     * earlier reservations leave enough capacity.
     *
     * @param granted runs on this loop, possibly immediately; never after the reservation is released
     */
    default Reservation reserve(long bytes, Runnable granted) {
        granted.run();
        return () -> {};
    }

    /** A pending or granted memory reservation. */
    interface Reservation {

        /** Releases the memory or cancels the request. Call exactly once. */
        void release();
    }

    /**
     * Starts credit-based flow control for a producer's publishes to an exchange and routing key. Every publish by the
     * producer spends one message of credit, regardless of its destination.
     *
     * @throws IllegalStateException if the producer already has open credits
     */
    ProducerCredits openCredit(String exchange, String routingKey, Producer producer,
            ProducerCredits.Listener listener);

    Transaction beginTransaction();

    // ---- consuming

    void subscribe(ConsumerSpec spec, ConsumerTarget target, Callback<ConsumerHandle> callback);

    /**
     * Fetches the message at the head of a queue; the result is null if none is ready.
     *
     * @param settled whether the message is acknowledged automatically
     */
    void get(String queue, boolean settled, Callback<@Nullable Delivery> callback);

    /**
     * Opens a direct reply-to address. Messages published to its name through the default exchange go straight to
     * {@code target}, pre-settled and without a queue.
     */
    ReplyAddress openReplyAddress(ConsumerTarget target);

    /** Checks whether any client has this reply address open. */
    void findReplyAddress(String name, Callback<Boolean> callback);

    /**
     * Drops blocked publishes, failing their completions with {@link BrokerError.Unavailable}, and fails blocked
     * commits. A closing connection calls this before it waits for outstanding confirms.
     */
    default void abortBlockedPublishes() {}

    /**
     * Closes the session and deletes its exclusive queues. Cancel all consumers and settle all deliveries first. The
     * callback runs once the effects are visible to other clients.
     */
    void close(Callback<@Nullable Void> callback);

    /** A direct reply-to address, owned by the client's event loop. */
    interface ReplyAddress {

        String PREFIX = "amq.rabbitmq.reply-to.";

        String name();

        /** See {@link ConsumerHandle#written}. Replies beyond a fixed limit of unwritten bytes are dropped and counted. */
        void written(long bytes);

        void close();
    }

    /**
     * An exchange declaration.
     *
     * @param type the exchange type, such as {@code topic}
     * @param internal whether the exchange is reachable only through bindings
     */
    record ExchangeSpec(
            String name,
            String type,
            boolean durable,
            boolean autoDelete,
            boolean internal,
            Map<String, @Nullable Object> arguments) {}

    /** A queue declaration. An exclusive queue is private to its connection and is deleted when that closes. */
    record QueueSpec(
            String name, boolean durable, boolean exclusive, boolean autoDelete, Map<String, @Nullable Object> arguments) {

        /**
         * Boolean argument that marks an auto-created queue. Redeclaring such a queue compares only the arguments that
         * the new declaration specifies. A declaration with this argument matches any existing queue.
         */
        public static final String AUTO_CREATED = "x-made-by-use";

        /** Argument that names the topic of a subscription queue. */
        public static final String SUBSCRIPTION_TOPIC = "x-topic";

        /** Argument that holds the binding key of a subscription to an exchange; absent to receive everything. */
        public static final String SUBSCRIPTION_KEY = "x-key";

        public static final String GENERATED_NAME_PREFIX = "amq.gen-";
    }

    record QueueStatus(String name, long readyMessages, int consumers) {}

    /** A binding from the exchange {@code source} to a queue or, if {@code toExchange}, to an exchange. */
    record BindingSpec(
            String source, String destination, boolean toExchange, String routingKey, Map<String, @Nullable Object> arguments) {}

    /** The result of {@link BrokerSession#isBound}. */
    enum BindingStatus {
        YES,
        NO_EXCHANGE,
        NO_QUEUE,
        NO_BINDINGS,
        QUEUE_NOT_BOUND,
        KEY_NOT_BOUND,
        QUEUE_NOT_BOUND_WITH_KEY
    }

    /**
     * Publishes and settlements that are applied atomically. Messages count as broker memory as soon as they are added.
     * A transaction ends with exactly one {@link #commit} or {@link #rollback}.
     */
    interface Transaction {

        /** Adds a message to publish at commit. Returns the same values as {@link BrokerSession#publish}. */
        int publish(Message message);

        /**
         * Adds a message and spends one message of the producer's credit. The reserved capacity is released now and
         * acquired again at commit, so a long transaction does not block other producers.
         */
        default int publish(Message message, Producer producer) {
            return publish(message);
        }

        /** Adds settlements, which are applied in this order at commit. */
        void settle(List<Delivery> deliveries, Delivery.Outcome outcome);

        /** Discards all work. The caller again owns the deliveries passed to {@link #settle}. */
        void rollback();

        /** Applies all work. If any queue rejects its messages, nothing is applied and the callback fails. */
        void commit(Callback<@Nullable Void> callback);
    }
}
