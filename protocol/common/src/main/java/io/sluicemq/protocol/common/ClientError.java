package io.sluicemq.protocol.common;

import io.sluicemq.api.BrokerError;

/** A broker error as reported to a client: a category, which each protocol maps to its own code, and a text. */
public record ClientError(Category category, String description) {

    public enum Category {
        NOT_FOUND,
        PRECONDITION_FAILED,
        RESOURCE_LOCKED,
        INVALID_FIELD,
        NOT_ALLOWED,
        UNAUTHORIZED_ACCESS,
        RESOURCE_LIMIT_EXCEEDED,
        INTERNAL_ERROR
    }

    public static ClientError of(BrokerError error) {
        return switch (error) {
            case BrokerError.NotFound e -> new ClientError(
                    Category.NOT_FOUND, "no " + e.kind().label() + " '" + e.name() + "'");
            case BrokerError.Inequivalent e -> new ClientError(
                    Category.PRECONDITION_FAILED,
                    e.kind().label() + " '" + e.name() + "' exists with a different " + e.property() + ": requested "
                            + e.received() + ", current " + e.current());
            case BrokerError.Locked e -> new ClientError(
                    Category.RESOURCE_LOCKED, "queue '" + e.queue() + "' is exclusive to another connection");
            case BrokerError.ExclusiveUse e -> new ClientError(
                    Category.RESOURCE_LOCKED, "queue '" + e.queue() + "' is in exclusive use");
            case BrokerError.InUse e -> new ClientError(
                    Category.RESOURCE_LOCKED, e.kind().label() + " '" + e.name() + "' is in use");
            case BrokerError.NotEmpty e -> new ClientError(
                    Category.PRECONDITION_FAILED, "queue '" + e.queue() + "' is not empty");
            case BrokerError.InvalidArgument e -> new ClientError(Category.INVALID_FIELD,
                    "invalid " + e.argument() + " for " + e.kind().label() + " '" + e.name() + "': " + e.reason());
            case BrokerError.UnknownExchangeType e ->
                new ClientError(Category.INVALID_FIELD, "unknown exchange type '" + e.type() + "'");
            case BrokerError.UnsupportedByStream e -> new ClientError(Category.NOT_ALLOWED, e.reason());
            case BrokerError.NotAllowed e -> new ClientError(Category.NOT_ALLOWED, e.reason());
            case BrokerError.AccessRefused e -> new ClientError(Category.UNAUTHORIZED_ACCESS, e.reason());
            case BrokerError.LoginRefused e -> new ClientError(Category.UNAUTHORIZED_ACCESS, e.reason());
            case BrokerError.IdentityInUse e -> new ClientError(
                    Category.RESOURCE_LOCKED, "client ID '" + e.identity() + "' is already connected");
            case BrokerError.Overloaded e -> new ClientError(Category.RESOURCE_LIMIT_EXCEEDED, e.reason());
            case BrokerError.LimitReached e -> new ClientError(
                    Category.RESOURCE_LIMIT_EXCEEDED,
                    "limit of " + e.limit() + " " + e.resource() + " reached for '" + e.name() + "'");
            case BrokerError.AddressFull e -> new ClientError(
                    Category.RESOURCE_LIMIT_EXCEEDED, "'" + e.address() + "' is full: " + e.reason());
            case BrokerError.Unavailable e -> new ClientError(Category.INTERNAL_ERROR, e.reason());
        };
    }
}
