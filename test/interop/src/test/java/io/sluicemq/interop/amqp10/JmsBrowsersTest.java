package io.sluicemq.interop.amqp10;

import static io.sluicemq.interop.amqp10.QpidJmsClient.send;
import static io.sluicemq.interop.amqp10.QpidJmsClient.text;
import static io.sluicemq.interop.amqp10.QpidJmsClient.texts;
import static io.sluicemq.interop.lab.InteropFixture.numbers;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.QueueBrowser;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.Enumeration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Queue browsers with Qpid JMS. */
@ExtendWith(InteropExtension.class)
@DisabledOnRabbitMq("has no browsers")
@Tag("full")
class JmsBrowsersTest {

    private static List<String> browse(QueueBrowser browser) throws JMSException {
        List<String> texts = new ArrayList<>();
        for (Enumeration<?> each = browser.getEnumeration(); each.hasMoreElements();) {
            texts.add(text((Message) each.nextElement()));
        }
        return texts;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    @Spec({"1.0 §3.5.7", "1.0 §2.6.7"})
    void shouldBrowseWithoutConsuming(int prefetch, InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab, "jms.prefetchPolicy.all=" + prefetch);
        Session session = connection.createSession();
        assertThat(browse(session.createBrowser(queue))).isEmpty();
        send(session, queue, numbers(1, 30));
        QueueBrowser browser = session.createBrowser(queue);
        for (int i = 0; i < 3; i++) {
            assertThat(browse(browser)).containsExactly(numbers(1, 30));
        }
        Enumeration<?> open = browser.getEnumeration();
        assertThat(text((Message) open.nextElement())).isEqualTo("1");
        assertThat(lab.depth(queue.getQueueName())).isEqualTo(30);
        MessageConsumer consumer = session.createConsumer(queue);
        assertThat(texts(consumer, 30)).containsExactly(numbers(1, 30));
        browser.close();
    }

    @Test
    @Spec("1.0 §3.5.7")
    @Tag("extended")
    void shouldBrowseWhileOthersConsume(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession();
        MessageProducer producer = session.createProducer(queue);
        BlockingQueue<String> got = new LinkedBlockingQueue<>();
        Session consuming = connection.createSession();
        consuming.createConsumer(queue).setMessageListener(message -> {
            try {
                got.add(text(message));
            } catch (JMSException e) {
                got.add(e.toString());
            }
        });
        Session browsing = connection.createSession();
        for (int round = 0; round < 20; round++) {
            for (String text : numbers(round * 50 + 1, round * 50 + 50)) {
                producer.send(session.createTextMessage(text));
            }
            List<String> seen = browse(browsing.createBrowser(queue));
            assertThat(seen.stream().map(Integer::valueOf).toList()).isSorted().doesNotHaveDuplicates();
        }
        InteropFixture.until("all are consumed", () -> got.size() == 1_000);
        assertThat(got).containsExactly(numbers(1, 1_000));
        assertThat(browse(browsing.createBrowser(queue))).isEmpty();
    }
}
