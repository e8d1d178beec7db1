package io.sluicemq.peers;

import io.sluicemq.peers.Amqp091Programs.Action;
import io.sluicemq.peers.WireComparison.Traces;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/**
 * Runs a program on two brokers at once. Quorum queues, streams, timers and dead letters act after the response to a
 * request, so a step is complete when both brokers show the same. If they still differ after a time limit, the program
 * ends there, and only the remaining messages are compared.
 */
final class Amqp091Lockstep {

    /** An option of any step: if its client holds deliveries, all consumers are first cancelled. */
    static final String CANCEL_FIRST = "cancel-first";
    /** An option of any step: all deliveries first return to their queues. */
    static final String RELEASE_FIRST = "release-first";
    /** An option of any step: all queues that allow it are first emptied. */
    static final String EMPTY_FIRST = "empty-first";

    /** The patience for two runs on SluiceMQ: they differ once markers show that the broker has nothing left to do. */
    static final Duration UNTIL_IDLE = Duration.ZERO;

    /** A message can take this many hops that nobody observes: it expires, is journaled, and is then dispatched. */
    private static final int IDLE_FLUSHES = 3;
    private static final long TIMER_MARGIN_MILLIS = 100;
    private static final long MAX_POLL_INTERVAL_MILLIS = 250;

    private final Amqp091ProgramRun ours;
    private final Amqp091ProgramRun theirs;
    private final List<Amqp091ProgramRun> runs;
    private final Duration patience;
    private final Runnable awaitRestart;
    private boolean diverged;
    private String recognized = "";
    private boolean stalled;
    /** The start of the last observation, which renews every queue that has an expiry. */
    private long renewedAtNanos;

    /**
     * @param patience how long the brokers may show different things before that counts as a difference, or
     *     {@link #UNTIL_IDLE}
     * @param awaitRestart returns when both brokers have been restarted
     */
    Amqp091Lockstep(Amqp091ProgramRun ours, Amqp091ProgramRun theirs, Duration patience, Runnable awaitRestart) {
        this.ours = ours;
        this.theirs = theirs;
        this.runs = List.of(ours, theirs);
        this.patience = patience;
        this.awaitRestart = awaitRestart;
    }

    /** The two programs have the same steps, but their options can differ. */
    Traces execute(List<WireStep> ourProgram, List<WireStep> theirProgram) throws InterruptedException {
        runs.forEach(Amqp091ProgramRun::connect);
        renewedAtNanos = System.nanoTime();
        for (int i = 0; i < theirProgram.size() && !diverged; i++) {
            WireStep step = theirProgram.get(i);
            for (WireStep preparation : preparations(step)) {
                if (!diverged) {
                    perform(preparation, preparation);
                }
            }
            if (!diverged) {
                perform(ourProgram.get(i), step);
            }
            runs.forEach(Amqp091ProgramRun::endLine);
        }
        drain();
        runs.forEach(Amqp091ProgramRun::close);
        return new Traces(ours.trace, theirs.trace, recognized, stalled);
    }

    private List<WireStep> preparations(WireStep step) {
        List<WireStep> steps = new ArrayList<>();
        if (step.action() == Action.RESTART || step.has(EMPTY_FIRST)
                || step.has(RELEASE_FIRST) && !ours.releases().isEmpty()) {
            steps.addAll(ours.cancellations());
            steps.addAll(ours.releases());
        } else if (step.has(CANCEL_FIRST) && ours.holdsDeliveries(step.client())) {
            steps.addAll(ours.cancellations());
        }
        if (step.has(EMPTY_FIRST)) {
            steps.addAll(ours.purges());
        }
        return steps;
    }

    private void perform(WireStep ourStep, WireStep theirStep) throws InterruptedException {
        boolean ourEffect = ours.perform(ourStep);
        boolean theirEffect = theirs.perform(theirStep);
        if (theirStep.action() == Action.RESTART) {
            awaitRestart.run();
            theirs.deriveRedelivered();
            runs.forEach(Amqp091ProgramRun::connect);
        } else if (theirStep.action() == Action.WAIT) {
            Thread.sleep(Amqp091Programs.EXPIRES_MILLIS + 5 * TIMER_MARGIN_MILLIS);
            renewedAtNanos = System.nanoTime();
        } else if (theirs.hasShortTtl && theirEffect
                && (theirStep.action() == Action.PUBLISH || theirStep.action() == Action.COMMIT)) {
            Thread.sleep(Amqp091Programs.TTL_MILLIS + TIMER_MARGIN_MILLIS);
        }
        if ((ourEffect || theirEffect) && !awaitAgreement(this::agree)) {
            diverge();
        }
        runs.forEach(Amqp091ProgramRun::acceptObservation);
    }

    /** Almost any requeue can change the order in a quorum queue, so programs do not avoid this difference. */
    private void diverge() {
        if (!diverged && !ours.copies().equals(theirs.copies())
                && ours.observation(true).equals(theirs.observation(true))) {
            recognized = RabbitMqDifferences.QUORUM_QUEUE;
        }
        diverged = true;
    }

    private boolean agree() {
        long start = System.nanoTime();
        boolean agree = ours.observe().equals(theirs.observe());
        stalled |= theirs.hasShortExpiry
                && Duration.ofNanos(System.nanoTime() - renewedAtNanos).toMillis() >= Amqp091Programs.EXPIRES_MILLIS;
        renewedAtNanos = start;
        return agree;
    }

    /** Returns all deliveries to their queues, and reads these. */
    private void drain() throws InterruptedException {
        for (WireStep step : preparations(new WireStep(Action.RESTART, 0, ""))) {
            if (!diverged) {
                perform(step, step);
            }
        }
        runs.forEach(Amqp091ProgramRun::readQueues);
        // A message that has not been read yet would count as lost, so this wait is as long as that for a response.
        if (!await(ours.timeout, () -> {
            agree();
            return ours.hasReadQueues() && theirs.hasReadQueues();
        }) && !hasFailed()) {
            (ours.hasReadQueues() ? theirs : ours).trace.fail(new TimeoutException("cannot read a queue to its end"));
        }
        if (!awaitAgreement(() -> agree() || diverged && ours.trace.lostComparedTo(theirs.trace).isEmpty())) {
            diverge();
        }
        runs.forEach(Amqp091ProgramRun::acceptObservation);
        runs.forEach(Amqp091ProgramRun::endLine);
    }

    private boolean awaitAgreement(BooleanSupplier condition) throws InterruptedException {
        if (!patience.equals(UNTIL_IDLE)) {
            return await(patience, condition);
        }
        List<String> last = List.of();
        for (int unchanged = 0; !condition.getAsBoolean() && !hasFailed(); runs.forEach(Amqp091ProgramRun::flush)) {
            List<String> now = runs.stream().map(run -> run.observation(false)).toList();
            unchanged = now.equals(last) ? unchanged + 1 : 0;
            if (unchanged == IDLE_FLUSHES) {
                return false;
            }
            last = now;
        }
        return !hasFailed();
    }

    /**
     * Polls, because no event tells a client that a queue's depth has changed. Only the pauses count towards the limit,
     * so slow brokers get more time.
     */
    private boolean await(Duration limit, BooleanSupplier condition) throws InterruptedException {
        long waited = 0;
        while (!condition.getAsBoolean() && !hasFailed()) {
            if (waited >= limit.toMillis()) {
                return false;
            }
            long millis = Math.clamp(waited, 4, MAX_POLL_INTERVAL_MILLIS);
            Thread.sleep(millis);
            waited += millis;
        }
        return !hasFailed();
    }

    private boolean hasFailed() {
        return ours.trace.failed || theirs.trace.failed;
    }
}
