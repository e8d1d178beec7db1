package io.sluicemq.exhaustion;

import static io.sluicemq.exhaustion.ExhaustedBroker.BYSTANDER;
import static io.sluicemq.exhaustion.ExhaustedBroker.GREEDY;
import static io.sluicemq.exhaustion.Exhausts.By.MANY_SMALL_HOLDERS;
import static io.sluicemq.exhaustion.Exhausts.By.ONE_LARGE_HOLDER;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.TestDeadline;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Clients that hold deliveries and never acknowledge them borrow all that they can. */
@Tag("full")
class WorkerReserveExhaustionTest {

    private static final byte[] BODY = new byte[20_000];

    private final List<Connection> connections = new ArrayList<>();
    private ExhaustedBroker broker;

    @AfterEach
    void close() {
        connections.forEach(each -> each.abort(0));
        if (broker != null) {
            broker.close();
        }
    }

    private Channel channel(String user) throws Exception {
        connections.add(broker.connect(user, "/"));
        Channel channel = connections.getLast().createChannel();
        channel.confirmSelect();
        return channel;
    }

    private void fill(BasicProperties properties) throws Exception {
        Channel channel = channel(GREEDY);
        channel.queueDeclare("jobs", true, false, false, null);
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        channel.getConnection().addBlockedListener(reason -> {
            if (reason.contains("share of the disk")) {
                events.add(reason);
            }
        }, () -> {});
        channel.addConfirmListener((_, _) -> events.add("confirmed"), (_, _) -> events.add("rejected"));
        do {
            channel.basicPublish("", "jobs", properties, BODY);
        } while ("confirmed".equals(events.poll(TestDeadline.SECONDS, TimeUnit.SECONDS)));
    }

    /** The producers share the worker's application, so their bodies compete for its loans and its turns for input. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldDrainBesideMoreBlockedBodiesThanFitIntoMemory(boolean sendsOnAnotherConnection) throws Exception {
        broker = ExhaustedBroker.start(BrokerProcess.probed(128),
                "io-threads: 1\nstorage: {max-size: 32MiB}\nlimits: {message-memory: 8MiB}\n");
        fill(MessageProperties.PERSISTENT_BASIC);
        for (int i = 0; i < 120; i++) {
            Channel producer = channel(GREEDY);
            CountDownLatch blocked = new CountDownLatch(1);
            producer.getConnection().addBlockedListener(_ -> blocked.countDown(), () -> {});
            producer.addConfirmListener((_, _) -> blocked.countDown(), (_, _) -> {});
            producer.basicPublish("", "jobs", MessageProperties.PERSISTENT_BASIC, new byte[100_000]);
            assertThat(blocked.await(TestDeadline.SECONDS, TimeUnit.SECONDS)).isTrue();
        }

        Channel worker = channel(GREEDY);
        worker.queueDeclare("results", true, false, false, null);
        Channel sender = sendsOnAnotherConnection ? channel(GREEDY) : worker;
        for (int i = 0; i < 200; i++) {
            long tag = worker.basicGet("jobs", false).getEnvelope().getDeliveryTag();
            sender.basicPublish("", "results", MessageProperties.PERSISTENT_BASIC, new byte[BODY.length / 4 * 3]);
            sender.waitForConfirmsOrDie(TestDeadline.MILLIS);
            worker.basicAck(tag, false);
        }
        assertThat(worker.messageCount("results")).isEqualTo(200);
    }

    /** Transient messages can borrow from both reserves. */
    @ParameterizedTest
    @ValueSource(ints = {1, 10})
    @Exhausts(resource = Resource.WORKER_DISK, by = {ONE_LARGE_HOLDER, MANY_SMALL_HOLDERS})
    @Exhausts(resource = Resource.WORKER_MEMORY, by = {ONE_LARGE_HOLDER, MANY_SMALL_HOLDERS})
    void shouldLeaveAPartOfTheReservesToTheWorkerOfAnotherUser(int clients) throws Exception {
        broker = ExhaustedBroker.start(BrokerProcess.probed(256),
                "storage: {max-size: 16MiB}\nlimits: {message-memory: 16MiB}\n");
        fill(MessageProperties.BASIC);

        for (int client = 0; client < clients; client++) {
            Channel hostile = channel(GREEDY);
            for (int i = 0; i < 100 / clients; i++) {
                hostile.basicGet("jobs", false);
            }
            for (int i = 0; i < 100 / clients; i++) {
                hostile.basicPublish("", "jobs", null, BODY);
            }
        }

        for (Resource reserve : List.of(Resource.WORKER_DISK, Resource.WORKER_MEMORY)) {
            broker.assertIsolated(reserve, "user 'greedy'");
            assertThat(broker.usage(reserve)).matches(usage -> usage.used() < usage.capacity());
        }
        Channel worker = channel(BYSTANDER);
        worker.basicGet("jobs", false);
        worker.basicPublish("", "jobs", MessageProperties.PERSISTENT_BASIC, new byte[1_000]);
        worker.waitForConfirmsOrDie(TestDeadline.MILLIS);

        worker.queueDelete("jobs");
        broker.assertRecovered(Resource.WORKER_DISK);
        broker.assertRecovered(Resource.WORKER_MEMORY);
    }
}
