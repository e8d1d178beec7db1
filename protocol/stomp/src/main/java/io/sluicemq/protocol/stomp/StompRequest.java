package io.sluicemq.protocol.stomp;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.protocol.common.connection.CommandQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The execution of one frame, which may take several requests to the broker. Later frames wait meanwhile, and any failure
 * becomes an ERROR frame.
 *
 * @param receipt the receipt that the frame requests, or null
 */
record StompRequest(StompConnection connection, CommandQueue<?> commands, @Nullable String receipt) {

    private static final int MAX_NAME_CHARACTERS = 1024;

    /** Returns the callback of a request to the broker. The next step runs if that succeeds, and may throw. */
    <T extends @Nullable Object> Callback<T> then(Consumer<T> next) {
        return then(next, error -> connection.fail(receipt, error));
    }

    <T extends @Nullable Object> Callback<T> then(Consumer<T> next, Consumer<BrokerError> failed) {
        return commands.<T>request(result -> guard(() -> next.accept(result)), failed);
    }

    /** Like {@link #then}, for a request without a result. */
    Callback<@Nullable Void> thenRun(Runnable next) {
        return this.<@Nullable Void>then(_ -> next.run());
    }

    /** Continues in a later task. */
    void later(Runnable next) {
        Callback<@Nullable Void> resumed = thenRun(next);
        connection.loop().execute(() -> resumed.onSuccess(null));
    }

    void guard(Runnable step) {
        try {
            step.run();
        } catch (StompException e) {
            connection.fail(receipt, String.valueOf(e.getMessage()));
        }
    }

    void complete() {
        connection.sendReceipt(receipt);
    }

    /** Returns a name that the connection retains, after checking its length. */
    static String checkName(String name) {
        if (name.length() > MAX_NAME_CHARACTERS) {
            throw new StompException("a name or ID exceeds " + MAX_NAME_CHARACTERS + " characters");
        }
        return name;
    }
}
