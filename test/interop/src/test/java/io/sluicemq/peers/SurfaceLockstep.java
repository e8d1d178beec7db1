package io.sluicemq.peers;

import io.sluicemq.peers.SurfaceDifference.Mismatch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Runs a program on two brokers step by step, and compares each field. A documented difference excuses only its own
 * field, and the program continues for as long as the brokers have the same state.
 */
final class SurfaceLockstep {

    private static final long MAX_POLL_INTERVAL_MILLIS = 400;

    final List<Mismatch> undocumented = new ArrayList<>();
    final Set<String> areas = new TreeSet<>();
    /** The steps that were compared, each with SluiceMQ's outcome. */
    final List<String> steps = new ArrayList<>();

    private final SurfaceRun ours;
    private final SurfaceRun theirs;
    private final List<SurfaceDifference> differences;
    private final Duration patience;
    private boolean diverged;

    /** @param patience how long an eventual field may differ */
    SurfaceLockstep(SurfaceRun ours, SurfaceRun theirs, List<SurfaceDifference> differences, Duration patience) {
        this.ours = ours;
        this.theirs = theirs;
        this.differences = differences;
        this.patience = patience;
    }

    SurfaceLockstep execute(List<WireStep> program) throws Exception {
        for (WireStep step : program) {
            Map<String, String> actual = ours.perform(step);
            Map<String, String> expected = theirs.perform(step);
            steps.add(step + " -> " + actual.getOrDefault(SurfaceRun.OUTCOME, ""));
            int known = undocumented.size();
            compare(step, actual, expected).forEach(this::record);
            if (diverged || undocumented.size() > known && isRefused(actual) != isRefused(expected)) {
                break;
            }
            List<Mismatch> observed = awaitAgreement(step);
            List<Mismatch> ofState = observed.stream().filter(this::isPending).toList();
            // The fields of a message that only one broker has delivered would repeat that difference.
            (ofState.isEmpty() ? observed : ofState).forEach(this::record);
            if (diverged || !ofState.isEmpty()) {
                break;
            }
        }
        return this;
    }

    static boolean isRefused(Map<String, String> response) {
        return !response.getOrDefault(SurfaceRun.OUTCOME, SurfaceRun.OK).startsWith(SurfaceRun.OK);
    }

    /** Polls, because no event announces a new depth. Only the pauses count, so slow brokers get more time. */
    private List<Mismatch> awaitAgreement(WireStep step) throws Exception {
        for (long waited = 0;;) {
            Map<String, String> expected = theirs.observe(step);
            List<Mismatch> mismatches = compare(step, ours.observe(step), expected);
            if (waited >= patience.toMillis() || mismatches.stream().noneMatch(this::isPending)) {
                return mismatches;
            }
            long millis = Math.clamp(waited, 10, MAX_POLL_INTERVAL_MILLIS);
            Thread.sleep(millis);
            waited += millis;
        }
    }

    private boolean isPending(Mismatch mismatch) {
        return ours.isEventual(mismatch.step(), mismatch.name())
                && explanationOf(mismatch).map(each -> each.diverges().test(mismatch)).orElse(true);
    }

    private List<Mismatch> compare(WireStep step, Map<String, String> actual, Map<String, String> expected) {
        SortedSet<String> fields = new TreeSet<>(expected.keySet());
        actual.keySet().stream().filter(field -> !ours.mayAdd(field)).forEach(fields::add);
        if (isRefused(actual) != isRefused(expected)) {
            fields.retainAll(Set.of(SurfaceRun.OUTCOME));
        }
        // The fields of an object that SluiceMQ omits would repeat that difference.
        expected.keySet().stream().filter(field -> !actual.containsKey(field)).forEach(absent -> {
            fields.subSet(absent + ".", absent + "/").clear();
            fields.subSet(absent + "[", absent + "\\").clear();
        });
        return fields.stream().filter(field -> !Objects.equals(actual.get(field), expected.get(field)))
                .map(field -> new Mismatch(step, field, actual, expected)).toList();
    }

    private Optional<SurfaceDifference> explanationOf(Mismatch mismatch) {
        return differences.stream().filter(each -> each.explains().test(mismatch)).findFirst();
    }

    private void record(Mismatch mismatch) {
        explanationOf(mismatch).ifPresentOrElse(difference -> {
            areas.add(difference.area());
            diverged |= difference.diverges().test(mismatch);
        }, () -> undocumented.add(mismatch));
    }
}
