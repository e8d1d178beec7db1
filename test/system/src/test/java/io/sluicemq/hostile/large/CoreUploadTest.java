package io.sluicemq.hostile.large;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.hostile.large.GeneratedBody.Checksum;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.TestDeadline;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The Artemis client against a broker with a 256 MiB heap and default settings. */
@Tag("full")
class CoreUploadTest {

    private static final int MB = 1_000_000;

    private static BrokerProcess broker;
    private static ExecutorService threads;

    @BeforeAll
    static void start() throws Exception {
        broker = BrokerProcess.probed(256).jvmOptions(ChildJvm.QUICK_JIT).temporaryData().start();
        threads = Executors.newCachedThreadPool();
    }

    @AfterAll
    static void stop() throws Exception {
        threads.shutdownNow();
        try (BrokerProcess stopped = broker) {
            assertThat(stopped.failedTasks()).isZero();
        }
    }

    private static Future<String> send(String queue, GeneratedBody body) {
        return threads.submit(() -> {
            StreamingClient.CORE.send(broker.port(), queue, body);
            return body.checksum();
        });
    }

    private static void assertDelivered(String queue, Future<String> sent) throws Exception {
        String expected = sent.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        Checksum received = new Checksum();
        assertThat(StreamingClient.CORE.receive(broker.port(), queue, TestDeadline.DURATION, received)).isTrue();
        assertThat(received).hasToString(expected);
    }

    /** No upload passes 1.5 MB until all have reached it. */
    @Test
    @Tag("extended")
    void shouldStoreTheConcurrentUploadsOf150Connections() throws Exception {
        Phaser together = new Phaser(150);
        List<Future<String>> uploads = new ArrayList<>();
        for (int i = 0; i < together.getRegisteredParties(); i++) {
            uploads.add(send(
                    "concurrent" + i,
                    new GeneratedBody(2 * MB, new Checksum(3 * MB / 2, together::arriveAndAwaitAdvance))));
        }
        for (int i = 0; i < uploads.size(); i++) {
            assertDelivered("concurrent" + i, uploads.get(i));
        }
    }

    @Test
    void shouldServeOthersWhileAnUploadPauses() throws Exception {
        CompletableFuture<Void> paused = new CompletableFuture<>();
        CompletableFuture<Void> resumed = new CompletableFuture<>();
        Future<String> upload = send("paused", new GeneratedBody(2 * MB, new Checksum(3 * MB / 2, () -> {
            paused.complete(null);
            resumed.join();
        })));
        try {
            paused.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
            assertDelivered("bystander", send("bystander", new GeneratedBody(2 << 20)));
        } finally {
            resumed.complete(null);
        }
        assertDelivered("paused", upload);
    }

    @Test
    void shouldDeliverAStreamOf150Megabytes() throws Exception {
        assertDelivered("stream", send("stream", new GeneratedBody(150 * MB)));
    }
}
