package io.sluicemq.peers;

import io.sluicemq.peers.ProgramComparison.Verdict;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/** Runs a program of {@link WireStep}s on SluiceMQ and on another broker, and judges the difference. */
record WireComparison(Function<List<WireStep>, WireTrace> ours, Function<List<WireStep>, WireTrace> theirs,
        List<WireDifference> differences) {

    private static final int RUNS = 3;

    /** @param area the deliberate difference that was avoided last, or empty */
    record Result(Verdict verdict, String area, List<WireStep> program, WireTrace actual, WireTrace expected) {

        /** Prints the program up to its first difference. */
        @Override
        public String toString() {
            StringBuilder text = new StringBuilder();
            for (int i = 0; i < Math.min(actual.lines.size(), expected.lines.size()); i++) {
                text.append("  ").append(i < program.size() ? program.get(i) : "end");
                if (!actual.lines.get(i).equals(expected.lines.get(i))) {
                    text.append("\n    SluiceMQ: ").append(actual.lines.get(i))
                            .append("\n    other:    ").append(expected.lines.get(i)).append('\n');
                    break;
                }
                text.append(" -> ").append(actual.lines.get(i)).append('\n');
            }
            return text + (verdict == Verdict.LOST ? "  lost: " + actual.lostComparedTo(expected) : "");
        }
    }

    /** Avoids one deliberate difference after another, until the brokers agree or a message is lost. */
    Result judge(List<WireStep> program) {
        Result result = compare(program, "");
        for (WireDifference difference : differences) {
            List<WireStep> avoiding = difference.avoid().apply(result.program);
            if (result.verdict == Verdict.DIFFERENT && !result.actual.failed && !avoiding.equals(result.program)) {
                result = compare(avoiding, difference.area());
            }
        }
        return result.verdict == Verdict.DIFFERENT && !result.actual.failed ? repeat(result) : result;
    }

    private Result compare(List<WireStep> program, String area) {
        WireTrace actual = ours.apply(program);
        WireTrace expected = theirs.apply(program);
        Verdict verdict;
        if (actual.failed) {
            verdict = Verdict.DIFFERENT;
        } else if (expected.failed) {
            verdict = Verdict.PEER_FAILED;
        } else if (!actual.lostComparedTo(expected).isEmpty()) {
            verdict = Verdict.LOST;
        } else if (actual.lines.equals(expected.lines)) {
            verdict = area.isEmpty() ? Verdict.EQUAL : Verdict.DELIBERATE;
        } else {
            verdict = Verdict.DIFFERENT;
        }
        return new Result(verdict, verdict == Verdict.DELIBERATE ? area : "", program, actual, expected);
    }

    /** A difference depends on timing if further runs show that both brokers can have the same outcome. */
    private Result repeat(Result first) {
        Set<List<String>> actual = new HashSet<>(Set.of(first.actual.lines));
        Set<List<String>> expected = new HashSet<>(Set.of(first.expected.lines));
        for (int run = 1; run < RUNS; run++) {
            Result next = compare(first.program, "");
            actual.add(next.actual.lines);
            expected.add(next.expected.lines);
            if (next.verdict == Verdict.LOST || next.actual.failed) {
                return next;
            } else if (actual.stream().anyMatch(expected::contains)) {
                return new Result(Verdict.TIMING, "", first.program, first.actual, first.expected);
            }
        }
        return first;
    }

    /** Removes the steps, and then the options, without which the verdict stays the same. */
    Result minimize(Result failure, Duration limit) {
        long deadline = System.nanoTime() + limit.toNanos();
        Result best = failure;
        for (int size : new int[] {8, 3, 1}) {
            for (int end = best.program.size(); end > 0 && System.nanoTime() < deadline; end -= size) {
                List<WireStep> fewer = new ArrayList<>(best.program);
                fewer.subList(Math.max(0, end - size), end).clear();
                best = ifSameVerdict(fewer, best);
            }
        }
        for (int i = 0; i < best.program.size() && System.nanoTime() < deadline; i++) {
            for (String option : best.program.get(i).options().keySet()) {
                List<WireStep> simpler = new ArrayList<>(best.program);
                simpler.set(i, simpler.get(i).without(option));
                best = ifSameVerdict(simpler, best);
            }
        }
        return best;
    }

    private Result ifSameVerdict(List<WireStep> candidate, Result best) {
        if (differences.stream().anyMatch(each -> each.appliesTo(candidate) && !each.appliesTo(best.program))) {
            return best;
        }
        Result result = compare(candidate, "");
        return result.verdict == best.verdict ? result : best;
    }
}
