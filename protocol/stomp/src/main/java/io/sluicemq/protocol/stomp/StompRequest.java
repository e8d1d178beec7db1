package io.sluicemq.protocol.stomp;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.protocol.common.connection.CommandQueue;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The execution of one frame, which may take several requests to the broker. Later frames wait meanwhile, and any failure
 * becomes an ERROR frame.
 *
 * @param receipt the receipt that the frame requests, or null
 */
record StompRequest(StompConnection connection, CommandQueue<?> commands, @Nullable String receipt) {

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

    /** Opens the items one at a time. Each continues in a later task, so that a long list cannot overflow the stack. */
    <T> void forEach(List<T> items, BiConsumer<T, Runnable> open, Runnable done) {
        open.accept(items.getFirst(), items.size() == 1 ? done : () -> {
            Callback<@Nullable Void> resumed = thenRun(() -> forEach(items.subList(1, items.size()), open, done));
            connection.loop().execute(() -> resumed.onSuccess(null));
        });
    }

    /** Runs a step unless the connection is closing, when a new consumer would never be cancelled. */
    void guard(Runnable step) {
        try {
            if (connection.running()) {
                step.run();
            }
        } catch (StompException e) {
            connection.fail(receipt, String.valueOf(e.getMessage()));
        }
    }

    void complete() {
        connection.sendReceipt(receipt);
    }
}
