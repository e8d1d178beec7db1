package io.sluicemq.crash.standby;

import static com.rabbitmq.client.MessageProperties.BASIC;
import static com.rabbitmq.client.MessageProperties.PERSISTENT_BASIC;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * The load of one round and its oracle. One client takes numbered steps, each after the confirmation of the last, so a
 * consistent copy has exactly the state after one of them:
 *
 * <ol>
 *   <li>A transaction publishes message n to "left" and "right".
 *   <li>Message n is published with a confirm to "single", and as a transient message to "transient".
 *   <li>If n is even, a transaction acknowledges the oldest message of "right" and publishes it to "moved".
 * </ol>
 *
 * <p>A second client publishes larger messages to a queue that drops its oldest ones, so that the journal writes
 * checkpoints and deletes segments while it is copied. The queue "rounds" keeps one message of every round.
 */
final class StandbyWorkload {

    private static final int BULK_BATCH = 8;

    private final int round;
    private final List<Connection> connections = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();

    /** When each step and each batch was confirmed. Read only after the threads have ended. */
    private final List<Long> stepMillis = new ArrayList<>();
    private final List<Long> batchMillis = new ArrayList<>();
    private volatile Exception failure;

    StandbyWorkload(int round) {
        this.round = round;
    }

    void start(StandbySite site) throws Exception {
        connections.add(site.connect());
        connections.add(site.connect());
        Channel confirmed = connections.getFirst().createChannel();
        for (String name : List.of("left", "right", "single", "transient", "moved")) {
            confirmed.queueDeclare(queue(name), true, false, false, null);
        }
        confirmed.queueDeclare(queue("bulk"), true, false, false, Map.of("x-max-length", 100));
        confirmed.queueDeclare("rounds", true, false, false, null);
        confirmed.confirmSelect();
        confirmed.basicPublish("", "rounds", PERSISTENT_BASIC, body(round));
        confirmed.waitForConfirmsOrDie(TestDeadline.MILLIS);
        Channel transacted = connections.getFirst().createChannel();
        transacted.txSelect();
        Channel bulk = connections.getLast().createChannel();
        bulk.confirmSelect();
        repeat(() -> takeSteps(transacted, confirmed), 3);
        repeat(() -> publishBatch(bulk), 70);
    }

    private String queue(String name) {
        return name + "-" + round;
    }

    private void repeat(Callable<?> action, int pauseMillis) {
        threads.add(Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    action.call();
                    Thread.sleep(pauseMillis);
                }
            } catch (Exception e) {
                failure = e;
            }
        }));
    }

    private boolean takeSteps(Channel transacted, Channel confirmed) throws Exception {
        int number = stepMillis.size() / 3;
        transacted.basicPublish("", queue("left"), PERSISTENT_BASIC, body(number));
        transacted.basicPublish("", queue("right"), PERSISTENT_BASIC, body(number));
        transacted.txCommit();
        stepMillis.add(System.currentTimeMillis());
        confirmed.basicPublish("", queue("single"), PERSISTENT_BASIC, body(number));
        confirmed.basicPublish("", queue("transient"), BASIC, body(number));
        confirmed.waitForConfirmsOrDie(TestDeadline.MILLIS);
        stepMillis.add(System.currentTimeMillis());
        if (number % 2 == 0) {
            GetResponse oldest = transacted.basicGet(queue("right"), false);
            transacted.basicPublish("", queue("moved"), PERSISTENT_BASIC, oldest.getBody());
            transacted.basicAck(oldest.getEnvelope().getDeliveryTag(), false);
            transacted.txCommit();
        }
        return stepMillis.add(System.currentTimeMillis());
    }

    private boolean publishBatch(Channel channel) throws Exception {
        for (int i = 0; i < BULK_BATCH; i++) {
            channel.basicPublish("", queue("bulk"), PERSISTENT_BASIC, bulkBody(batchMillis.size() * BULK_BATCH + i));
        }
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        return batchMillis.add(System.currentTimeMillis());
    }

    private static byte[] body(int number) {
        return Integer.toString(number).getBytes(UTF_8);
    }

    /** Every fiftieth is stored in chunks. */
    private static byte[] bulkBody(int number) {
        return (number + " ").repeat(number % 50 == 49 ? 70_000 : 3_000).getBytes(UTF_8);
    }

    void requireRunning() {
        if (failure != null) {
            throw new IllegalStateException("the load has failed before the end of the round", failure);
        }
    }

    /** Waits for the clients, whose site must have been killed or fenced. */
    void awaitEnd() throws InterruptedException {
        for (Thread thread : threads) {
            thread.join(2 * TestDeadline.MILLIS);
            require(!thread.isAlive(), "the old site still serves a client");
        }
        connections.forEach(each -> each.abort(1_000));
    }

    /**
     * Checks the promoted site, deletes the queues of this round, and describes the result.
     *
     * @param pointMillis the reported recovery point, or the maximum after a planned switch
     */
    String verify(StandbySite site, long pointMillis) throws Exception {
        try (Connection connection = site.connect()) {
            List<Integer> left = numbers(drain(connection, "left"));
            List<Integer> right = numbers(drain(connection, "right"));
            List<Integer> single = numbers(drain(connection, "single"));
            List<Integer> moved = numbers(drain(connection, "moved"));
            String state = "left %s, right %s, single %s, moved %s".formatted(left, right, single, moved);
            // The step after the last confirmed one may have been in flight.
            int steps = IntStream.rangeClosed(0, stepMillis.size() + 1)
                    .filter(step -> left.equals(range(0, (step + 2) / 3)) && single.equals(range(0, (step + 1) / 3))
                            && moved.equals(range(0, (step / 3 + 1) / 2))
                            && right.equals(range(moved.size(), left.size())))
                    .max().orElseThrow(() -> new IllegalStateException("the copy is not the state after any of "
                            + stepMillis.size() + " steps: " + state));
            require(steps > 0 && steps >= confirmedBefore(stepMillis, pointMillis),
                    "the copy has " + steps + " steps, but "
                            + confirmedBefore(stepMillis, pointMillis) + " were confirmed before its recovery point");

            List<Integer> transients = numbers(drain(connection, "transient"));
            require(pointMillis < Long.MAX_VALUE || transients.size() >= (stepMillis.size() + 1) / 3
                    && transients.equals(range(0, transients.size())), "transient messages are lost: " + transients);

            List<byte[]> bodies = drain(connection, "bulk");
            List<Integer> bulk = numbers(bodies);
            int end = bulk.isEmpty() ? 0 : bulk.getLast() + 1;
            require(bulk.equals(range(end - bulk.size(), end)) && bulk.size() >= Math.min(end, 99)
                    && end >= BULK_BATCH * confirmedBefore(batchMillis, pointMillis),
                    "bulk messages are lost: " + bulk);
            require(IntStream.range(0, bulk.size()).allMatch(i -> Arrays.equals(bodies.get(i), bulkBody(bulk.get(i)))),
                    "a bulk message is corrupt");

            int rounds = connection.createChannel().queueDeclarePassive("rounds").getMessageCount();
            require(rounds == round + 1, "the copy has the messages of " + rounds + " rounds");
            return Math.min(steps, stepMillis.size()) + " of " + stepMillis.size() + " steps";
        }
    }

    private static long confirmedBefore(List<Long> confirmMillis, long pointMillis) {
        return confirmMillis.stream().filter(each -> each < pointMillis).count();
    }

    private List<byte[]> drain(Connection connection, String name) throws IOException, InterruptedException {
        Channel channel = connection.createChannel();
        int count = channel.queueDeclarePassive(queue(name)).getMessageCount();
        BlockingQueue<byte[]> deliveries = new LinkedBlockingQueue<>();
        channel.basicConsume(queue(name), true, (_, delivery) -> deliveries.add(delivery.getBody()), _ -> {});
        List<byte[]> bodies = new ArrayList<>();
        while (bodies.size() < count) {
            byte[] body = deliveries.poll(TestDeadline.MILLIS, TimeUnit.MILLISECONDS);
            require(body != null, name + " has delivered " + bodies.size() + " of " + count + " messages");
            bodies.add(body);
        }
        channel.queueDelete(queue(name));
        return bodies;
    }

    private static List<Integer> numbers(List<byte[]> bodies) {
        return bodies.stream()
                .map(body -> Integer.valueOf(new String(body, 0, Math.min(body.length, 12), UTF_8).split(" ", 2)[0]))
                .toList();
    }

    private static List<Integer> range(int from, int to) {
        return IntStream.range(from, to).boxed().toList();
    }

    static void require(boolean condition, String fault) {
        if (!condition) {
            throw new IllegalStateException(fault);
        }
    }
}
