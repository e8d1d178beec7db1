package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class ProcessSandboxTest {

    private static List<String> shell(String script) {
        return List.of("/bin/sh", "-c", script);
    }

    @Test
    void shouldStopProcessTreeAndDeleteDirectory() throws Exception {
        Path directory;
        Process process;
        ProcessHandle child;
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            directory = sandbox.directory();
            process = sandbox.start("parent", directory, Map.of(), shell("echo data > file; sleep 600; true"));
            await().until(() -> process.descendants().findAny().isPresent());
            child = process.descendants().findAny().orElseThrow();
            assertThat(ProcessSandbox.processTree(process)).containsExactly(process.pid(), child.pid());
        }

        assertThat(process.isAlive()).isFalse();
        await().until(() -> !child.isAlive());
        assertThat(directory).doesNotExist();
    }

    @Test
    void shouldRejectStartAfterClose() {
        ProcessSandbox sandbox = new ProcessSandbox();
        sandbox.close();

        assertThatThrownBy(() -> sandbox.start("late", Path.of("/"), Map.of(), shell("true")))
                .isInstanceOf(BenchmarkTargetException.class);
    }

    @Test
    void shouldShowTheLastLinesOfACommandThatFails() throws Exception {
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            assertThatThrownBy(() -> sandbox.run(
                    "fetch",
                    sandbox.directory(),
                    Map.of("WHY", "no network"),
                    TestDeadline.DURATION,
                    shell("echo \"$WHY\"; exit 3")))
                    .isInstanceOf(BenchmarkTargetException.class)
                    .hasMessage("fetch exited with code 3:\n    no network");
        }
    }

    @Test
    void shouldTimeOut() throws Exception {
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            Process process = sandbox.start("slow", sandbox.directory(), Map.of(), shell("exec sleep 600"));

            assertThatThrownBy(
                    () -> sandbox.awaitReady("slow", process, ShortWait.of(Duration.ofMillis(1)), () -> false))
                    .isInstanceOf(BenchmarkTargetException.class)
                    .hasMessageStartingWith("slow was not ready within");
            assertThatThrownBy(() -> sandbox.run(
                    "slower", sandbox.directory(), Map.of(), Duration.ofSeconds(0), shell("exec sleep 600")))
                    .isInstanceOf(BenchmarkTargetException.class)
                    .hasMessageStartingWith("slower timed out after");
        }
    }

    @Test
    void shouldReportExitDuringStartup() throws Exception {
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            Process process = sandbox.start("broken", sandbox.directory(), Map.of(), shell("echo port taken; exit 1"));

            assertThatThrownBy(
                    () -> sandbox.awaitReady("broken", process, TestDeadline.DURATION, () -> false))
                    .isInstanceOf(BenchmarkTargetException.class)
                    .hasMessage("broken exited during startup with code 1:\n    port taken");
        }
    }

    @Test
    void shouldSeparateStandardError() throws Exception {
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            Process process = sandbox.startWithSeparateStderr("tool", shell("echo result; echo trouble >&2"));
            assertThat(process.waitFor()).isZero();

            assertThat(Files.readString(sandbox.log("tool"))).isEqualTo("result\n");
            assertThat(Files.readString(sandbox.directory().resolve("tool.err"))).isEqualTo("trouble\n");
        }
    }
}
