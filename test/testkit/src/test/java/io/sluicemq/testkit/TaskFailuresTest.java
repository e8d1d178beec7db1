package io.sluicemq.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.sluicemq.base.TaskFailureHandler;
import org.junit.jupiter.api.Test;

class TaskFailuresTest {

    private final TaskFailureHandler failures = new TaskFailureHandler();

    @Test
    void shouldCountNothingWhenATaskSucceeds() {
        failures.runGuarded(() -> {});
        assertThat(failures.count()).isZero();
        assertThat(failures.last()).isNull();
    }

    @Test
    void shouldCatchExceptionsAndErrors() {
        var exception = new IllegalStateException("meant by the test");
        var error = new OutOfMemoryError("meant by the test");
        try (var log = new LogCapture()) {
            failures.runGuarded(() -> {
                throw exception;
            });
            assertThat(failures.last()).isSameAs(exception);
            failures.runGuarded(() -> {
                throw error;
            });
            assertThat(failures.last()).isSameAs(error);
            assertThat(log.atLeast(Level.ERROR)).hasSize(2);
            assertThat(log.withTrace()).hasSize(2);
        }
        assertThat(failures.count()).isEqualTo(2);
    }
}
