package io.sluicemq.interop.full;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.harness.EmbeddedCluster;
import io.sluicemq.harness.JmsLibrary;
import io.sluicemq.harness.RealClients;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.BytesMessage;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Real clients drain a full queue, while another virtual host has left no space even for their empty queues. */
@Tag("full")
class FullDiskDrainTest {

    private static final int JOB_BYTES = 50_000;

    @TempDir
    Path directory;

    private final List<AutoCloseable> resources = new ArrayList<>();
    private BrokerUnderTest broker;

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : resources.reversed()) {
            each.close();
        }
    }

    private static String settings(int diskMebibytes) {
        return "virtual-hosts: [/, other, third, fourth]\nstorage: {max-size: " + diskMebibytes + "MiB}\n";
    }

    private void start(int diskMebibytes) throws Exception {
        Path config = Files.writeString(directory.resolve("sluicemq.yaml"), settings(diskMebibytes));
        EmbeddedBroker embedded = EmbeddedBroker.start(directory.resolve("data"), builder -> builder.config(config));
        resources.add(embedded);
        broker = embedded;
    }

    private Channel channel(String virtualHost) throws Exception {
        var factory = RealClients.rabbitMq(broker);
        factory.setVirtualHost(virtualHost);
        Connection connection = factory.newConnection();
        resources.add(() -> connection.abort(0));
        Channel channel = connection.createChannel();
        channel.confirmSelect();
        return channel;
    }

    /** Returns the number of confirmed jobs. One more stays blocked, on a connection of the workers' user and host. */
    private int fill(String virtualHost, int jobBytes) throws Exception {
        return fill(virtualHost, jobBytes, _ -> "jobs");
    }

    private int fill(String virtualHost, int jobBytes, IntFunction<String> queues) throws Exception {
        Channel channel = channel(virtualHost);
        for (String queue : List.of("jobs", "results", "forgotten")) {
            channel.queueDeclare(queue, true, false, false, null);
            channel.queueBind(queue, "amq.direct", queue);
        }
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        channel.getConnection().addBlockedListener(reason -> {
            if (reason.contains("share of the disk")) {
                events.add("blocked");
            }
        }, () -> {});
        channel.addConfirmListener((_, _) -> events.add("confirmed"), (_, _) -> events.add("rejected"));
        for (int jobs = 0;; jobs++) {
            channel.basicPublish("", queues.apply(jobs), MessageProperties.PERSISTENT_BASIC, new byte[jobBytes]);
            String event = events.poll(TestDeadline.SECONDS, TimeUnit.SECONDS);
            if (!"confirmed".equals(event)) {
                assertThat(event).isEqualTo("blocked");
                return jobs;
            }
        }
    }

    private int fillBothHosts(int jobBytes) throws Exception {
        int jobs = fill("/", jobBytes);
        fill("other", JOB_BYTES);
        return jobs;
    }

    private void drainWithJms(JmsLibrary library, boolean transacted) throws Exception {
        int jobs = fillBothHosts(JOB_BYTES);
        try (var connection = library.connect(broker.port(), false)) {
            Session session = connection.createSession(transacted,
                    transacted ? Session.SESSION_TRANSACTED : Session.CLIENT_ACKNOWLEDGE);
            MessageProducer results = session.createProducer(library.queue(session, "results"));
            MessageConsumer consumer = session.createConsumer(library.queue(session, "jobs"));
            for (int i = 0; i < jobs; i++) {
                var job = consumer.receive(TestDeadline.MILLIS);
                assertThat(job).as("job %d of %d", i, jobs).isNotNull();
                BytesMessage result = session.createBytesMessage();
                result.writeBytes(new byte[JOB_BYTES / 5 * 4]);
                results.send(result);
                if (transacted) {
                    session.commit();
                } else {
                    job.acknowledge();
                }
            }
        }
        assertThat(channel("/").messageCount("results")).isEqualTo(jobs);
    }

    private void drainWithConfirms(int jobBytes, String target, int resultBytes, int jobsPerResult, boolean separate)
            throws Exception {
        int jobs = target.equals("jobs") ? fill("/", jobBytes) : fillBothHosts(jobBytes);
        work(jobs, target, resultBytes, jobsPerResult, separate);
    }

    private void work(int jobs, String target, int resultBytes, int jobsPerResult, boolean separate) throws Exception {
        Channel consumer = channel("/");
        Channel publisher = separate ? channel("/") : consumer;
        BlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
        consumer.basicQos(1);
        consumer.basicConsume("jobs", (_, delivery) -> deliveries.add(delivery), _ -> {});
        for (int i = 1; i <= jobs; i++) {
            Delivery job = deliveries.poll(TestDeadline.SECONDS, TimeUnit.SECONDS);
            assertThat(job).as("job %d of %d", i, jobs).isNotNull();
            if (i % jobsPerResult == 0) {
                publisher.basicPublish("", target, MessageProperties.PERSISTENT_BASIC, new byte[resultBytes]);
                publisher.waitForConfirmsOrDie(TestDeadline.MILLIS);
            }
            consumer.basicAck(job.getEnvelope().getDeliveryTag(), false);
        }
    }

    @ParameterizedTest
    @CsvSource({"CORE, true", "CORE, false", "OPENWIRE, true", "AMQP10, true", "AMQP10, false", "AMQP010, false"})
    void shouldDrainWithJms(JmsLibrary library, boolean transacted) throws Exception {
        start(24);
        drainWithJms(library, transacted);
    }

    @ParameterizedTest
    @CsvSource({"50000, results, 100, 1, false", "50000, jobs, 100, 10, true", "200000, results, 150000, 1, true"})
    void shouldDrainWithConfirms(int jobBytes, String target, int resultBytes, int jobsPerResult, boolean separate)
            throws Exception {
        start(24);
        drainWithConfirms(jobBytes, target, resultBytes, jobsPerResult, separate);
    }

    /** Each acknowledgement frees too little of its segment for ordinary compaction. */
    @Test
    @Tag("extended")
    void shouldEmptyAQueueThatIsInterleavedWithAForgottenOne() throws Exception {
        start(64);
        int jobs = fill("/", 10_000, i -> i % 12 == 0 ? "jobs" : "forgotten") / 12;
        for (String virtualHost : List.of("other", "third", "fourth")) {
            fill(virtualHost, JOB_BYTES);
        }

        work(jobs, "results", 9_900, 1, false);
    }

    @ParameterizedTest
    @CsvSource({"results, 1", "jobs, 10"})
    @Tag("extended")
    void shouldEmptyThousandsOfJobs(String target, int jobsPerResult) throws Exception {
        start(512);
        drainWithConfirms(JOB_BYTES, target, 100, jobsPerResult, false);
    }

    @ParameterizedTest
    @EnumSource(names = {"CORE", "OPENWIRE"})
    @Tag("extended")
    void shouldEmptyAClusterWithTransactedJms(JmsLibrary library) throws Exception {
        EmbeddedCluster cluster = new EmbeddedCluster(directory, "a", "b", "c");
        resources.add(cluster);
        cluster.rootKeys = settings(24);
        cluster.startAll();
        broker = cluster;
        drainWithJms(library, true);
    }
}
