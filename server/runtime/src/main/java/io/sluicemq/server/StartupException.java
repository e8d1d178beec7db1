package io.sluicemq.server;

import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.metadata.config.format.ConfigException;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Thrown when a broker fails to start. The message is a single line; nothing is left running or locked. */
public final class StartupException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    StartupException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    static StartupException of(ConfigException e) {
        List<ConfigProblem> problems = e.problems();
        return new StartupException(problems.stream().map(ConfigProblem::toString).collect(Collectors.joining("; ")),
                e);
    }
}
