import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;

/** Prints and checks the steps of an example, and inspects the brokers that its script has started. */
abstract class Example {

    static final long TIMEOUT_MILLIS = 60_000;

    interface Action {
        void run() throws Exception;
    }

    /** Exits explicitly, because the threads of a client would keep a failed program running. */
    static void run(Action example) {
        try {
            example.run();
            step("All checks passed.");
            System.exit(0);
        } catch (Exception | Error e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    static void step(String text) {
        System.out.println("\n== " + text);
    }

    static void check(String claim, boolean holds) {
        if (!holds) {
            throw new AssertionError("FAILED: " + claim);
        }
        System.out.println("ok: " + claim);
    }

    static void await(String claim, Callable<Boolean> condition) throws Exception {
        long start = System.nanoTime();
        boolean holds;
        while (!(holds = condition.call()) && (System.nanoTime() - start) / 1_000_000 < TIMEOUT_MILLIS) {
            Thread.sleep(100);
        }
        check(claim, holds);
    }

    static Future<?> inBackground(Action action) {
        FutureTask<?> task = new FutureTask<>(() -> {
            action.run();
            return null;
        });
        new Thread(task).start();
        return task;
    }

    /** Receives that many messages, and fails if one does not arrive. */
    static void receive(int count, Callable<?> next) throws Exception {
        for (int i = 0; i < count; i++) {
            if (next.call() == null) {
                throw new AssertionError("FAILED: received only " + i + " of " + count + " messages");
            }
        }
        System.out.println("ok: received " + count + " messages");
    }

    static int port(String broker) throws Exception {
        return url(broker, "amqp").getPort();
    }

    private static URI url(String broker, String scheme) throws Exception {
        String log = Files.readString(Path.of(System.getProperty("work"), broker + ".log"));
        return URI.create(find("SluiceMQ ready.*?(" + scheme + "://[\\d.:]+)", log));
    }

    /** Shows a command and runs it against a broker. */
    static void show(String broker, String command) throws Exception {
        System.out.println(broker + "$ sluicemq " + command);
        ProcessBuilder builder = new ProcessBuilder(System.getProperty("sluicemq")).inheritIO();
        builder.command().addAll(List.of((command + " --url " + url(broker, "http")).split(" ")));
        if (builder.start().waitFor() != 0) {
            throw new AssertionError("FAILED: sluicemq " + command);
        }
    }

    /** Returns a resource of the HTTP API, as JSON. */
    static String get(String broker, String path) throws Exception {
        URLConnection http = url(broker, "http").resolve("/api/" + path).toURL().openConnection();
        http.setRequestProperty("Authorization",
                "Basic " + Base64.getEncoder().encodeToString("guest:guest".getBytes(StandardCharsets.UTF_8)));
        try (InputStream in = http.getInputStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** Returns a numeric field of a queue, such as {@code messages}. */
    static long queue(String broker, String name, String field) throws Exception {
        return Long.parseLong(find('"' + field + "\":(\\d+)", get(broker, "queues/%2F/" + name)));
    }

    static String find(String pattern, String text) {
        return Pattern.compile(pattern).matcher(text).results().findFirst()
                .orElseThrow(() -> new AssertionError("no " + pattern + " in " + text)).group(1);
    }
}
