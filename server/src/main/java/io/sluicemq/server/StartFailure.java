package io.sluicemq.server;

import io.sluicemq.base.option.Problem;
import io.sluicemq.server.config.ConfigException;
import java.util.List;
import java.util.stream.Collectors;

/** Thrown when a broker fails to start. The message is a single line; nothing is left running or locked. */
public final class StartFailure extends RuntimeException {

    private static final long serialVersionUID = 1L;

    StartFailure(String message, Throwable cause) {
        super(message, cause);
    }

    static StartFailure of(ConfigException e) {
        List<Problem> problems = e.problems();
        return new StartFailure(problems.stream().map(Problem::toString).collect(Collectors.joining("; ")), e);
    }
}
