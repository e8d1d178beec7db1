package io.sluicemq.hostile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.sluicemq.protocol.amqp091.codec.RawArguments;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.testkit.ChildJvm;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.qpid.protonj2.types.messaging.ApplicationProperties;
import org.apache.qpid.protonj2.types.messaging.Data;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A broker with default limits refuses excessive definitions, and its live heap stays within their budget. */
class TopologyFloodTest {

    private static final long BUDGET_BYTES = (128 << 20) / 5;

    private static ForkedBroker broker;

    @BeforeAll
    static void start(@TempDir Path data) throws IOException {
        broker = ForkedBroker.start("-Xmx128m", "-XX:MarkSweepDeadRatio=0", ChildJvm.QUICK_JIT,
                "-Dhosted.data=" + data);
    }

    @AfterAll
    static void stop() throws IOException {
        broker.close();
    }

    @AfterEach
    void awaitDeletion() {
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> assertThat(broker.stats().counters()).contains("queues=0,", "bindings=0,"));
    }

    private static byte[] exclusiveQueue(String name, Consumer<RawArguments> arguments) {
        return RawFrames.queueDeclare(1, name, arguments, false, false, true, false, true);
    }

    private static byte[] definition(String kind, String name) {
        return switch (kind) {
            case "queue" -> exclusiveQueue(name, none -> {});
            case "selector" -> exclusiveQueue(name, table -> table.field("x-filter", "a*a+".repeat(4000) + "a=1"));
            case "arguments" ->
                RawFrames.queueBind(1, "q", "amq.direct", name, true, table -> table.field("a", "x".repeat(100_000)));
            case "topic" -> RawFrames.queueBind(1, "q", "amq.topic", name + ".a".repeat(120), true, none -> {});
            case "headers" -> RawFrames.queueBind(1, "q", "amq.headers", "", true, table -> {
                table.field("x-match", "any");
                IntStream.range(1000, 1100).forEach(i -> table.field(name + i, i));
            });
            default -> throw new IllegalArgumentException(kind);
        };
    }

    @ParameterizedTest
    @CsvSource({"queue, 6000", "selector, 40", "arguments, 90", "topic, 1100", "headers, 550"})
    void shouldRefuseDefinitionsBeforeTheyExceedTheBudget(String kind, int count) throws IOException {
        try (Amqp091HostileClient flood = Amqp091HostileClient.withChannel(broker.port()).readTimeout(60_000);
                Amqp091HostileClient bystander = Amqp091HostileClient.withChannel(broker.port())) {
            long before = broker.stats().heapBytes();
            flood.send(exclusiveQueue("q", none -> {}));
            for (int i = 0; i < count; i++) {
                flood.send(definition(kind, "n" + i));
            }

            assertThat(flood.channelCloseCode(1)).isEqualTo(406);
            assertThat(broker.stats().heapBytes() - before).isBetween(BUDGET_BYTES / 10, BUDGET_BYTES);
            bystander.send(exclusiveQueue("own", none -> {}));
            assertThat(bystander.depth(1, "own")).isZero();
        }
    }

    @Test
    void shouldRefusePublishOverTheMatchingLimitOnBothProtocols() throws IOException {
        String value = "a".repeat(100_000);
        try (Amqp091HostileClient peer = Amqp091HostileClient.withChannel(broker.port());
                Amqp10HostileClient sender = Amqp10HostileClient.open(broker.port(), 0)) {
            peer.send(exclusiveQueue("q", table -> table.field("x-filter", "s LIKE '%" + "a_".repeat(7000) + "b%'")),
                    RawFrames.queueBind(1, "q", "amq.fanout", "", true, none -> {}), RawFrames.confirmSelect(1, true));
            byte[] headers = new RawArguments().shortInt(0x2000).table(table -> table.field("s", value)).toBytes();
            peer.send(RawFrames.publish(1, "amq.fanout", "", false, false), RawFrames.header(1, 0, headers));
            peer.expect(1, 20, 40); // channel.close, not preceded by a confirm

            sender.attachSender(0, "/exchanges/amq.fanout");
            sender.send(Amqp10TestFrames.frame(0, Amqp10HostileClient.transfer(0, 0), Amqp10TestFrames.join(
                    Amqp10TestFrames.encode(new ApplicationProperties(Map.of("s", value.substring(50_000)))),
                    Amqp10TestFrames.encode(new Data(new byte[1])))));
            assertThat(sender.skipTo(Disposition.class).getState()).isInstanceOfSatisfying(Rejected.class,
                    rejected -> assertThat(rejected.getError().getDescription()).contains("matching work limit"));
        }
    }
}
