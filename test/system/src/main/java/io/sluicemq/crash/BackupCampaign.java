package io.sluicemq.crash;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Backs up a broker that is publishing, consuming and compacting, then starts each backup and drains it. */
@Command(name = "backup", mixinStandardHelpOptions = true, sortOptions = false,
        description = "Takes backups under load and verifies their contents.",
        footer = {"", "Exit code: 0 on success, 1 on faults, 2 on usage errors."})
public final class BackupCampaign implements Callable<Integer> {

    @Option(names = "--backups", defaultValue = "50", description = "Number of backups (default: ${DEFAULT-VALUE}).")
    private int backups;

    @Option(names = "--seed", description = "Random seed (default: random, and printed).")
    private long seed = System.nanoTime();

    private final PrintStream out;
    private final CrashReport findings = new CrashReport();

    BackupCampaign(PrintStream out) {
        this.out = out;
    }

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new BackupCampaign(System.out)).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        Path dir = Files.createTempDirectory("sluicemq-backup-");
        out.println("Running in " + dir + "; to repeat: test/run backup --backups " + backups + " --seed " + seed);
        run(dir, new Random(seed));
        findings.print(out);
        if (findings.faultCount() > 0) {
            out.println("The directories that failed are in " + dir);
            return 1;
        }
        out.println("Every backup started and held every confirmed, unconsumed message.");
        FileTrees.delete(dir);
        return 0;
    }

    private void run(Path dir, Random random) throws Exception {
        Path data = dir.resolve("data");
        InProcessBroker.writeUsersFile(data);
        try (ExecutorService executor = Executors.newSingleThreadExecutor();
                InProcessBroker broker = new InProcessBroker(data)) {
            // The few long-lived messages make every segment sparse, so compaction never stops.
            List<LoadedQueue> queues = List.of(new LoadedQueue("fast", 10, 100), new LoadedQueue("slow", 1, 100));
            broker.declare("fast", "slow");
            StreamLedger stream = new StreamLedger();
            RotatingBacklog backlog = new RotatingBacklog();
            RotatingBacklog.fill(broker.connection);
            while (Files.exists(data.resolve("log/0000000000000000.log"))) {
                load(broker, queues, random);
                backlog.rotate(broker.connection, 1);
            }
            for (int i = 0; i < backups && findings.faultCount() == 0; i++) {
                for (int batches = random.nextInt(10); batches > 0; batches--) {
                    load(broker, queues, random);
                }
                stream.exchange(broker.connection, random, () -> false);
                Path target = dir.resolve("backup-" + i);
                List<Long> confirmed = queues.stream().map(queue -> queue.confirmed).toList();
                Future<StorageToolResult> backup = executor.submit(() -> StorageToolResult.backup(data, target));
                while (!backup.isDone()) {
                    backlog.rotate(broker.connection, 1);
                    load(broker, queues, random);
                }
                if (backup.get().exitCode() == 0) {
                    countActivity(data, target);
                    check(target, queues, confirmed, stream.copy());
                } else {
                    findings.fault(backup.get().output());
                }
            }
        }
    }

    /** A queue of consecutively numbered messages that is kept at a fixed length. */
    private static final class LoadedQueue {
        final String name;
        final int batch;
        final int length;
        long confirmed;
        long consumed;

        LoadedQueue(String name, int batch, int length) {
            this.name = name;
            this.batch = batch;
            this.length = length;
        }
    }

    private static void load(InProcessBroker broker, List<LoadedQueue> queues, Random random) throws Exception {
        for (LoadedQueue queue : queues) {
            for (int i = 0; i < queue.batch; i++) {
                int max = random.nextInt(1_000) == 0 ? 2_400_000 : random.nextInt(50) == 0 ? 400_000 : 30_000;
                int bytes = VerifiableBody.MIN_BYTES + random.nextInt(max);
                InProcessBroker.publish(broker.channel, "", queue.name, queue.confirmed + i, bytes);
            }
            for (; queue.confirmed - queue.consumed > queue.length; queue.consumed++) {
                broker.channel.basicGet(queue.name, true);
            }
        }
        broker.awaitConfirms();
        queues.forEach(queue -> queue.confirmed += queue.batch);
    }

    private void countActivity(Path data, Path target) throws IOException {
        DirectoryImage image = DirectoryImage.read(target);
        if (image.segments().stream().anyMatch(name -> Files.notExists(data.resolve(name)))) {
            findings.count("backups with segments that the broker deleted meanwhile");
        }
        if (image.segments().stream().anyMatch(image::isRecycled)) {
            findings.count("backups with recycled segments");
        }
        if (image.records().stream().anyMatch(record -> record.type() == DirectoryImage.MOVED)) {
            findings.count("backups with compacted messages");
        }
        if (image.records().stream().anyMatch(DirectoryImage.StoredRecord::chunk)) {
            findings.count("backups with chunked bodies");
        }
    }

    private void check(Path target, List<LoadedQueue> queues, List<Long> confirmed, StreamLedger stream)
            throws Exception {
        try (InProcessBroker restored = new InProcessBroker(target)) {
            if (restored.broker.counters().get(Counter.INDEX_BLOCKS) > 0) {
                findings.count("backups with index blocks");
            }
            RotatingBacklog.verifyCopy(restored.connection);
            stream.exchange(restored.connection, new Random(seed), () -> false);
            if (restored.broker.users().find("ann").isEmpty()) {
                findings.fault(target + " has no users");
            }
            for (int i = 0; i < queues.size(); i++) {
                LoadedQueue queue = queues.get(i);
                List<Long> ids = restored.drain(queue.name);
                if (ids.isEmpty()
                        || ids.getFirst() > queue.consumed
                        || ids.getLast() < confirmed.get(i) - 1
                        || ids.size() < Math.min(queue.length, confirmed.get(i))
                        || !ids.equals(
                                LongStream.rangeClosed(Math.max(0, ids.getFirst()), ids.getLast()).boxed().toList())) {
                    findings.fault(target + ": " + queue.name + " had " + confirmed.get(i) + " confirmed and at most "
                            + queue.consumed + " consumed, but holds " + ids);
                }
                findings.count("messages restored", ids.size());
                findings.count("messages confirmed during backups", queue.confirmed - confirmed.get(i));
            }
        }
        findings.count("backups");
        if (findings.faultCount() == 0) {
            FileTrees.delete(target);
        }
    }
}
