package io.sluicemq.protocol.amqp091.codec;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The methods a client can send on a channel, except publish, ack, nack and reject, which are {@link FrameHandler}
 * callbacks. Deeply immutable. Components follow the specification, without the reserved fields. Names are not
 * resolved: an empty queue name still means the last queue declared.
 */
public sealed interface ChannelMethod extends ClientMethod {

    record ChannelOpen() implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.CHANNEL_OPEN;
        }
    }

    /** Pauses or resumes deliveries to the client. */
    record ChannelFlow(boolean active) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.CHANNEL_FLOW;
        }
    }

    record ChannelFlowOk(boolean active) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.CHANNEL_FLOW_OK;
        }
    }

    record ChannelClose(int replyCode, String replyText, int classId, int methodId) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.CHANNEL_CLOSE;
        }
    }

    record ChannelCloseOk() implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.CHANNEL_CLOSE_OK;
        }
    }

    /** An obsolete method that some clients still send; the response carries a dummy ticket. */
    record AccessRequest(
            String realm, boolean exclusive, boolean passive, boolean active, boolean write, boolean read)
            implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.ACCESS_REQUEST;
        }
    }

    /** Includes the reserved auto-delete and internal bits, interpreted as RabbitMQ does. */
    record ExchangeDeclare(
            String exchange, String type, boolean passive, boolean durable, boolean autoDelete, boolean internal,
            boolean noWait, Map<String, @Nullable Object> arguments)
            implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.EXCHANGE_DECLARE;
        }
    }

    record ExchangeDelete(String exchange, boolean ifUnused, boolean noWait) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.EXCHANGE_DELETE;
        }
    }

    /** Qpid extension that tests whether a binding exists; an empty queue or key is not checked. */
    record ExchangeBound(String exchange, String routingKey, String queue) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.EXCHANGE_BOUND;
        }
    }

    /** RabbitMQ extension. */
    record ExchangeBind(
            String destination, String source, String routingKey, boolean noWait,
            Map<String, @Nullable Object> arguments)
            implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.EXCHANGE_BIND;
        }
    }

    /** RabbitMQ extension. */
    record ExchangeUnbind(
            String destination, String source, String routingKey, boolean noWait,
            Map<String, @Nullable Object> arguments)
            implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.EXCHANGE_UNBIND;
        }
    }

    /** An empty name requests a server-generated name. */
    record QueueDeclare(
            String queue, boolean passive, boolean durable, boolean exclusive, boolean autoDelete, boolean noWait,
            Map<String, @Nullable Object> arguments)
            implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.QUEUE_DECLARE;
        }
    }

    record QueueBind(
            String queue, String exchange, String routingKey, boolean noWait, Map<String, @Nullable Object> arguments)
            implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.QUEUE_BIND;
        }
    }

    record QueuePurge(String queue, boolean noWait) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.QUEUE_PURGE;
        }
    }

    record QueueDelete(String queue, boolean ifUnused, boolean ifEmpty, boolean noWait) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.QUEUE_DELETE;
        }
    }

    record QueueUnbind(
            String queue, String exchange, String routingKey, Map<String, @Nullable Object> arguments)
            implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.QUEUE_UNBIND;
        }
    }

    /** The size is in bytes and the count in messages; 0 means unlimited. */
    record BasicQos(long prefetchSize, int prefetchCount, boolean global) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.BASIC_QOS;
        }
    }

    /** An empty tag requests a server-generated tag. */
    record BasicConsume(
            String queue, String consumerTag, boolean noLocal, boolean noAck, boolean exclusive, boolean noWait,
            Map<String, @Nullable Object> arguments)
            implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.BASIC_CONSUME;
        }
    }

    record BasicCancel(String consumerTag, boolean noWait) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.BASIC_CANCEL;
        }
    }

    /** Sent by some clients in response to a cancellation by the broker. */
    record BasicCancelOk(String consumerTag) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.BASIC_CANCEL_OK;
        }
    }

    record BasicGet(String queue, boolean noAck) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.BASIC_GET;
        }
    }

    /** Method 60.100, formerly basic.recover; has no response. */
    record BasicRecoverAsync(boolean requeue) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.BASIC_RECOVER_ASYNC;
        }
    }

    /** basic.recover-sync (60.102), Qpid's extension of AMQP 0-9. */
    record BasicRecoverSync(boolean requeue) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.BASIC_RECOVER_SYNC;
        }
    }

    /** basic.recover (60.110). */
    record BasicRecover(boolean requeue) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.BASIC_RECOVER;
        }
    }

    /** RabbitMQ extension. */
    record ConfirmSelect(boolean noWait) implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.CONFIRM_SELECT;
        }
    }

    record TxSelect() implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.TX_SELECT;
        }
    }

    record TxCommit() implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.TX_COMMIT;
        }
    }

    record TxRollback() implements ChannelMethod {
        @Override
        public int id() {
            return MethodId.TX_ROLLBACK;
        }
    }
}
