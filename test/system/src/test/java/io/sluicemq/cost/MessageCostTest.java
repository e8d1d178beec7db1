package io.sluicemq.cost;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.harness.DeterministicBroker;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.testkit.Checkout;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.TestDeadline;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.Socket;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Guards the path of an ordinary message with counts, which do not depend on the speed or the load of the machine. In each
 * round, a producer sends a batch of 1 KiB messages and a consumer acknowledges each. The producer, the queue and the
 * consumer are on three loops. The counts are those of the median round, so they exclude start-up and checkpoints.
 */
@Tag("full")
class MessageCostTest {

    private static final String TABLE = "test/message-costs";

    private static final List<String> OPTIONS = List.of("-Xint", "-ea", "-Xmx256m", "-XX:-UseCompactObjectHeaders");

    private static final int ROUNDS = 9;
    private static final int BATCH = 10;

    /** Less than the smallest object, so one more object per message fails. */
    private static final int ALLOWED_GROWTH_BYTES = 8;

    private static final int CLEAR_FALL_BYTES = 48;

    private record Cost(double allocatedBytes, double hops, double journalBytes) {

        static Cost parse(String[] fields) {
            return new Cost(Double.parseDouble(fields[2]), Double.parseDouble(fields[3]),
                    Double.parseDouble(fields[4]));
        }

        String format(String name) {
            return String.format(Locale.ROOT, "%-22s %9.0f %6.1f %9.1f", name, allocatedBytes, hops, journalBytes);
        }
    }

    /** Allocations vary with what a JVM has run and compiled before, so the interpreter of a new JVM counts them. */
    @Test
    void shouldCostWhatTheTableRecords() throws Exception {
        List<String> command = new ArrayList<>(ChildJvm.command(MessageCostTest.class));
        command.addAll(command.indexOf(MessageCostTest.class.getName()), OPTIONS);
        try (ChildJvm child = ChildJvm.start(new ProcessBuilder(command), ChildJvm.newLog())) {
            assertThat(child.awaitExit(TestDeadline.WHOLE_TEST)).isTrue();
            assertThat(child.exitCode()).withFailMessage(child::log).isZero();
        }
    }

    public static void main(String[] arguments) throws IOException {
        Map<String, Cost> table = Files.readAllLines(Checkout.root().resolve(TABLE)).stream()
                .filter(line -> !line.startsWith("#"))
                .map(line -> line.split(" +"))
                .collect(Collectors.toMap(fields -> fields[0] + " " + fields[1], Cost::parse));
        List<String> findings = new ArrayList<>();
        StringBuilder rows = new StringBuilder();
        for (ProtocolScript script : ProtocolScript.values()) {
            for (boolean persistent : new boolean[] {false, true}) {
                String name = script.name().toLowerCase(Locale.ROOT) + (persistent ? " persistent" : " transient");
                Cost actual = measure(script, persistent);
                rows.append(actual.format(name)).append('\n');
                compare(name, table.getOrDefault(name, new Cost(0, 0, 0)), actual, findings);
            }
        }
        assertThat(findings)
                .withFailMessage("%s%nRemove a cost that has grown. Record one that has fallen in %s:%n%s",
                        String.join("\n", findings), TABLE, rows)
                .isEmpty();
    }

    private static void compare(String name, Cost recorded, Cost actual, List<String> findings) {
        compare(name + ": allocated bytes", recorded.allocatedBytes, actual.allocatedBytes, ALLOWED_GROWTH_BYTES,
                CLEAR_FALL_BYTES, findings);
        compare(name + ": hops", recorded.hops, actual.hops, 0, 0, findings);
        compare(name + ": journal bytes", recorded.journalBytes, actual.journalBytes, 0, 0, findings);
    }

    private static void compare(
            String count, double recorded, double actual, double growth, double fall, List<String> findings) {
        if (actual > recorded + growth || actual < recorded - fall) {
            findings.add(count + (actual > recorded ? " grew" : " fell") + " from " + recorded + " to " + actual);
        }
    }

    private static Cost measure(ProtocolScript script, boolean persistent) throws IOException {
        List<Cost> rounds = new ArrayList<>();
        try (DeterministicBroker broker = new DeterministicBroker(3)) {
            broker.loops().meter(((ThreadMXBean) ManagementFactory.getThreadMXBean())::getCurrentThreadAllocatedBytes);
            exchange(connect(broker, ProtocolScript.AMQP091.login("declarer", true)),
                    RawFrames.queueDeclare(1, ProtocolScript.QUEUE, _ -> {}, false, true));
            Socket producer = connect(broker, script.login("producer", false));
            Socket consumer = connect(broker, script.login("consumer", persistent));
            exchange(producer, script.openProducer());
            exchange(consumer, script.subscribe());
            for (int first = 0; first < ROUNDS * BATCH; first += BATCH) {
                Cost before = totals(broker);
                exchange(producer, script.publish(first, BATCH, persistent));
                exchange(consumer, script.acknowledge(first, BATCH, exchange(consumer, new byte[0])));
                Cost after = totals(broker);
                rounds.add(new Cost(after.allocatedBytes - before.allocatedBytes, after.hops - before.hops,
                        after.journalBytes - before.journalBytes));
            }
            BrokerCounters counters = broker.counters();
            assertThat(counters.get(Counter.DELIVERED)).as("deliveries of %s", script).isEqualTo(ROUNDS * BATCH);
            assertThat(counters.unsettledMessages()).as("unacknowledged deliveries of %s", script).isZero();
            assertThat(counters.get(Counter.CONFIRMS_OUTSTANDING)).as("unconfirmed publishes of %s", script).isZero();
        }
        return new Cost(
                median(rounds, Cost::allocatedBytes), median(rounds, Cost::hops), median(rounds, Cost::journalBytes));
    }

    private static Cost totals(DeterministicBroker broker) {
        return new Cost(broker.loops().metered(), broker.loops().hops(), broker.journalEnd());
    }

    private static double median(List<Cost> rounds, ToDoubleFunction<Cost> count) {
        return rounds.stream().mapToDouble(count).sorted().toArray()[ROUNDS / 2] / BATCH;
    }

    private static Socket connect(DeterministicBroker broker, byte[] login) throws IOException {
        Socket socket = broker.dial(0);
        exchange(socket, login);
        return socket;
    }

    /** Sends the bytes in one piece, runs the loops until they are idle, and returns the connection's output. */
    private static byte[] exchange(Socket socket, byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        for (int count; (count = socket.getInputStream().available()) > 0;) {
            byte[] part = new byte[count];
            output.write(part, 0, socket.getInputStream().read(part));
        }
        return output.toByteArray();
    }
}
