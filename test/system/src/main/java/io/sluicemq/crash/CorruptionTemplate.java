package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import io.sluicemq.api.admin.Counter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeoutException;

/**
 * An intact data directory into which faults are injected.
 *
 * @param earlier states of the same directory, the source of stale copies
 * @param queued the ids of each queue's messages, in order
 */
record CorruptionTemplate(
        String name, boolean cleanStop, DirectoryImage image, List<DirectoryImage.StoredRecord> records,
        List<DirectoryImage> earlier, Map<String, List<Long>> queued) {

    /**
     * Runs one broker through four stages: no checkpoint, several segments, compacted, and recycled. Returns each stage
     * after a clean and an unclean stop.
     */
    static List<CorruptionTemplate> create(Path data, Random random)
            throws IOException, InterruptedException, TimeoutException {
        List<CorruptionTemplate> templates = new ArrayList<>();
        Workload workload = new Workload(data, random);
        InProcessBroker.writeUsersFile(data);
        for (String stage : List.of("new", "segmented", "compacted", "recycled")) {
            try (InProcessBroker broker = new InProcessBroker(data)) {
                workload.run(broker, stage);
                templates.add(workload.template(stage, false, DirectoryImage.readWhenIdle(data)));
            }
            templates.add(workload.template(stage, true, DirectoryImage.read(data)));
        }
        return templates;
    }

    /** Returns a directory whose checkpoint refers to index blocks, after a clean and an unclean stop. */
    static List<CorruptionTemplate> createIndexed(Path data, Random random)
            throws IOException, InterruptedException, TimeoutException {
        Workload workload = new Workload(data, random);
        InProcessBroker.writeUsersFile(data);
        // A restart pages all messages, so a short queue is enough.
        for (int start = 0; start < 2; start++) {
            try (InProcessBroker broker = new InProcessBroker(data)) {
                workload.extendBacklog(broker, 500);
            }
        }
        CorruptionTemplate stopped = workload.template("indexed", true, DirectoryImage.read(data));
        try (InProcessBroker broker = new InProcessBroker(data)) {
            if (broker.broker.counters().get(Counter.INDEX_BLOCKS) == 0) {
                throw new IllegalStateException("the template has no index block");
            }
            Channel transacted = broker.connection.createChannel();
            transacted.txSelect();
            workload.consume(transacted, "backlog", 150);
            workload.extendBacklog(broker, 100);
            return List.of(stopped, workload.template("indexed", false, DirectoryImage.readWhenIdle(data)));
        }
    }

    private static final class Workload {

        private static final int MAX_BATCHES = 1_000;
        private static final int CHUNKED_BYTES = 140_000;

        private final Path data;
        private final Random random;
        private final Map<String, List<Long>> queued = new TreeMap<>();
        private final List<DirectoryImage> earlier = new ArrayList<>();
        private long nextId;

        Workload(Path data, Random random) {
            this.data = data;
            this.random = random;
        }

        void run(InProcessBroker broker, String stage) throws IOException, InterruptedException, TimeoutException {
            broker.declare("bulk", "left", "right");
            broker.channel.exchangeDeclare("both", "fanout", true);
            broker.channel.queueBind("left", "both", "");
            broker.channel.queueBind("right", "both", "");
            Channel transacted = broker.connection.createChannel();
            transacted.txSelect();
            if (stage.equals("compacted")) {
                for (int i = 0; Files.exists(data.resolve("log/0000000000000000.log")); i++) {
                    if (i == MAX_BATCHES) {
                        throw new TimeoutException("the first segment was not compacted");
                    }
                    consume(transacted, "bulk", queued.get("bulk").size());
                    batch(broker, transacted, 40_000);
                }
            }
            for (int i = 0; stage.equals("recycled") && !endsInRecycledSegments(); i++) {
                if (i == MAX_BATCHES) {
                    throw new TimeoutException("no segment was recycled");
                }
                consume(transacted, "bulk", queued.get("bulk").size());
                batch(broker, transacted, 40_000);
            }
            for (int i = 0; i < 6; i++) {
                batch(broker, transacted, stage.equals("segmented") ? 40_000 : 2_000);
                consume(transacted, "bulk", 1);
                if (i == 1) {
                    publishChunked(broker, transacted);
                }
                if (i % 3 == 0) {
                    earlier.add(DirectoryImage.readWhenIdle(data));
                }
            }
        }

        void extendBacklog(InProcessBroker broker, int messages)
                throws IOException, InterruptedException, TimeoutException {
            broker.declare("backlog");
            for (int i = 0; i < messages; i++) {
                InProcessBroker.publish(broker.channel, "", "backlog", add("backlog"), 12 + random.nextInt(4_000));
            }
            broker.awaitConfirms();
            earlier.add(DirectoryImage.readWhenIdle(data));
        }

        private boolean endsInRecycledSegments() throws IOException {
            DirectoryImage image = DirectoryImage.read(data);
            return image.segments().reversed().stream().limit(2).allMatch(image::isRecycled);
        }

        private void batch(InProcessBroker broker, Channel transacted, int bulkBytes)
                throws IOException, InterruptedException, TimeoutException {
            for (int i = 0; i < 10; i++) {
                InProcessBroker.publish(broker.channel, "", "bulk", add("bulk"), bulkBytes + random.nextInt(500));
            }
            InProcessBroker.publish(broker.channel, "both", "", add("left", "right"), 12 + random.nextInt(500));
            broker.awaitConfirms();
            InProcessBroker.publish(transacted, "", "left", add("left"), 12 + random.nextInt(500));
            InProcessBroker.publish(transacted, "", "right", add("right"), 12 + random.nextInt(500));
            transacted.txCommit();
        }

        private void publishChunked(InProcessBroker broker, Channel transacted)
                throws IOException, InterruptedException, TimeoutException {
            InProcessBroker.publish(broker.channel, "both", "", add("left", "right"), CHUNKED_BYTES);
            broker.awaitConfirms();
            InProcessBroker.publish(transacted, "", "bulk", add("bulk"), CHUNKED_BYTES);
            transacted.txCommit();
        }

        private long add(String... queues) {
            for (String queue : queues) {
                queued.computeIfAbsent(queue, name -> new ArrayList<>()).add(nextId);
            }
            return nextId++;
        }

        private void consume(Channel transacted, String queue, int count) throws IOException {
            for (int i = 0; i < count; i++) {
                transacted.basicAck(transacted.basicGet(queue, false).getEnvelope().getDeliveryTag(), false);
                queued.get(queue).removeFirst();
            }
            transacted.txCommit();
        }

        CorruptionTemplate template(String stage, boolean cleanStop, DirectoryImage image) {
            Map<String, List<Long>> copy = new TreeMap<>(queued);
            copy.replaceAll((queue, ids) -> List.copyOf(ids));
            byte[] lock = (cleanStop ? "" : "12345\n").getBytes(StandardCharsets.US_ASCII);
            return new CorruptionTemplate(stage + (cleanStop ? ", stopped" : ", killed"), cleanStop,
                    image.with("sluicemq.lock", lock), image.records(), List.copyOf(earlier), copy);
        }
    }
}
