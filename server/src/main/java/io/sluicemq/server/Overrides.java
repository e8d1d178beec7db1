package io.sluicemq.server;

import io.sluicemq.base.option.InvalidValue;
import io.sluicemq.base.option.Place;
import io.sluicemq.base.option.Problem;
import io.sluicemq.base.option.Settings;
import io.sluicemq.server.config.KeyPath;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Applies configuration overrides from environment variables and the command line.
 *
 * <p>A double underscore separates levels: {@code SLUICEMQ__HTTP__PORT}. This avoids clashes with variables such as
 * {@code SLUICEMQ_PORT}, which Kubernetes sets for a service of that name.
 */
final class Overrides {

    static final String PREFIX = "SLUICEMQ__";

    private Overrides() {}

    static ConfigSource.Change environment(Map<String, String> variables) {
        Map<String, String> own = new TreeMap<>(variables);
        own.keySet().removeIf(name -> !name.startsWith(PREFIX));
        return (settings, problems) -> own.forEach(
                (name, value) -> KeyPath.ofVariable(name.substring(PREFIX.length()), Place.of(name))
                        .set(settings, value, problems));
    }

    /** Parses assignments such as {@code limits.heartbeat=30s}, given with the command-line {@code option}. */
    static ConfigSource.Change commandLine(String option, List<String> assignments) {
        List<String> all = List.copyOf(assignments);
        return (settings, problems) -> all.forEach(assignment -> set(option, assignment, settings, problems));
    }

    private static void set(String option, String assignment, Settings settings, List<Problem> problems) {
        Place place = Place.of(option);
        int equals = assignmentAt(assignment);
        if (equals < 0) {
            // Do not echo the argument: it may be a password.
            problems.add(Problem.of(place, "", "expected KEY=VALUE, such as limits.heartbeat=30s"));
            return;
        }
        String key = assignment.substring(0, equals);
        try {
            KeyPath path = KeyPath.of(key, place);
            if (path.isSecret()) {
                problems.add(Problem.of(
                        place, key,
                        key + " is secret and command lines are visible to all local users: set it in"
                                + " the configuration file or an environment variable"));
                return;
            }
            path.set(settings, assignment.substring(equals + 1), problems);
        } catch (InvalidValue e) {
            problems.add(Problem.of(place, key, "invalid key '" + key + "': expected " + e.expected()));
        }
    }

    /** Returns the index of the first {@code =} outside brackets, or -1. */
    private static int assignmentAt(String assignment) {
        boolean within = false;
        for (int i = 0; i < assignment.length(); i++) {
            char c = assignment.charAt(i);
            if (c == '=' && !within) {
                return i;
            }
            within = c == '[' || within && c != ']';
        }
        return -1;
    }
}
