package io.sluicemq.protocol.amqp091.codec;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Decodes control methods into records, reading arguments in wire order. Consecutive bit fields share an octet, lowest
 * bit first (spec §4.2.5.2); undefined bits are ignored.
 */
final class MethodDecoder {

    private MethodDecoder() {}

    /** Returns null if {@code method} is not a connection method that a client may send. */
    static @Nullable ConnectionMethod connectionMethod(int method, MethodArgumentReader in) {
        return switch (method) {
            case MethodId.CONNECTION_START_OK ->
                new ConnectionMethod.StartOk(in.table(), in.shortString(), in.longString(), in.shortString());
            case MethodId.CONNECTION_SECURE_OK -> new ConnectionMethod.SecureOk(in.longString());
            case MethodId.CONNECTION_TUNE_OK ->
                new ConnectionMethod.TuneOk(in.shortUint(), in.longUint(), in.shortUint());
            case MethodId.CONNECTION_OPEN -> {
                String virtualHost = in.shortString();
                in.shortString();
                in.octet();
                yield new ConnectionMethod.Open(virtualHost);
            }
            case MethodId.CONNECTION_CLOSE ->
                new ConnectionMethod.Close(in.shortUint(), in.shortString(), in.shortUint(), in.shortUint());
            case MethodId.CONNECTION_CLOSE_OK -> new ConnectionMethod.CloseOk();
            case MethodId.CONNECTION_UPDATE_SECRET ->
                new ConnectionMethod.UpdateSecret(in.longString(), in.shortString());
            default -> null;
        };
    }

    /** Returns null if {@code method} is not a channel method that a client may send. */
    static @Nullable ChannelMethod channelMethod(int method, MethodArgumentReader in, WireVersion version) {
        return switch (method) {
            case MethodId.CHANNEL_OPEN -> {
                in.shortString();
                yield new ChannelMethod.ChannelOpen();
            }
            case MethodId.CHANNEL_FLOW -> new ChannelMethod.ChannelFlow(bit(in.octet(), 0));
            case MethodId.CHANNEL_FLOW_OK -> new ChannelMethod.ChannelFlowOk(bit(in.octet(), 0));
            case MethodId.CHANNEL_CLOSE ->
                new ChannelMethod.ChannelClose(in.shortUint(), in.shortString(), in.shortUint(), in.shortUint());
            case MethodId.CHANNEL_CLOSE_OK -> new ChannelMethod.ChannelCloseOk();
            case MethodId.ACCESS_REQUEST -> {
                String realm = in.shortString();
                int bits = in.octet();
                yield new ChannelMethod.AccessRequest(
                        realm, bit(bits, 0), bit(bits, 1), bit(bits, 2), bit(bits, 3), bit(bits, 4));
            }
            case MethodId.EXCHANGE_DECLARE -> {
                in.skipTicket();
                String exchange = in.shortString();
                String type = in.shortString();
                int bits = in.octet();
                Map<String, @Nullable Object> arguments = in.table();
                yield new ChannelMethod.ExchangeDeclare(
                        exchange, type, bit(bits, 0), bit(bits, 1), bit(bits, 2), bit(bits, 3), bit(bits, 4),
                        arguments);
            }
            case MethodId.EXCHANGE_DELETE -> {
                in.skipTicket();
                String exchange = in.shortString();
                int bits = in.octet();
                yield new ChannelMethod.ExchangeDelete(exchange, bit(bits, 0), bit(bits, 1));
            }
            case MethodId.EXCHANGE_BOUND ->
                new ChannelMethod.ExchangeBound(in.shortString(), in.shortString(), in.shortString());
            case MethodId.EXCHANGE_BIND -> {
                in.skipTicket();
                yield new ChannelMethod.ExchangeBind(
                        in.shortString(), in.shortString(), in.shortString(), bit(in.octet(), 0), in.table());
            }
            case MethodId.EXCHANGE_UNBIND -> {
                in.skipTicket();
                yield new ChannelMethod.ExchangeUnbind(
                        in.shortString(), in.shortString(), in.shortString(), bit(in.octet(), 0), in.table());
            }
            case MethodId.QUEUE_DECLARE -> {
                in.skipTicket();
                String queue = in.shortString();
                int bits = in.octet();
                Map<String, @Nullable Object> arguments = in.table();
                yield new ChannelMethod.QueueDeclare(
                        queue, bit(bits, 0), bit(bits, 1), bit(bits, 2), bit(bits, 3), bit(bits, 4), arguments);
            }
            case MethodId.QUEUE_BIND -> {
                in.skipTicket();
                yield new ChannelMethod.QueueBind(
                        in.shortString(), in.shortString(), in.shortString(), bit(in.octet(), 0), in.table());
            }
            case MethodId.QUEUE_PURGE -> {
                in.skipTicket();
                yield new ChannelMethod.QueuePurge(in.shortString(), bit(in.octet(), 0));
            }
            case MethodId.QUEUE_DELETE -> {
                in.skipTicket();
                String queue = in.shortString();
                int bits = in.octet();
                yield new ChannelMethod.QueueDelete(queue, bit(bits, 0), bit(bits, 1), bit(bits, 2));
            }
            case MethodId.QUEUE_UNBIND -> {
                in.skipTicket();
                yield new ChannelMethod.QueueUnbind(in.shortString(), in.shortString(), in.shortString(), in.table());
            }
            case MethodId.BASIC_QOS -> new ChannelMethod.BasicQos(in.longUint(), in.shortUint(), bit(in.octet(), 0));
            case MethodId.BASIC_CONSUME -> {
                in.skipTicket();
                String queue = in.shortString();
                String consumerTag = in.shortString();
                int bits = in.octet();
                // Qpid added the table to 0-8.
                Map<String, @Nullable Object> arguments =
                        version == WireVersion.AMQP_0_8 && in.isAtEnd() ? Map.of() : in.table();
                yield new ChannelMethod.BasicConsume(
                        queue, consumerTag, bit(bits, 0), bit(bits, 1), bit(bits, 2), bit(bits, 3), arguments);
            }
            case MethodId.BASIC_CANCEL -> new ChannelMethod.BasicCancel(in.shortString(), bit(in.octet(), 0));
            case MethodId.BASIC_CANCEL_OK -> new ChannelMethod.BasicCancelOk(in.shortString());
            case MethodId.BASIC_GET -> {
                in.skipTicket();
                yield new ChannelMethod.BasicGet(in.shortString(), bit(in.octet(), 0));
            }
            case MethodId.BASIC_RECOVER_ASYNC -> new ChannelMethod.BasicRecoverAsync(bit(in.octet(), 0));
            case MethodId.BASIC_RECOVER -> new ChannelMethod.BasicRecover(bit(in.octet(), 0));
            case MethodId.BASIC_RECOVER_SYNC ->
                version == WireVersion.AMQP_0_9 ? new ChannelMethod.BasicRecoverSync(bit(in.octet(), 0)) : null;
            case MethodId.CONFIRM_SELECT -> new ChannelMethod.ConfirmSelect(bit(in.octet(), 0));
            case MethodId.TX_SELECT -> new ChannelMethod.TxSelect();
            case MethodId.TX_COMMIT -> new ChannelMethod.TxCommit();
            case MethodId.TX_ROLLBACK -> new ChannelMethod.TxRollback();
            default -> null;
        };
    }

    private static boolean bit(int bits, int index) {
        return (bits >> index & 1) != 0;
    }
}
