package io.sluicemq.interop.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.ClusterAdmin;
import io.sluicemq.server.SluiceMQ;
import io.sluicemq.testkit.ChildJvm;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** A cluster node in a child JVM, which exits when its standard input closes. */
final class ForkedClusterNode implements AutoCloseable {

    private final Process process;

    ForkedClusterNode(Path config) throws IOException {
        List<String> options = List.of("-Xmx512m", "-XX:+UseSerialGC");
        process = ChildJvm.builder(options, ForkedClusterNode.class, List.of(config.toString()))
                .redirectError(ProcessBuilder.Redirect.appendTo(new File(config + ".log")))
                .start();
    }

    public static void main(String[] arguments) throws IOException {
        try (SluiceMQ node = SluiceMQ.builder().config(Path.of(arguments[0])).start()) {
            ClusterAdmin cluster = node.cluster().orElseThrow();
            BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            for (String command = in.readLine(); command != null; command = in.readLine()) {
                if (command.equals("init")) {
                    cluster.init();
                }
                ChildJvm.respond(cluster.status().leader());
            }
        }
    }

    void init() throws IOException {
        call("init");
    }

    /** Waits until the node has started, and returns the leader that it knows. */
    String leader() throws IOException {
        return call("leader");
    }

    private String call(String command) throws IOException {
        process.outputWriter().append(command).append('\n').flush();
        return Objects.requireNonNull(ChildJvm.readResponse(process.inputReader()), "the node has exited");
    }

    void signal(String name) throws IOException, InterruptedException {
        Process kill = new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid()).start();
        assertThat(kill.waitFor()).isZero();
    }

    /** Sends SIGKILL. */
    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
