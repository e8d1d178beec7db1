package io.sluicemq.protocol.openwire;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.base.LoopOwned;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Joins the broker requests of one command, and reports the first error once all have finished. */
@LoopOwned
final class CommandSteps {
    private final Consumer<@Nullable OpenWireError> done;
    private int pending = 1;
    private @Nullable OpenWireError error;

    /** The creator holds the first step, and must {@link #finish} it. */
    CommandSteps(Consumer<@Nullable OpenWireError> done) {
        this.done = done;
    }

    /** Adds a step that ends when the result is run. */
    Runnable add() {
        pending++;
        return this::finish;
    }

    /** Adds a broker request. {@code next} runs if it succeeds, and may add further steps. */
    <T extends @Nullable Object> Callback<T> then(Consumer<T> next) {
        pending++;
        return Callback.<T>of(
                result -> {
                    next.accept(result);
                    finish();
                },
                failure -> {
                    fail(failure);
                    finish();
                });
    }

    /** Adds a broker request that has no result. */
    Callback<@Nullable Void> request() {
        return this.<@Nullable Void>then(_ -> {});
    }

    /** Adds a group of steps. {@code next} receives the group's error, which is also recorded here. */
    CommandSteps group(Consumer<@Nullable OpenWireError> next) {
        pending++;
        return new CommandSteps(failure -> {
            if (failure != null) {
                fail(failure);
            }
            next.accept(failure);
            finish();
        });
    }

    void fail(BrokerError failure) {
        fail(OpenWireError.of(failure));
    }

    /** Records an error without ending a step. */
    void fail(OpenWireError failure) {
        if (error == null) {
            error = failure;
        }
    }

    void finish() {
        if (--pending == 0) {
            done.accept(error);
        }
    }
}
