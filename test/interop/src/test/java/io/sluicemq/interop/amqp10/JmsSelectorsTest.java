package io.sluicemq.interop.amqp10;

import static io.sluicemq.interop.amqp10.QpidJmsClient.receive;
import static io.sluicemq.interop.amqp10.QpidJmsClient.shouldBeEmpty;
import static io.sluicemq.interop.amqp10.QpidJmsClient.text;
import static io.sluicemq.interop.amqp10.QpidJmsClient.texts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.interop.lab.BugReport;
import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import jakarta.jms.Connection;
import jakarta.jms.DeliveryMode;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Selectors as Qpid JMS sends them, over properties and headers of every type. */
@ExtendWith(InteropExtension.class)
@DisabledOnRabbitMq("has no selectors")
@Tag("full")
class JmsSelectorsTest {

    /** Browses the queue with a selector. */
    private static List<String> matching(Session session, Queue queue, String selector) throws JMSException {
        List<String> texts = new ArrayList<>();
        QueueBrowser browser = session.createBrowser(queue, selector);
        for (Enumeration<?> each = browser.getEnumeration(); each.hasMoreElements();) {
            texts.add(text((Message) each.nextElement()));
        }
        browser.close();
        return texts;
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "t = TRUE", "t <> FALSE", "b = 7", "s = -300", "i = 70000", "l = 5000000000", "f = 1.5", "d = 2.25e0",
                "n = 'text'", "n <> 'other'", "n IN ('a', 'text')", "n NOT IN ('a', 'b')", "n LIKE 't_x%'",
                "missing IS NULL", "n IS NOT NULL", "i BETWEEN 69999 AND 70001", "i NOT BETWEEN 1 AND 2",
                "i + b * 10 = 70070", "-s = 300", "i / 7 = 10000", "d > f AND f > 1", "l > i OR missing = 1",
                "NOT (missing = 1) OR t", "q = 'it''s'", "JMSPriority = 7", "JMSDeliveryMode = 'NON_PERSISTENT'",
                "JMSType = 'kind'", "JMSCorrelationID = 'corr'", "JMSTimestamp > 1600000000000",
                "JMSMessageID LIKE 'ID:%'", "JMSXGroupID = 'g'", "JMSXGroupSeq = 3", "i = 70000.0", "i > 6.9e4"
            })
    @Spec("1.0 §3.5.8")
    @Tag("extended")
    void shouldSelectByPropertiesOfAllTypes(String selector, InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession();
        MessageProducer producer = session.createProducer(queue);
        producer.send(session.createTextMessage("plain"));
        Message message = session.createTextMessage("m");
        message.setBooleanProperty("t", true);
        message.setByteProperty("b", (byte) 7);
        message.setShortProperty("s", (short) -300);
        message.setIntProperty("i", 70_000);
        message.setLongProperty("l", 5_000_000_000L);
        message.setFloatProperty("f", 1.5f);
        message.setDoubleProperty("d", 2.25);
        message.setStringProperty("n", "text");
        message.setStringProperty("q", "it's");
        message.setStringProperty("JMSXGroupID", "g");
        message.setIntProperty("JMSXGroupSeq", 3);
        message.setJMSType("kind");
        message.setJMSCorrelationID("corr");
        producer.send(message, DeliveryMode.NON_PERSISTENT, 7, 0);
        assertThat(matching(session, queue, selector)).contains("m");
        assertThat(matching(session, queue, "NOT (" + selector + ")")).doesNotContain("m");
        MessageConsumer consumer = session.createConsumer(queue, "(" + selector + ") AND n IS NOT NULL");
        assertThat(text(receive(consumer))).isEqualTo("m");
        shouldBeEmpty(consumer);
    }

    @Test
    @Spec("1.0 §3.5.8")
    @BugReport({"QPID-5805 (cpp)", "QPID-5874 (cpp)"})
    void shouldReadEscapesInPatterns(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession();
        MessageProducer producer = session.createProducer(queue);
        for (String n : List.of("a_b", "axb", "a%b", "a\\b")) {
            Message message = session.createTextMessage(n);
            message.setStringProperty("n", n);
            producer.send(message);
        }
        assertThat(matching(session, queue, "n LIKE 'a\\_b' ESCAPE '\\'")).containsExactly("a_b");
        assertThat(matching(session, queue, "n LIKE 'a!%b' ESCAPE '!'")).containsExactly("a%b");
        assertThat(matching(session, queue, "n LIKE 'a\\b'")).containsExactly("a\\b");
        for (String refused : List.of("n LIKE 'a%%b' ESCAPE '%'", "n LIKE 'a__b' ESCAPE '_'")) {
            assertThatThrownBy(() -> session.createConsumer(queue, refused)).as(refused)
                    .isInstanceOf(JMSException.class).hasMessageContaining("escape");
        }
        for (String blank : new String[] {null, "", "   "}) {
            assertThat(matching(session, queue, blank)).hasSize(4);
        }
    }
}
