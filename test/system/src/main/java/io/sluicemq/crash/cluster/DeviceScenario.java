package io.sluicemq.crash.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.crash.CrashLoadClient;
import io.sluicemq.datadir.DataDirectoryBackup;
import io.sluicemq.datadir.DataDirectoryRepair;
import io.sluicemq.store.disk.DurableFiles;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.IntFunction;
import java.util.function.ToIntFunction;
import java.util.stream.IntStream;

/** Faults of a {@link FaultDevice} that random rounds would rarely hit, on a single broker. */
final class DeviceScenario implements AutoCloseable {
    enum Kind {
        /** The write of compaction copies fails, and the restarted broker deletes their originals. */
        FAILED_COPIES,
        /** The broker starts without a free byte, and a consumer frees space. */
        FULL_DISK,
        /** A sector under a queued message is unreadable for a backup, a repair and a consumer. */
        UNREADABLE_MESSAGE,
        /** The sector of the last confirmed message is unreadable after a crash. */
        UNREADABLE_TAIL
    }

    private static final String NODE = "a";
    private static final String KEPT = "kept";
    private static final String BUSY = "busy";
    private static final String UNREADABLE = "FAIL-THIS-READ";
    private static final int BODY_BYTES = 1_000;

    /** The page cache loses a whole block with a bad sector, and that overlaps this many messages. */
    private static final int MESSAGES_PER_BLOCK = 5;

    private final ClusterProcesses broker;
    private final FaultDevice device;
    private final Path data;
    private Connection connection;
    private Channel channel;

    DeviceScenario(ClusterProcesses broker, Path program, FaultDevice.FileSystem type)
            throws IOException, InterruptedException {
        this.broker = broker;
        this.data = broker.data(NODE);
        this.device = new FaultDevice(program, data, type, 320);
        DurableFiles.replace(data.resolve("users.yaml"), "users: [{name: ann}]".getBytes(UTF_8));
    }

    /** Returns a summary of the result. */
    String run(Kind kind) throws Exception {
        start();
        channel.queueDeclare(KEPT, true, false, false, null);
        channel.queueDeclare(BUSY, true, false, false, null);
        return switch (kind) {
            case FAILED_COPIES -> failCopies();
            case FULL_DISK -> fillDisk();
            case UNREADABLE_MESSAGE -> failMessage();
            case UNREADABLE_TAIL -> failTail();
        };
    }

    private void start() throws IOException, InterruptedException {
        broker.start(NODE);
        broker.await("the broker accepts a client", () -> {
            connection = CrashLoadClient.connect(broker.port(NODE));
            channel = connection.createChannel();
            channel.confirmSelect();
            return true;
        });
    }

    private void publish(String queue, int count, IntFunction<String> marker) throws Exception {
        for (int i = 0; i < count; i++) {
            String text = i + " " + marker.apply(i);
            channel.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC,
                    (text + " ".repeat(BODY_BYTES - text.length())).getBytes(UTF_8));
        }
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
    }

    /** Advances the journal by half a segment of dead records, so that checkpoints and compaction proceed. */
    private void churn() throws Exception {
        publish(BUSY, 500, _ -> "");
        channel.queuePurge(BUSY);
    }

    /** Consumes the queue up to its last message, and returns the numbers that are missing. */
    private List<Integer> missing(int count) throws Exception {
        var received = new ConcurrentLinkedQueue<Integer>();
        channel.basicConsume(KEPT, true,
                (_, next) -> received.add(Integer.valueOf(new String(next.getBody(), UTF_8).split(" ", 2)[0])),
                _ -> {});
        broker.await("the last message arrives", () -> received.contains(count - 1));
        List<Integer> missing = new ArrayList<>(IntStream.range(0, count).boxed().toList());
        received.forEach(missing::remove);
        return missing;
    }

    private String failCopies() throws Exception {
        publish(KEPT, 200, _ -> "FAIL-THIS-WRITE");
        publish(BUSY, 3_000, _ -> "");
        device.send("badwrite 1");
        try {
            // The failed copy can stop the broker before it has answered the purge that started the compaction.
            channel.queuePurge(BUSY);
            // An idle journal keeps the copies at its end, where no later write can replace their pages.
            for (int i = 0; i < 30 && !broker.process(NODE).awaitExit(ShortWait.of(Duration.ofSeconds(2))); i++) {
                churn();
            }
        } catch (IOException | ShutdownSignalException e) {
            broker.process(NODE).awaitExit(TestDeadline.DURATION);
        }
        ClusterHistory.check(device.faults() == 1 && !broker.process(NODE).isAlive(), "no failed write", data);
        broker.kill(NODE);
        start();
        broker.await("the originals are deleted", () -> {
            churn();
            return Files.notExists(data.resolve("log/0000000000000000.log"));
        });
        broker.stop(NODE);
        device.remount();
        start();
        publish(KEPT, 1, _ -> "");
        var received = new ConcurrentLinkedQueue<Boolean>();
        channel.basicConsume(KEPT, true, (_, next) -> received.add(new String(next.getBody(), UTF_8).contains("FAIL")),
                _ -> {});
        broker.await("the new message arrives", () -> received.contains(false));
        ClusterHistory.check(received.size() == 201, "confirmed messages are lost", 201 - received.size());
        return "all 200 messages are there";
    }

    private String fillDisk() throws Exception {
        publish(KEPT, 20_000, _ -> "");
        broker.stop(NODE);
        FaultDevice.shell("""
                touch "$0/filler"
                end=0
                for size in 16777216 1048576 65536 4096 1024; do
                    while fallocate -o $end -l $size "$0/filler"; do end=$((end + size)); done
                done
                """, data);
        long free = Files.getFileStore(data).getUsableSpace();
        start();
        ClusterHistory.check(missing(20_000).isEmpty(), "messages are lost", data);
        broker.await("the consumer frees space", () -> Files.getFileStore(data).getUsableSpace() > 10 << 20);
        return "started with " + free + " bytes free, and a consumer freed space";
    }

    private String failMessage() throws Exception {
        publish(KEPT, 5_000, i -> i == 1_000 ? UNREADABLE : "");
        broker.stop(NODE);
        device.remount();
        device.send("badread 1");
        Path backup = data.resolveSibling("backup");
        // The backup lacks a queued message, so it fails, but leaves a copy for repair.
        tool(1, out -> DataDirectoryBackup.run(data, backup, null, false, out, out));
        String repairedBackup = tool(0, out -> DataDirectoryRepair.run(backup, false, null, out, out));
        String dryRun = tool(0, out -> DataDirectoryRepair.run(data, true, null, out, out));
        start();
        List<Integer> missing = missing(5_000);
        ClusterHistory.check(missing.contains(1_000) && missing.size() <= MESSAGES_PER_BLOCK, "wrong loss", missing);
        for (String report : List.of(repairedBackup, dryRun)) {
            ClusterHistory.check(report.contains(missing.size() + " known to be lost"), "wrong report", report);
        }
        long logged = Files.readAllLines(broker.log(NODE)).stream().filter(line -> line.contains("SMQ5105")).count();
        ClusterHistory.check(logged > 0, "the loss is not reported", broker.log(NODE));
        return "only the messages " + missing + " are lost, and reported";
    }

    private String failTail() throws Exception {
        publish(KEPT, 100, i -> i == 99 ? UNREADABLE : "");
        broker.kill(NODE);
        device.remount();
        device.send("badread 1");
        broker.start(NODE);
        broker.expectExit(NODE, () -> null, "journal repair");
        tool(0, out -> DataDirectoryRepair.run(data, false, null, out, out));
        start();
        int left = channel.queueDeclarePassive(KEPT).getMessageCount();
        ClusterHistory.check(left >= 100 - MESSAGES_PER_BLOCK && left < 100, "wrong number of messages", left);
        return "the start is refused, and the repair keeps " + left + " of 100 messages";
    }

    private static String tool(int expectedExitCode, ToIntFunction<PrintWriter> command) {
        var output = new StringWriter();
        int exitCode = command.applyAsInt(new PrintWriter(output));
        ClusterHistory.check(exitCode == expectedExitCode, "unexpected exit code " + exitCode, output);
        return output.toString();
    }

    @Override
    public void close() throws IOException {
        if (connection != null) {
            connection.abort(0);
        }
        broker.close();
        device.close();
    }
}
