package io.sluicemq.protocol.amqp091.codec;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The methods a client can send on a channel, except publish, ack, nack and reject, which are {@link FrameHandler}
 * callbacks. Deeply immutable. Components follow the specification, without the reserved fields. Names are not
 * resolved: an empty queue name still means the last queue declared.
 */
public sealed interface ChannelMethod {

    record ChannelOpen() implements ChannelMethod {}

    /** Pauses or resumes deliveries to the client. */
    record ChannelFlow(boolean active) implements ChannelMethod {}

    record ChannelFlowOk(boolean active) implements ChannelMethod {}

    record ChannelClose(int replyCode, String replyText, int classId, int methodId) implements ChannelMethod {}

    record ChannelCloseOk() implements ChannelMethod {}

    /** An obsolete method that some clients still send; the response carries a dummy ticket. */
    record AccessRequest(
            String realm, boolean exclusive, boolean passive, boolean active, boolean write, boolean read)
            implements ChannelMethod {}

    /** Includes the reserved auto-delete and internal bits, interpreted as RabbitMQ does. */
    record ExchangeDeclare(
            String exchange, String type, boolean passive, boolean durable, boolean autoDelete, boolean internal,
            boolean noWait, Map<String, @Nullable Object> arguments)
            implements ChannelMethod {}

    record ExchangeDelete(String exchange, boolean ifUnused, boolean noWait) implements ChannelMethod {}

    /** Qpid extension that tests whether a binding exists; an empty queue or key is not checked. */
    record ExchangeBound(String exchange, String routingKey, String queue) implements ChannelMethod {}

    /** RabbitMQ extension. */
    record ExchangeBind(
            String destination, String source, String routingKey, boolean noWait,
            Map<String, @Nullable Object> arguments)
            implements ChannelMethod {}

    /** RabbitMQ extension. */
    record ExchangeUnbind(
            String destination, String source, String routingKey, boolean noWait,
            Map<String, @Nullable Object> arguments)
            implements ChannelMethod {}

    /** An empty name requests a server-generated name. */
    record QueueDeclare(
            String queue, boolean passive, boolean durable, boolean exclusive, boolean autoDelete, boolean noWait,
            Map<String, @Nullable Object> arguments)
            implements ChannelMethod {}

    record QueueBind(
            String queue, String exchange, String routingKey, boolean noWait, Map<String, @Nullable Object> arguments)
            implements ChannelMethod {}

    record QueuePurge(String queue, boolean noWait) implements ChannelMethod {}

    record QueueDelete(String queue, boolean ifUnused, boolean ifEmpty, boolean noWait) implements ChannelMethod {}

    record QueueUnbind(
            String queue, String exchange, String routingKey, Map<String, @Nullable Object> arguments)
            implements ChannelMethod {}

    /** The size is in bytes and the count in messages; 0 means unlimited. */
    record BasicQos(long prefetchSize, int prefetchCount, boolean global) implements ChannelMethod {}

    /** An empty tag requests a server-generated tag. */
    record BasicConsume(
            String queue, String consumerTag, boolean noLocal, boolean noAck, boolean exclusive, boolean noWait,
            Map<String, @Nullable Object> arguments)
            implements ChannelMethod {}

    record BasicCancel(String consumerTag, boolean noWait) implements ChannelMethod {}

    /** Sent by some clients in response to a cancellation by the broker. */
    record BasicCancelOk(String consumerTag) implements ChannelMethod {}

    record BasicGet(String queue, boolean noAck) implements ChannelMethod {}

    /** Method 60.100, formerly basic.recover; has no response. */
    record BasicRecoverAsync(boolean requeue) implements ChannelMethod {}

    /** basic.recover-sync (60.102), Qpid's extension of AMQP 0-9. */
    record BasicRecoverSync(boolean requeue) implements ChannelMethod {}

    /** basic.recover (60.110). */
    record BasicRecover(boolean requeue) implements ChannelMethod {}

    /** RabbitMQ extension. */
    record ConfirmSelect(boolean noWait) implements ChannelMethod {}

    record TxSelect() implements ChannelMethod {}

    record TxCommit() implements ChannelMethod {}

    record TxRollback() implements ChannelMethod {}
}
