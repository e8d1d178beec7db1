package io.sluicemq.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.UniqueId;
import org.junit.platform.engine.support.descriptor.EngineDescriptor;
import org.junit.platform.launcher.TestIdentifier;

@DisabledIfSystemProperty(named = "test.output", matches = "true")
class FailedTestOutputTest {

    private final PrintStream originalErr = System.err;
    private final ByteArrayOutputStream console = new ByteArrayOutputStream();
    private final FailedTestOutput listener = new FailedTestOutput();

    @BeforeEach
    void start() {
        System.setErr(new PrintStream(console, true, UTF_8));
        listener.testPlanExecutionStarted(null);
    }

    @AfterEach
    void finish() {
        listener.testPlanExecutionFinished(null);
        System.setErr(originalErr);
    }

    @Test
    void shouldPrintOnlyTheOutputOfAFailedTest() {
        run("passing", "expected error", TestExecutionResult.successful());
        assertThat(console.size()).isZero();

        run("failing", "unexpected error", TestExecutionResult.failed(new AssertionError("wrong")));
        assertThat(console.toString(UTF_8).lines()).startsWith(
                "---- Output of the failed test [engine:failing]", "unexpected error",
                "java.lang.AssertionError: wrong");
    }

    @Test
    void shouldKeepTheEndOfALongOutput() {
        run("failing", "first" + ".".repeat(FailedTestOutput.CAPACITY) + "last", TestExecutionResult.failed(null));

        assertThat(console.toString(UTF_8)).contains("earlier bytes were discarded", ".last").doesNotContain("first");
    }

    private void run(String name, String output, TestExecutionResult result) {
        TestIdentifier test = TestIdentifier.from(new EngineDescriptor(UniqueId.forEngine(name), name));
        listener.executionStarted(test);
        System.out.println(output);
        listener.executionFinished(test, result);
    }
}
