package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.protocol.amqp091.codec.ProtocolFault;
import io.sluicemq.protocol.amqp091.codec.ReplyCode;

/** Maps broker errors to AMQP 0-9-1 reply codes and RabbitMQ-compatible reply texts. */
final class Amqp091ErrorMapper {

    private Amqp091ErrorMapper() {}

    /** Returns the fault to report when {@code method} fails with {@code error}. */
    static ProtocolFault of(BrokerError error, int method) {
        return switch (error) {
            case BrokerError.NotFound e when e.kind() == Kind.VIRTUAL_HOST ->
                ProtocolFault.at(method, ReplyCode.NOT_ALLOWED, "vhost " + e.name() + " not found");
            case BrokerError.NotFound e ->
                ProtocolFault.at(method, ReplyCode.NOT_FOUND, "no " + describe(e.kind(), e.name(), e.virtualHost()));
            case BrokerError.Inequivalent e -> precondition(
                    method,
                    "inequivalent arg '" + e.property() + "' for " + describe(e.kind(), e.name(), e.virtualHost())
                            + ": received " + e.received() + " but current is " + e.current());
            case BrokerError.Locked e -> ProtocolFault.at(
                    method,
                    ReplyCode.RESOURCE_LOCKED,
                    "cannot obtain exclusive access to locked " + describe(Kind.QUEUE, e.queue(), e.virtualHost())
                            + ". It could be originally declared on another connection or the exclusive property"
                            + " value does not match that of the original declaration.");
            case BrokerError.UnknownExchangeType e ->
                ProtocolFault.at(method, ReplyCode.COMMAND_INVALID, "unknown exchange type '" + e.type() + "'");
            case BrokerError.ExclusiveUse e ->
                accessRefused(method, describe(Kind.QUEUE, e.queue(), e.virtualHost()) + " in exclusive use");
            case BrokerError.InUse e ->
                precondition(method, describe(e.kind(), e.name(), e.virtualHost()) + " in use");
            case BrokerError.NotEmpty e ->
                precondition(method, describe(Kind.QUEUE, e.queue(), e.virtualHost()) + " not empty");
            case BrokerError.InvalidArgument e -> precondition(
                    method,
                    "invalid arg '" + e.argument() + "' for " + describe(e.kind(), e.name(), e.virtualHost()) + ": "
                            + e.reason());
            case BrokerError.UnsupportedByStream e -> ProtocolFault.at(method, ReplyCode.NOT_IMPLEMENTED, e.reason());
            case BrokerError.NotAllowed e ->
                accessRefused(method, describe(e.kind(), e.name(), e.virtualHost()) + ": " + e.reason());
            case BrokerError.AccessRefused e when e.kind() == Kind.VIRTUAL_HOST -> ProtocolFault.at(
                    method,
                    ReplyCode.NOT_ALLOWED,
                    e.reason().isEmpty()
                            ? "access to vhost '" + e.name() + "' refused for user '" + e.user() + "'"
                            : e.reason());
            case BrokerError.AccessRefused e -> accessRefused(
                    method,
                    e.reason().isEmpty()
                            ? "access to " + describe(e.kind(), e.name(), e.virtualHost()) + " refused for user '"
                                    + e.user() + "'"
                            : e.reason());
            case BrokerError.LoginRefused e -> accessRefused(method, e.reason());
            case BrokerError.IdentityInUse e ->
                precondition(method, "'" + e.identity() + "' is in use in vhost '" + e.virtualHost() + "'");
            case BrokerError.LimitReached e -> precondition(
                    method,
                    e.resource() + " limit (" + e.limit() + ") is reached: '" + e.name() + "' in vhost '"
                            + e.virtualHost() + "'");
            case BrokerError.Overloaded e -> ProtocolFault.at(method, ReplyCode.RESOURCE_ERROR, e.reason());
            case BrokerError.AddressFull e -> ProtocolFault.at(
                    method,
                    ReplyCode.RESOURCE_ERROR,
                    "address '" + e.address() + "' in vhost '" + e.virtualHost() + "' is full: " + e.reason());
            case BrokerError.Unavailable e -> ProtocolFault.at(method, ReplyCode.RESOURCE_ERROR, e.reason());
        };
    }

    /** Whether the error closes the connection, not just the channel (spec, exchange.declare, rule "support"). */
    static boolean closesConnection(BrokerError error) {
        return error instanceof BrokerError.UnknownExchangeType || error instanceof BrokerError.UnsupportedByStream;
    }

    private static ProtocolFault precondition(int method, String text) {
        return ProtocolFault.at(method, ReplyCode.PRECONDITION_FAILED, text);
    }

    private static ProtocolFault accessRefused(int method, String text) {
        return ProtocolFault.at(method, ReplyCode.ACCESS_REFUSED, text);
    }

    /** Describes a resource as RabbitMQ does: {@code queue 'q' in vhost '/'}. */
    static String describe(Kind kind, String name, String virtualHost) {
        return kind.label() + " '" + name + "' in vhost '" + virtualHost + "'";
    }

    /** Formats a reply text: {@code NOT_FOUND - no queue 'q' in vhost '/'}. */
    static String replyText(ProtocolFault fault) {
        return fault.code().name() + " - " + fault.text();
    }
}
