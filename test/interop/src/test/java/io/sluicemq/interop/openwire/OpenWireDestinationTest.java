package io.sluicemq.interop.openwire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropFixture;
import jakarta.jms.Connection;
import jakarta.jms.Destination;
import jakarta.jms.InvalidDestinationException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import java.util.ArrayList;
import java.util.List;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.command.ConsumerId;
import org.apache.activemq.command.ConsumerInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@DisabledOnRabbitMq("OpenWire")
class OpenWireDestinationTest extends OpenWireTestBase {
    @Test
    void shouldSendToAndConsumeFromComposites() throws Exception {
        Session session = session(connect(""));
        String[] names = {lab.queue(), lab.queue(), lab.name("topic")};
        Queue all = session.createQueue(names[0] + "," + names[1] + ",topic://" + names[2]);
        MessageConsumer consumer = session.createConsumer(all);

        send(session, all, "x");

        List<String> sources = new ArrayList<>();
        for (int i = 0; i < names.length; i++) {
            sources.add(expect(consumer, "x").getJMSDestination().toString());
        }
        assertThat(sources).containsOnly("queue://" + names[0], "queue://" + names[1], "topic://" + names[2]);
    }

    @ParameterizedTest
    @CsvSource({"*.x,1000", "*.x.>,0"})
    void shouldConsumeFromExistingAndLaterQueuesByWildcard(String pattern, int prefetch) throws Exception {
        Session session = session(connect("jms.prefetchPolicy.all=" + prefetch));
        String root = lab.name("root") + ".";
        send(session, session.createQueue(lab.deleteAfterTest(root + "a.y")), "unmatched");
        send(session, session.createQueue(root + "a.x"), "existing");
        MessageConsumer consumer = session.createConsumer(session.createQueue(root + pattern));
        expect(consumer, "existing");
        lab.channel().queueDelete(root + "a.x");

        Queue later = session.createQueue(lab.deleteAfterTest(root + "b.x"));
        send(session, later, "later");

        assertThat(expect(consumer, "later").getJMSDestination()).isEqualTo(later);
        assertThat(lab.depth(root + "a.y")).isOne();
    }

    @Test
    void shouldSubscribeToTopicsByWildcard() throws Exception {
        Session session = session(connect(""));
        MessageConsumer word = session.createConsumer(session.createTopic("prices.*"));
        MessageConsumer rest = session.createConsumer(session.createTopic("prices.>"));

        send(session, session.createTopic("prices.a.b"), "deep");
        send(session, session.createTopic("prices.a"), "shallow");

        expect(rest, "deep", "shallow");
        assertThat(expect(word, "shallow").getJMSDestination()).isEqualTo(session.createTopic("prices.a"));
    }

    @Test
    void shouldCopyAVirtualTopicToItsConsumerQueues() throws Exception {
        Session session = session(connect(""));
        Queue offline = session.createQueue(lab.deleteAfterTest("Consumer.A.VirtualTopic.Orders"));
        session.createConsumer(offline).close();
        MessageConsumer online =
                session.createConsumer(session.createQueue(lab.deleteAfterTest("Consumer.B.VirtualTopic.>")));

        send(session, session.createTopic("VirtualTopic.Orders"), "1", "2");

        expect(online, "1", "2");
        expect(session.createConsumer(offline), "1", "2");
    }

    @Test
    void shouldAnnounceTemporaryDestinations() throws Exception {
        ActiveMQConnection earlier = connect("");
        Connection owner = connect("");
        Session session = session(owner);
        TemporaryQueue queue = session.createTemporaryQueue();
        var both = List.of((ActiveMQDestination) queue, (ActiveMQDestination) session.createTemporaryTopic());

        send(session(connect("")), queue, "from a later connection");

        expect(session.createConsumer(queue), "from a later connection");
        InteropFixture.until("announced", () -> both.stream().noneMatch(earlier::isDeleted));
        owner.close();
        InteropFixture.until("withdrawn", () -> both.stream().allMatch(earlier::isDeleted));
        Session uninformed = session(connect("jms.watchTopicAdvisories=false"));
        assertThatThrownBy(() -> send(uninformed, queue, "x")).isInstanceOf(InvalidDestinationException.class);
    }

    @Test
    void shouldEnforceTheOwnerOfATemporaryDestination() throws Exception {
        Session owner = session(connect(""));
        ActiveMQConnection other = connect("");
        for (Destination each : List.of(owner.createTemporaryQueue(), owner.createTemporaryTopic())) {
            ConsumerInfo info = new ConsumerInfo(new ConsumerId("c:1:1"));
            info.setDestination((ActiveMQDestination) each);

            assertThatThrownBy(() -> other.syncSendPacket(info)).hasMessageContaining("does not belong");
            assertThatThrownBy(() -> other.destroyDestination(info.getDestination()))
                    .hasMessageContaining("does not belong");
        }
    }

    @Test
    void shouldNameUnsupportedFeatures() throws Exception {
        Session session = session(connect(""));
        Queue queue = session.createQueue(lab.queue());
        Message cron = session.createMessage();
        cron.setStringProperty("AMQ_SCHEDULED_CRON", "* * * * *");

        assertThatThrownBy(() -> session.createProducer(queue).send(cron)).hasMessageContaining("AMQ_SCHEDULED_CRON");
        assertThatThrownBy(() -> send(session, session.createQueue("a.>"), "x")).hasMessageContaining("wildcard");
    }
}
