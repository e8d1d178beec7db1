import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.FileReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** The events and commands of scenario.py, for Java applications. */
final class WorkerEvents {
    static final long REPLY_TIMEOUT_MILLIS = 1000 * Long.parseLong(System.getenv("TEST_DEADLINE_SECONDS"));

    private WorkerEvents() {}

    static void record(String event, String id) {
        try (var events = new FileOutputStream("events", true)) {
            events.write((event + " " + System.getenv("WORKER") + " " + id + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static void work(String task) {
        record("started", task);
        awaitRelease();
        record("finished", task);
    }

    /** Ignores the interrupt by which a container tries to stop its listeners when the connection fails. */
    private static void awaitRelease() {
        while (Files.exists(Path.of("hold"))) {
            Thread.interrupted();
            LockSupport.parkNanos(200_000_000);
        }
    }

    static String replyTo(String request) {
        record("answered", request);
        return request.toUpperCase(Locale.ROOT);
    }

    static void serveCommands(Consumer<String> send, Consumer<String> broadcast, UnaryOperator<String> call) {
        // WildFly replaces System.in.
        new BufferedReader(new FileReader(FileDescriptor.in)).lines().map(line -> line.split(" ")).forEach(words -> {
            String id = words[1];
            try {
                if (words[0].equals("call")) {
                    record(id.toUpperCase(Locale.ROOT).equals(call.apply(id)) ? "done" : "failed", id);
                } else {
                    (words[0].equals("send") ? send : broadcast).accept(id);
                    record("done", id);
                }
            } catch (RuntimeException e) {
                e.printStackTrace();
                record("failed", id);
            }
        });
    }
}
