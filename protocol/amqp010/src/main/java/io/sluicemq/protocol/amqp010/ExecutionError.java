package io.sluicemq.protocol.amqp010;

import io.sluicemq.api.BrokerError;
import io.sluicemq.protocol.common.ClientError;

/** The codes of execution.exception (spec, execution.error-code). */
enum ExecutionError {
    UNAUTHORIZED_ACCESS(403),
    NOT_FOUND(404),
    RESOURCE_LOCKED(405),
    PRECONDITION_FAILED(406),
    RESOURCE_DELETED(408),
    ILLEGAL_STATE(409),
    COMMAND_INVALID(503),
    RESOURCE_LIMIT_EXCEEDED(506),
    NOT_ALLOWED(530),
    ILLEGAL_ARGUMENT(531),
    NOT_IMPLEMENTED(540),
    INTERNAL_ERROR(541),
    INVALID_ARGUMENT(542);

    final int code;

    ExecutionError(int code) {
        this.code = code;
    }

    static ExecutionError of(BrokerError error) {
        return switch (ClientError.of(error).category()) {
            case NOT_FOUND -> NOT_FOUND;
            case PRECONDITION_FAILED -> error instanceof BrokerError.Inequivalent ? NOT_ALLOWED : PRECONDITION_FAILED;
            case RESOURCE_LOCKED -> error instanceof BrokerError.InUse ? PRECONDITION_FAILED : RESOURCE_LOCKED;
            case INVALID_FIELD -> error instanceof BrokerError.UnknownExchangeType ? NOT_FOUND : INVALID_ARGUMENT;
            case NOT_ALLOWED -> NOT_ALLOWED;
            case UNAUTHORIZED_ACCESS -> UNAUTHORIZED_ACCESS;
            case RESOURCE_LIMIT_EXCEEDED -> RESOURCE_LIMIT_EXCEEDED;
            case INTERNAL_ERROR -> INTERNAL_ERROR;
        };
    }
}
