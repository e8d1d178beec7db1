package io.sluicemq.api;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;

/**
 * Tracks the asynchronous steps of one command and fires once when all have finished, for example to release a
 * publisher confirm. The pending count starts at one and each {@link #hold} increments it. {@link #handedOut} releases
 * the initial count last, so the completion cannot fire early or twice, however quickly a step finishes. It fires on
 * its owner's event loop.
 */
@LoopOwned
public abstract class Completion implements Runnable {

    private final Loop loop;
    private int outstanding = 1;
    private BrokerError refusal;
    private Answers counted;

    protected Completion(Loop loop) {
        this.loop = loop;
    }

    public final Loop loop() {
        return loop;
    }

    /** Counts this completion in the owning loop's metrics. Call once on that loop, before {@link #handedOut}. */
    public final void countedBy(Answers answers) {
        counted = answers;
        answers.owes(this);
    }

    /** Adds a pending step. Call on the owning loop, before {@link #handedOut} or while another step is pending. */
    public final void hold() {
        assert loop.isCurrent() && outstanding > 0;
        outstanding++;
    }

    /** Releases the initial count after all steps have been started. Call on the owning loop. */
    public final void handedOut() {
        release();
    }

    /** Marks one step as successful. {@code caller} is the current event loop. */
    public final void met(Loop here) {
        here.send(loop, this);
    }

    /** Marks one step as successful from a thread that is not an event loop. */
    public final void metFromOutside() {
        loop.execute(this);
    }

    /** Marks one step as failed. Only the first error is reported. */
    public final void refused(Loop here, BrokerError error) {
        here.send(loop, () -> {
            if (refusal == null) {
                refusal = error;
            }
            release();
        });
    }

    /** Lets event loops use the completion itself as a task, without allocating. Call {@link #met} instead. */
    @Override
    public final void run() {
        release();
    }

    private void release() {
        assert loop.isCurrent();
        if (outstanding <= 0) {
            throw new IllegalStateException("a pending step was completed twice");
        }
        if (--outstanding == 0) {
            if (counted != null) {
                counted.gave(this, refusal != null);
            }
            complete(refusal);
        }
    }

    /** Called once on the owning loop when all steps have finished, with the first error or null on success. */
    protected abstract void complete(BrokerError refusal);
}
