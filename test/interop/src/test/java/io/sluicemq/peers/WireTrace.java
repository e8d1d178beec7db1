package io.sluicemq.peers;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** The observations of one run of a program of {@link WireStep}s. */
final class WireTrace {

    /** One line for each step, and one for the final state. */
    final List<String> lines = new ArrayList<>();

    /** The copies of messages that were delivered, each with its queue or subscriber. */
    final Set<String> delivered = new TreeSet<>();

    /** The copies that the program has deleted or excluded, or whose publisher was told of a failure. */
    final Set<String> excused = new TreeSet<>();

    boolean failed;

    void fail(Exception cause) {
        failed = true;
        lines.add("failed: " + cause + (cause.getCause() == null ? "" : ", " + cause.getCause()));
    }

    /** Returns the copies that only the other run accounts for. */
    List<String> lostComparedTo(WireTrace other) {
        return other.delivered.stream().filter(copy -> !delivered.contains(copy) && !excused.contains(copy)).toList();
    }
}
