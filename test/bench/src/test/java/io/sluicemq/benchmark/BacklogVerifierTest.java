package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.junit.AmqpUri;
import io.sluicemq.junit.SluiceMQExtension;
import java.net.URI;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(SluiceMQExtension.class)
@Tag("full")
class BacklogVerifierTest {

    private static final int QUEUES = 3;
    private static final String FIRST_QUEUE = "sluicemq-backlog-0";

    private Connection connection;
    private Channel channel;
    private BacklogVerifier backlog;

    @BeforeEach
    void declare(@AmqpUri String uri) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setUri(uri);
        connection = factory.newConnection();
        channel = connection.createChannel();
        backlog = new BacklogVerifier(URI.create(uri).getPort(), QUEUES, 100, 50);
        backlog.declare();
    }

    @AfterEach
    void delete() throws Exception {
        for (int i = 0; i < QUEUES; i++) {
            channel.queueDelete("sluicemq-backlog-" + i);
        }
        connection.close();
    }

    @Test
    void shouldDrainEverythingAfterTwoFills() throws Exception {
        List<Long> reported = new ArrayList<>();

        BacklogVerifier.Throughput first = backlog.fill(0, 1000, reported::add);
        backlog.fill(1000, 1777, reported::add);
        long depth = backlog.depth();
        BacklogVerifier.Throughput drained = backlog.drain(1777, reported::add);

        assertThat(first.messages()).isEqualTo(1000);
        assertThat(depth).isEqualTo(1777);
        assertThat(drained.messages()).isEqualTo(1777);
        assertThat(drained.perSecond()).isPositive();
        assertThat(drained.slowestPerSecond()).isPositive().isLessThanOrEqualTo(drained.perSecond());
        assertThat(backlog.depth()).isZero();
    }

    @Test
    void shouldDetectLostMessage() throws Exception {
        backlog.fill(0, 60, count -> {});
        channel.basicGet(FIRST_QUEUE, true);

        assertThatThrownBy(() -> backlog.drain(60, count -> {}))
                .isInstanceOf(BenchmarkTargetException.class)
                .hasMessage("sluicemq-backlog-0 delivered message 3; expected 0");
    }

    @Test
    void shouldDetectDuplicateMessage() throws Exception {
        backlog.fill(0, 3, count -> {});
        GetResponse message = channel.basicGet(FIRST_QUEUE, true);
        channel.basicPublish("", FIRST_QUEUE, null, message.getBody());
        channel.basicPublish("", FIRST_QUEUE, null, message.getBody());

        assertThatThrownBy(() -> backlog.drain(6, count -> {}))
                .isInstanceOf(BenchmarkTargetException.class)
                .hasMessage("sluicemq-backlog-0 delivered message 0; expected 3");
    }

    @Test
    void shouldDetectCorruptMessage() throws Exception {
        byte[] body = new byte[100];
        ByteBuffer.wrap(body).putLong(0, 0);
        channel.basicPublish("", FIRST_QUEUE, null, body);

        assertThatThrownBy(() -> backlog.drain(1, count -> {}))
                .isInstanceOf(BenchmarkTargetException.class)
                .hasMessage("corrupt message in sluicemq-backlog-0; expected message 0");
    }

    @Test
    void shouldDetectExtraMessages() throws Exception {
        backlog.fill(0, 4, count -> {});

        assertThatThrownBy(() -> backlog.drain(3, count -> {}))
                .isInstanceOf(BenchmarkTargetException.class)
                .hasMessageContaining("left");
    }

    @Test
    void shouldReportMissingQueue() throws Exception {
        channel.queueDelete(FIRST_QUEUE);

        assertThatThrownBy(() -> backlog.depth())
                .isInstanceOf(BenchmarkTargetException.class)
                .hasMessageStartingWith("queue not found: 404");
        channel.queueDeclare(FIRST_QUEUE, true, false, false, null);
    }
}
