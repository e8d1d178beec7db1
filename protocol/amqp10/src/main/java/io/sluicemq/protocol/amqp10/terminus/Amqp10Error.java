package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/** An error for a detach frame or rejected outcome (part 2, §2.8.14): a condition and a human-readable description. */
public record Amqp10Error(Symbol condition, String description) {

    static Amqp10Error notFound(String kind, String name) {
        return new Amqp10Error(AmqpError.NOT_FOUND, "no " + kind + " '" + name + "'");
    }

    static Amqp10Error invalid(String description) {
        return new Amqp10Error(AmqpError.INVALID_FIELD, description);
    }

    static Amqp10Error missingTo() {
        return new Amqp10Error(
                AmqpError.PRECONDITION_FAILED, "a message sent to the anonymous relay must have a 'to' address");
    }

    /** Maps a broker error to its AMQP 1.0 condition. */
    public static Amqp10Error of(BrokerError error) {
        return switch (error) {
            case BrokerError.NotFound e -> notFound(e.kind().label(), e.name());
            case BrokerError.Inequivalent e -> new Amqp10Error(
                    AmqpError.PRECONDITION_FAILED,
                    e.kind().label() + " '" + e.name() + "' exists with a different " + e.property() + ": requested "
                            + e.received() + ", current " + e.current());
            case BrokerError.Locked e -> new Amqp10Error(
                    AmqpError.RESOURCE_LOCKED, "queue '" + e.queue() + "' is exclusive to another connection");
            case BrokerError.ExclusiveUse e -> new Amqp10Error(
                    AmqpError.RESOURCE_LOCKED, "queue '" + e.queue() + "' is in exclusive use");
            case BrokerError.InUse e -> new Amqp10Error(
                    AmqpError.RESOURCE_LOCKED, e.kind().label() + " '" + e.name() + "' is in use");
            case BrokerError.NotEmpty e -> new Amqp10Error(
                    AmqpError.PRECONDITION_FAILED, "queue '" + e.queue() + "' is not empty");
            case BrokerError.InvalidArgument e -> invalid(
                    "invalid " + e.argument() + " for " + e.kind().label() + " '" + e.name() + "': " + e.reason());
            case BrokerError.UnknownExchangeType e -> invalid("unknown exchange type '" + e.type() + "'");
            case BrokerError.NotAllowed e -> new Amqp10Error(AmqpError.NOT_ALLOWED, e.reason());
            case BrokerError.AccessRefused e -> new Amqp10Error(AmqpError.UNAUTHORIZED_ACCESS, e.reason());
            case BrokerError.LoginRefused e -> new Amqp10Error(AmqpError.UNAUTHORIZED_ACCESS, e.reason());
            case BrokerError.IdentityInUse e -> new Amqp10Error(
                    AmqpError.RESOURCE_LOCKED, "client ID '" + e.identity() + "' is already connected");
            case BrokerError.LimitReached e -> new Amqp10Error(
                    AmqpError.RESOURCE_LIMIT_EXCEEDED,
                    "limit of " + e.limit() + " " + e.resource() + " reached for '" + e.name() + "'");
            case BrokerError.AddressFull e -> new Amqp10Error(
                    AmqpError.RESOURCE_LIMIT_EXCEEDED, "'" + e.address() + "' is full: " + e.reason());
            case BrokerError.Unavailable e -> new Amqp10Error(AmqpError.INTERNAL_ERROR, e.reason());
        };
    }
}
