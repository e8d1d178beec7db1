package io.sluicemq.peers;

import io.sluicemq.peers.JmsProgram.Step;
import io.sluicemq.peers.JmsProgram.Trait;
import io.sluicemq.peers.JmsProgramRun.Outcome;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Compares programs on two brokers, explains the differences, and minimizes the programs of those that remain. */
final class ProgramComparison {

    /** The number of runs on each broker that must all disagree. */
    private static final int RUNS = 3;

    enum Verdict {
        EQUAL,
        DELIBERATE,
        /** A broker disagrees with itself, and the two brokers have an outcome in common. */
        TIMING,
        /** The client or the other broker fails, or that broker duplicates a message, so there is nothing to compare with. */
        PEER_FAILED,
        DIFFERENT,
        LOST;

        boolean fails() {
            return this == DIFFERENT || this == LOST;
        }
    }

    /** @param area the deliberate difference, or an empty string */
    record Result(Verdict verdict, String area, JmsProgram program, Outcome actual, Outcome expected) {

        Result with(Verdict replacement, String explanation) {
            return new Result(replacement, explanation, program, actual, expected);
        }

        @Override
        public String toString() {
            return program + describe("SluiceMQ", actual, expected)
                    + describe(program.client().broker.name(), expected, actual);
        }

        private static String describe(String broker, Outcome outcome, Outcome other) {
            StringBuilder text = new StringBuilder("\n  " + broker + ":");
            outcome.trace()
                    .forEach(line -> text.append(other.trace().contains(line) ? "\n      " : "\n    * ").append(line));
            return text + (outcome.deadLetters().isEmpty() ? "" : "\n    dead letters " + outcome.deadLetters())
                    + (outcome.lost().isEmpty() ? "" : "\n    lost " + outcome.lost())
                    + (outcome.duplicated().isEmpty() ? "" : "\n    duplicated " + outcome.duplicated())
                    + (outcome.unmarked().isEmpty() ? "" : "\n    not marked as redelivered " + outcome.unmarked())
                    + (outcome.failure().isEmpty() ? "" : "\n    " + outcome.failure());
        }
    }

    private final Function<JmsProgram, Outcome> sluiceMq;
    private final Function<JmsProgram, Outcome> peer;

    ProgramComparison(Function<JmsProgram, Outcome> sluiceMq, Function<JmsProgram, Outcome> peer) {
        this.sluiceMq = sluiceMq;
        this.peer = peer;
    }

    Result judge(JmsProgram program) {
        Result result = compare(program, 1);
        for (DeliberateDifference difference : DeliberateDifference.of(program.client().broker)) {
            JmsProgram avoiding = difference.avoid().apply(result.program);
            if (result.verdict == Verdict.DIFFERENT && !avoiding.equals(result.program)) {
                result = compare(avoiding, 1);
                result = result.verdict == Verdict.EQUAL ? result.with(Verdict.DELIBERATE, difference.area()) : result;
            }
        }
        if (result.verdict != Verdict.DIFFERENT) {
            return result;
        }
        Result repeated = compare(result.program, RUNS);
        if (repeated.verdict != Verdict.EQUAL) {
            return repeated;
        }
        // Timing excuses another order, but not an error.
        return result.actual.failure().isEmpty() ? result.with(Verdict.TIMING, "") : result;
    }

    private Result compare(JmsProgram program, int runs) {
        List<Outcome> actuals = new ArrayList<>();
        List<Outcome> expectations = new ArrayList<>();
        while (true) {
            Outcome actual = sluiceMq.apply(program);
            Outcome expected = peer.apply(program);
            actuals.add(actual);
            expectations.add(expected);
            Verdict verdict;
            if (program.racing()
                    ? !actual.lost().isEmpty() && expected.lost().isEmpty()
                    : !expected.lost().containsAll(actual.lost())) {
                verdict = Verdict.LOST;
            } else if (!expected.failure().isEmpty() || isClientRace(program, actual)) {
                verdict = Verdict.PEER_FAILED;
            } else {
                verdict = actuals.stream().anyMatch(a -> expectations.stream().anyMatch(e -> agree(program, a, e)))
                        ? Verdict.EQUAL
                        : Verdict.DIFFERENT;
            }
            for (DeliberateDifference difference : DeliberateDifference.of(program.client().broker)) {
                if (verdict == Verdict.DIFFERENT && actual.failure().isEmpty()
                        && expected.duplicated().containsAll(actual.duplicated())
                        && difference.recognize().test(actual, expected)) {
                    return new Result(Verdict.DELIBERATE, difference.area(), program, actual, expected);
                }
            }
            if (verdict == Verdict.DIFFERENT && actual.failure().isEmpty() && actual.duplicated().isEmpty()
                    && !expected.duplicated().isEmpty()) {
                verdict = Verdict.PEER_FAILED;
            }
            if (verdict != Verdict.DIFFERENT || --runs == 0) {
                return new Result(verdict, "", program, actual, expected);
            }
        }
    }

    /** Qpid JMS sometimes fails in its own {@code recover()}, with Artemis as well. */
    private static boolean isClientRace(JmsProgram program, Outcome outcome) {
        return program.client() == ComparedClient.AMQP10
                && outcome.failure().endsWith("java.util.ConcurrentModificationException");
    }

    /** SluiceMQ may mark a redelivery that the other broker fails to mark. */
    private static boolean agree(JmsProgram program, Outcome actual, Outcome expected) {
        return actual.failure().isEmpty() && (program.racing()
                ? actual.duplicated().isEmpty() || !expected.duplicated().isEmpty()
                : actual.trace().equals(expected.trace()) && actual.deadLetters().equals(expected.deadLetters())
                        && expected.unmarked().containsAll(actual.unmarked()));
    }

    /** Removes steps, options and traits while the verdict stays the same, for at most the given time. */
    Result minimize(Result failing, Duration limit) {
        long deadline = System.nanoTime() + limit.toNanos();
        Result smallest = failing;
        for (int size = Math.max(1, failing.program.steps().size() / 2); size > 0; size /= 2) {
            for (int end = smallest.program.steps().size(); end > 0; end -= size) {
                List<Step> steps = new ArrayList<>(smallest.program.steps());
                steps.subList(Math.max(0, end - size), end).clear();
                smallest = attempt(smallest, smallest.program.withSteps(steps), deadline);
            }
        }
        for (String option : failing.program.options()) {
            List<String> rest = smallest.program.options().stream().filter(each -> !each.equals(option)).toList();
            smallest = attempt(smallest, smallest.program.withOptions(rest), deadline);
        }
        for (Trait trait : Trait.values()) {
            smallest = attempt(smallest, smallest.program.map(step -> step.without(trait)), deadline);
        }
        return attempt(smallest, smallest.program.map(Step::withDefaultPriority), deadline);
    }

    private Result attempt(Result smallest, JmsProgram candidate, long deadline) {
        if (candidate.equals(smallest.program) || System.nanoTime() - deadline >= 0) {
            return smallest;
        }
        Result result = compare(candidate, 2);
        return result.verdict == smallest.verdict ? result : smallest;
    }
}
