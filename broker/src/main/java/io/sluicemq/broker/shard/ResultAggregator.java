package io.sluicemq.broker.shard;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Collects the results of several commands: their sum and the first error. */
@LoopOwned
final class ResultAggregator {

    static final Callback<Long> IGNORE = Callback.of(_ -> {}, _ -> {});

    private final List<Runnable> waiting = new ArrayList<>(1);
    private int pending;
    private long sum;
    private @Nullable BrokerError error;

    /** Returns the callback of one more command. */
    Callback<Long> add() {
        pending++;
        return Callback.of(count -> {
            sum += count;
            onResult();
        }, failure -> {
            error = error == null ? failure : error;
            onResult();
        });
    }

    private void onResult() {
        if (--pending == 0) {
            List<Runnable> due = List.copyOf(waiting);
            waiting.clear();
            due.forEach(Runnable::run);
        }
    }

    long sum() {
        return sum;
    }

    /** Runs {@code task} when all results have arrived, whether or not they are errors. */
    void then(Runnable task) {
        if (pending == 0) {
            task.run();
        } else {
            waiting.add(task);
        }
    }

    /** Passes on the first error, or else the sum. */
    void report(Callback<Long> result) {
        then(() -> {
            if (error == null) {
                result.onSuccess(sum);
            } else {
                result.onFailure(error);
            }
        });
    }
}
