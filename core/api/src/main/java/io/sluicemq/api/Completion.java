package io.sluicemq.api;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the asynchronous steps of one command and fires once when all have finished, for example to release a
 * publisher confirm. The pending count starts at one and each {@link #addPending} increments it. {@link #seal} releases
 * the initial count last, so the completion cannot fire early or twice, however quickly a step finishes. It fires on
 * its owner's event loop.
 */
@LoopOwned
public abstract class Completion implements Runnable {

    private final Loop loop;
    private int outstanding = 1;
    private @Nullable BrokerError firstError;
    private ConfirmMetrics.@Nullable Scope confirmMetrics;

    protected Completion(Loop loop) {
        this.loop = loop;
    }

    /** Returns a completion that passes its first error, or null, to {@code action}. */
    public static Completion of(Loop loop, Consumer<@Nullable BrokerError> action) {
        return new Completion(loop) {
            @Override
            protected void complete(@Nullable BrokerError error) {
                action.accept(error);
            }
        };
    }

    public final Loop loop() {
        return loop;
    }

    /** Returns false if no client learns the result, so that none would send the message again. */
    public boolean isAwaited() {
        return true;
    }

    /** Counts this completion in the owning loop's metrics, only once. Call on that loop, before it completes. */
    public final void trackWith(ConfirmMetrics.Scope scope) {
        if (confirmMetrics == null) { // a send to several destinations has one completion
            confirmMetrics = scope;
            scope.metrics().onRequested(this);
        }
    }

    /** Adds a pending step. Call on the owning loop, before {@link #seal} or while another step is pending. */
    public final void addPending() {
        assert loop.isCurrent() && outstanding > 0;
        outstanding++;
    }

    /** Releases the initial count after all steps have been started. Call on the owning loop. */
    public final void seal() {
        countDown();
    }

    /** Marks one step as successful. {@code caller} is the current event loop. */
    public final void succeed(Loop caller) {
        caller.send(loop, this);
    }

    /** Marks one step as successful from a thread that is not an event loop. */
    public final void succeedFromAnyThread() {
        loop.execute(this);
    }

    /** Marks one step as failed. Only the first error is reported. */
    public final void fail(Loop caller, BrokerError error) {
        caller.send(loop, () -> {
            if (firstError == null) {
                firstError = error;
            }
            countDown();
        });
    }

    /** Completes a pending step from the loop {@code caller}: with the error, or successfully if it is null. */
    public final void finish(Loop caller, @Nullable BrokerError error) {
        if (error == null) {
            succeed(caller);
        } else {
            fail(caller, error);
        }
    }

    /** Lets event loops use the completion itself as a task, without allocating. Call {@link #succeed} instead. */
    @Override
    public final void run() {
        countDown();
    }

    private void countDown() {
        assert loop.isCurrent();
        if (outstanding <= 0) {
            throw new IllegalStateException("a pending step was completed twice");
        }
        if (--outstanding == 0) {
            if (confirmMetrics != null) {
                confirmMetrics.onCompleted(this, firstError != null);
            }
            complete(firstError);
        }
    }

    /** Called once on the owning loop when all steps have finished, with the first error or null on success. */
    protected abstract void complete(@Nullable BrokerError error);
}
