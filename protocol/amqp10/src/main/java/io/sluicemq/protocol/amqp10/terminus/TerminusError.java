package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/** An error for a detach frame or rejected outcome (part 2, §2.8.14): a condition and a human-readable description. */
public record TerminusError(Symbol condition, String description) {

    static TerminusError notFound(String what, String name) {
        return new TerminusError(AmqpError.NOT_FOUND, "no " + what + " '" + name + "'");
    }

    static TerminusError invalid(String description) {
        return new TerminusError(AmqpError.INVALID_FIELD, description);
    }

    static TerminusError withoutTo() {
        return new TerminusError(
                AmqpError.PRECONDITION_FAILED, "a message sent to the anonymous relay must have a 'to' address");
    }

    /** Maps a broker error to its AMQP 1.0 condition. */
    public static TerminusError of(BrokerError error) {
        return switch (error) {
            case BrokerError.NotFound e -> notFound(e.kind().word(), e.name());
            case BrokerError.Inequivalent e -> new TerminusError(
                    AmqpError.PRECONDITION_FAILED,
                    e.kind().word() + " '" + e.name() + "' exists with a different " + e.property() + ": requested "
                            + e.received() + ", current " + e.current());
            case BrokerError.Locked e -> new TerminusError(
                    AmqpError.RESOURCE_LOCKED, "queue '" + e.queue() + "' is exclusive to another connection");
            case BrokerError.ExclusiveUse e -> new TerminusError(
                    AmqpError.RESOURCE_LOCKED, "queue '" + e.queue() + "' is in exclusive use");
            case BrokerError.InUse e -> new TerminusError(
                    AmqpError.RESOURCE_LOCKED, e.kind().word() + " '" + e.name() + "' is in use");
            case BrokerError.NotEmpty e -> new TerminusError(
                    AmqpError.PRECONDITION_FAILED, "queue '" + e.queue() + "' is not empty");
            case BrokerError.InvalidArgument e -> invalid(
                    "invalid " + e.argument() + " for " + e.kind().word() + " '" + e.name() + "': " + e.reason());
            case BrokerError.UnknownExchangeType e -> invalid("unknown exchange type '" + e.type() + "'");
            case BrokerError.NotAllowed e -> new TerminusError(AmqpError.NOT_ALLOWED, e.reason());
            case BrokerError.AccessRefused e -> new TerminusError(AmqpError.UNAUTHORIZED_ACCESS, e.reason());
            case BrokerError.LoginRefused e -> new TerminusError(AmqpError.UNAUTHORIZED_ACCESS, e.reason());
            case BrokerError.IdentityInUse e -> new TerminusError(
                    AmqpError.RESOURCE_LOCKED, "client ID '" + e.identity() + "' is already connected");
            case BrokerError.LimitReached e -> new TerminusError(
                    AmqpError.RESOURCE_LIMIT_EXCEEDED,
                    "limit of " + e.limit() + " " + e.what() + " reached for '" + e.name() + "'");
            case BrokerError.AddressFull e -> new TerminusError(
                    AmqpError.RESOURCE_LIMIT_EXCEEDED, "'" + e.address() + "' is full: " + e.reason());
            case BrokerError.Unavailable e -> new TerminusError(AmqpError.INTERNAL_ERROR, e.reason());
        };
    }
}
