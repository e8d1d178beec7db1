package io.sluicemq.base;

import io.sluicemq.base.resource.Holder;

/**
 * One holder's access to the {@link LoopTimeScheduler} of a loop. It has no state of its own and needs no closing. Any thread
 * may create it, but only the loop may call it.
 */
@LoopOwned
public final class Jobs {
    private static final int DIRECT_OBJECTS = LoopTimeScheduler.DIRECT_ENTRIES / TouchedEntries.PER_OBJECT;

    private final Loop loop;
    private final LoopTimeScheduler scheduler;
    private final Holder holder;

    Jobs(Loop loop, Holder holder) {
        this.loop = loop;
        this.scheduler = loop.timeScheduler();
        this.holder = holder;
    }

    public Loop loop() {
        return loop;
    }

    public Holder holder() {
        return holder;
    }

    /** Makes a job runnable. It starts after the caller has returned, and after the earlier jobs of its holder have started. */
    public void submit(Job job) {
        scheduler.submit(holder, job);
    }

    /** Submits a job of one step. Such jobs of one holder run in order. */
    public void execute(Runnable step) {
        submit(() -> {
            step.run();
            return false;
        });
    }

    /** Runs one step now if the loop {@linkplain #hasTimeFor has time for} so many entries, and otherwise submits it. */
    public void runOrExecute(int entries, Runnable step) {
        if (hasTimeFor(entries)) {
            step.run();
        } else {
            execute(step);
        }
    }

    /**
     * Runs steps now while {@link #hasTime} allows it, and submits the rest. Small work therefore usually completes at once,
     * but the caller cannot rely on that.
     *
     * @return whether the job has ended
     */
    public boolean run(Job job) {
        while (hasTime()) {
            if (!job.step()) {
                return true;
            }
        }
        submit(job);
        return false;
    }

    /**
     * Completes a job now if it visits at most {@value #DIRECT_OBJECTS} objects, however busy the loop is, and otherwise
     * submits it. This suits work that occurs once for a loop or a request, but not once for each queue.
     *
     * @param objects the number of queues, bindings or connections that the job visits
     */
    public void runNowIfSmall(int objects, Job job) {
        if (objects <= DIRECT_OBJECTS) {
            job.runToEnd();
        } else {
            submit(job);
        }
    }

    /**
     * Returns whether the caller may perform one more step now. If not, it must submit the rest of its work. In a job, the
     * first call of each turn returns true. Outside jobs, all callers share one quantum, which begins with the first call of
     * the iteration.
     */
    public boolean hasTime() {
        return scheduler.hasTime();
    }

    /**
    * Like {@link #hasTime}, for steps that are too cheap to read the clock for each, such as removing a message. A turn allows
    * at least {@value LoopTimeScheduler#UNMEASURED_ENTRIES} entries. Outside jobs, all callers share
    * {@value LoopTimeScheduler#DIRECT_ENTRIES} entries per iteration, so a pause of the process does not defer a small request.
    */
    public boolean hasTimeFor(int entries) {
        return scheduler.hasTimeFor(entries);
    }

    /** Like {@link #hasTime}, for a step that examines so many bytes. Only a simulated clock needs their number. */
    public boolean hasTimeToExamine(long bytes) {
        boolean allowed = hasTime();
        TouchedEntries.addBytes(allowed ? bytes : 0);
        return allowed;
    }

    /** Submits a job of one step after {@code delayNanos}. The timer can be cancelled until the step runs. */
    public Loop.Timer schedule(long delayNanos, Runnable step) {
        DelayedStep delayed = new DelayedStep(step);
        Loop.Timer timer = loop.schedule(delayNanos, () -> submit(delayed));
        return () -> {
            delayed.cancelled = true;
            timer.cancel();
        };
    }

    private static final class DelayedStep implements Job {
        private final Runnable action;
        boolean cancelled;

        DelayedStep(Runnable action) {
            this.action = action;
        }

        @Override
        public boolean step() {
            if (!cancelled) {
                action.run();
            }
            return false;
        }
    }
}
