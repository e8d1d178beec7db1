package io.sluicemq.interop.tools;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.GetResponse;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The command-line clients of rabbitmq-c, a client in C. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class AmqpToolsTest {

    @BeforeEach
    void installed() {
        ExternalClientProcess.assumeInstalled("amqp-publish", "amqp-tools");
    }

    private static String run(InteropFixture lab, String input, String program, String... arguments) throws Exception {
        return ExternalClientProcess.run(input, command(lab, program, arguments));
    }

    private static String[] command(InteropFixture lab, String program, String... arguments) {
        String[] command = new String[arguments.length + 3];
        command[0] = program;
        command[1] = "--url=" + ExternalClientProcess.uri(lab.broker());
        command[2] = "--heartbeat=10";
        System.arraycopy(arguments, 0, command, 3, arguments.length);
        return command;
    }

    /** The tools request no confirms, so another connection can overtake what they have sent. */
    private static void awaitDepth(InteropFixture lab, String queue, long depth) {
        await().until(() -> lab.depth(queue) == depth);
    }

    @Test
    @Spec({"0-9-1 queue.declare", "0-9-1 basic.publish", "0-9-1 basic.get", "0-9-1 queue.delete"})
    void shouldDeclarePublishGetAndDelete(InteropFixture lab) throws Exception {
        String queue = lab.deleteAfterTest(lab.name("tool"));
        assertThat(run(lab, "", "amqp-declare-queue", "--queue=" + queue, "--durable")).isEqualTo(queue + "\n");
        run(lab, "", "amqp-publish", "--routing-key=" + queue, "--persistent", "--content-type=text/plain",
                "--header=a: b", "--body=hello");
        awaitDepth(lab, queue, 1);
        run(lab, "one\ntwo\n", "amqp-publish", "--routing-key=" + queue, "--line-buffered");
        awaitDepth(lab, queue, 3);
        assertThat(run(lab, "", "amqp-get", "--queue=" + queue)).isEqualTo("hello");
        List<GetResponse> left = lab.take(queue);
        assertThat(left).extracting(InteropFixture::text).containsExactly("one\n", "two\n");
        assertThat(run(lab, "", "amqp-delete-queue", "--queue=" + queue)).isEqualTo("0\n");
        assertThat(lab.queueExists(queue)).isFalse();
    }

    @Test
    @Spec("0-9-1 basic.publish")
    void shouldSendPropertiesAndHeaders(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        run(lab, "x".repeat(300_000), "amqp-publish", "--routing-key=" + queue, "--persistent",
                "--content-type=text/plain", "--content-encoding=utf-8", "--reply-to=there", "--header=a: b");
        awaitDepth(lab, queue, 1);
        GetResponse got = lab.take(queue).getFirst();
        assertThat(got.getBody()).hasSize(300_000);
        assertThat(got.getProps().getContentType()).isEqualTo("text/plain");
        assertThat(got.getProps().getContentEncoding()).isEqualTo("utf-8");
        assertThat(got.getProps().getReplyTo()).isEqualTo("there");
        assertThat(got.getProps().getDeliveryMode()).isEqualTo(2);
        assertThat(got.getProps().getHeaders().get("a")).hasToString("b");
    }

    @Test
    @Spec({"0-9-1 basic.consume", "0-9-1 basic.ack", "0-9-1 basic.qos"})
    void shouldConsume(InteropFixture lab) throws Exception {
        String queue = lab.queue();
        lab.send(queue, "1\n", "2\n", "3\n", "4\n");
        String consumed = run(lab, "", "amqp-consume", "--queue=" + queue, "--count=3", "--prefetch-count=1", "cat");
        assertThat(consumed).isEqualTo("1\n2\n3\n");
        awaitDepth(lab, queue, 1);
        assertThat(lab.drain(queue)).containsExactly("4\n");
    }

    @Test
    @Spec({"0-9-1 queue.bind", "0-9-1 queue.declare exclusive"})
    void shouldConsumeFromAnExchange(InteropFixture lab) throws Exception {
        String topic = lab.exchange("topic", java.util.Map.of());
        try (ExternalClientProcess consumer =
                ExternalClientProcess.start("", command(lab, "amqp-consume", "--exchange=" + topic, "--routing-key=a.#",
                        "--exclusive", "--count=1", "cat"))) {
            await().until(() -> {
                // until its queue is bound, nothing is routed
                lab.publish(topic, "a.b", "found");
                return consumer.ended();
            });
            assertThat(consumer.join()).contains("found");
        }
    }

    @Test
    @Spec("0-9-1 channel.close")
    void shouldReportErrors(InteropFixture lab) throws Exception {
        try (ExternalClientProcess getting =
                ExternalClientProcess.start("", command(lab, "amqp-get", "--queue=nothing"))) {
            assertThat(getting.joinFailed()).contains("NOT_FOUND - no queue 'nothing' in vhost '/'");
        }
    }
}
