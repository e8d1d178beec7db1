package io.sluicemq.metadata.config.format;

import io.sluicemq.base.option.ConfigProblem;
import java.io.PrintWriter;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/** Thrown when a configuration is invalid. The message has one line per problem. */
public final class ConfigException extends Exception {

    private static final long serialVersionUID = 1L;

    private final transient List<ConfigProblem> problems;

    public ConfigException(List<ConfigProblem> problems) {
        super(sorted(problems).stream().map(ConfigProblem::toString)
                .collect(Collectors.joining(System.lineSeparator())));
        this.problems = sorted(problems);
    }

    private static List<ConfigProblem> sorted(List<ConfigProblem> problems) {
        Comparator<ConfigProblem> byLine = Comparator.comparingInt(problem -> problem.location().line());
        return problems.stream()
                .sorted(byLine.thenComparingInt(problem -> problem.location().column()))
                .toList();
    }

    public static void throwIfAny(List<ConfigProblem> problems) throws ConfigException {
        if (!problems.isEmpty()) {
            throw new ConfigException(problems);
        }
    }

    /** Prints the problems, one per line, and returns the exit code for an invalid configuration. */
    public int report(PrintWriter err) {
        problems().forEach(err::println);
        err.flush();
        return 2;
    }

    /** The problems in file order. Empty after deserialization; the message still lists them. */
    public List<ConfigProblem> problems() {
        return problems == null ? List.of() : problems;
    }
}
