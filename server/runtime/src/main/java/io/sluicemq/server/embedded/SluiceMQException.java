package io.sluicemq.server.embedded;

import io.sluicemq.metadata.config.format.ConfigException;

/**
 * Thrown when a broker cannot start, reload its configuration or answer a query. The message states the reason. The
 * type of the cause is not part of the API.
 */
public final class SluiceMQException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private SluiceMQException(Exception cause) {
        super(cause.getMessage(), cause);
    }

    @FunctionalInterface
    interface Operation<T> {
        T run() throws ConfigException;
    }

    /** Runs an operation of the runtime, so that an application never has to catch an internal exception type. */
    static <T> T translate(Operation<T> operation) {
        try {
            return operation.run();
        } catch (IllegalArgumentException | IllegalStateException e) {
            throw e;
        } catch (ConfigException | RuntimeException e) {
            throw new SluiceMQException(e);
        }
    }
}
