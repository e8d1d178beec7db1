package io.sluicemq.interop.management;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Level;
import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.testkit.ExceedsLimit;
import io.sluicemq.testkit.LogCapture;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.Connection;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.MapMessage;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.StreamMessage;
import jakarta.jms.TextMessage;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.ScheduledMessage;
import org.apache.activemq.artemis.api.core.QueueConfiguration;
import org.apache.activemq.artemis.api.core.RoutingType;
import org.apache.activemq.artemis.api.core.management.SimpleManagement;
import org.apache.activemq.artemis.api.jms.management.JMSManagementHelper;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The management messages of Artemis and ActiveMQ, as their clients send them. */
@Tag("full")
class ManagementRequestsTest extends ManagedBroker {

    /** Sends a request, and returns the consumer of its replies. */
    private static MessageConsumer ask(Session session, Destination service, Message request) throws JMSException {
        Destination replies = session.createTemporaryQueue();
        MessageConsumer consumer = session.createConsumer(replies);
        request.setJMSReplyTo(replies);
        session.createProducer(service).send(request);
        return consumer;
    }

    private static TextMessage invoke(Session session, String resource, String operation, String arguments)
            throws JMSException {
        Message request = session.createTextMessage(arguments);
        request.setStringProperty("_AMQ_ResourceName", resource);
        request.setStringProperty("_AMQ_OperationName", operation);
        request.setJMSCorrelationID(operation);
        Message reply = next(ask(session, session.createQueue("activemq.management"), request));
        assertThat(reply.getJMSCorrelationID()).isEqualTo(operation);
        return (TextMessage) reply;
    }

    private static MapMessage statistics(Session session, Destination service) throws JMSException {
        return (MapMessage) next(ask(session, service, session.createMessage()));
    }

    private static void send(Session session, String queue, int count) throws JMSException {
        MessageProducer producer = session.createProducer(session.createQueue(queue));
        for (int i = 0; i < count; i++) {
            Message message = session.createTextMessage("m" + i);
            message.setIntProperty("n", i);
            producer.send(message);
        }
    }

    @Test
    @SuppressWarnings("try") // SimpleManagement.close declares Exception
    void shouldServeSimpleManagement() throws Exception {
        send(session(Client.CORE, "operator"), "orders", 5);
        try (SimpleManagement core = new SimpleManagement(url(), "operator", PASSWORD).open();
                LogCapture audit = new LogCapture()) {
            // These are the requests of 'artemis check node --up' and 'artemis queue stat'.
            assertThat(invoke(session(Client.CORE, "monitor"), "broker", "isStarted", "").getText())
                    .isEqualTo("[true]");
            assertThat(core.listNetworkTopology().getJsonObject(0).getString("nodeID")).isEqualTo(core.getNodeID());
            assertThat(core.simpleManagement("broker", "listQueues",
                    "{\"field\":\"MESSAGE_COUNT\",\"operation\":\"GREATER_THAN\",\"value\":\"4\"}", 1, 50))
                    .contains("\"name\":\"orders\"", "\"messagesAdded\":\"5\"", "\"count\":1");
            assertThat(core.getMessageCountOnQueue("orders")).isEqualTo(5);
            assertThat(core.getNumberOfConsumersOnQueue("orders")).isZero();
            core.simpleManagementVoid("broker", "createQueue",
                    QueueConfiguration.of("later").setRoutingType(RoutingType.ANYCAST).toJSON());

            assertThat(core.simpleManagementLong("queue.orders", "countMessages", "n > 1 AND AMQPriority = 4"))
                    .isEqualTo(3);
            assertThat(core.simpleManagementInt("queue.orders", "moveMessages", "n > 2", "later")).isEqualTo(2);
            assertThat(core.simpleManagementInt("queue.orders", "removeMessages", "n = 0")).isEqualTo(1);

            assertThat(core.simpleManagement("queue.later", "listMessagesAsJSON", "n = 4")).contains("\"n\":4");
            assertThat(core.getQueueCounts(100)).containsEntry("orders", 2L).containsEntry("later", 2L);
            assertThatThrownBy(core::rebuildPageCounters).hasMessageContaining("does not support");
            assertThatThrownBy(() -> core.getMessageCountOnQueue("missing")).hasMessageContaining("no queue 'missing'");
            core.simpleManagementVoid("broker", "destroyQueue", "later");
            assertThat(core.getQueueCounts(100)).doesNotContainKeys("later", "activemq.management");
            assertThat(audit.messages(Level.INFO))
                    .anyMatch(line -> line.matches(".*operator .*deleted the queue 'later'.*"));
        }
    }

    @Test
    void shouldServeTheJmsManagementHelperWithALargeReply() throws Exception {
        Channel channel = channel("app", "/");
        for (int i = 0; i < 500; i++) {
            channel.queueDeclareNoWait("q".repeat(250) + i, false, true, false, null);
        }
        channel.queueDeclare("last", false, true, false, null);
        channel("app", "other").queueDeclare("foreign", true, false, false, null);
        Session session = session(Client.CORE, "monitor");
        Message request = session.createMessage();
        JMSManagementHelper.putAttribute(request, "broker", "queueNames");

        Message reply = next(ask(session, session.createQueue("activemq.management"), request));

        assertThat(JMSManagementHelper.hasOperationSucceeded(reply)).isTrue();
        assertThat(reply.getJMSCorrelationID()).isEqualTo(request.getJMSMessageID());
        assertThat((Object[]) JMSManagementHelper.getResult(reply)).hasSize(502).contains("last")
                .doesNotContain("foreign");
    }

    @ParameterizedTest
    @EnumSource
    void shouldApplyRolesAndPermissionsOnEveryProtocol(Client client) throws Exception {
        Session app = session(client, "app");
        send(app, "orders", 2);
        Session monitor = session(client, "monitor");

        assertThat(invoke(monitor, "queue.orders", "getMessageCount", "[]").getText()).isEqualTo("[2]");
        assertThat(invoke(app, "queue.orders", "getMessageCount", "[]").getText()).contains("needs the role monitor");
        TextMessage refused = invoke(monitor, "queue.orders", "removeAllMessages", "[]");
        assertThat(refused.getBooleanProperty("_AMQ_OperationSucceeded")).isFalse();
        assertThat(refused.getText()).contains("needs the role operator");
        assertThat(invoke(session(client, "limited"), "queue.orders", "removeAllMessages", "").getText())
                .contains("refused for user 'limited'");
        assertThat(invoke(monitor, "broker", "listQueues", "[{").getText()).contains("not JSON");
        assertThat(statistics(monitor, monitor.createQueue("ActiveMQ.Statistics.Destination.orders")).getLong("size"))
                .isEqualTo(2);
        assertThatThrownBy(() -> monitor.createConsumer(monitor.createQueue("activemq.management")))
                .isInstanceOf(JMSException.class);
    }

    @Test
    void shouldNotTakeMalformedArgumentsForAnEmptyFilter() throws Exception {
        Session session = session(Client.CORE, "operator");
        send(session, "orders", 2);

        for (String arguments : List.of("\"n = 0\"", "{\"filter\": \"n = 0\"}", "[[\"n = 0\"]]", "[]", "")) {
            assertThat(invoke(session, "queue.orders", "removeMessages", arguments)
                    .getBooleanProperty("_AMQ_OperationSucceeded")).as(arguments).isFalse();
        }
        StreamMessage list = session.createStreamMessage();
        list.writeString("n = 0");
        JMSManagementHelper.putAttribute(list, "queue.orders", "removeMessages");
        assertThat(next(ask(session, session.createQueue("hornetq.management"), list))
                .getBooleanProperty("_AMQ_OperationSucceeded")).isFalse();

        assertThat(invoke(session, "queue.orders", "getMessageCount", "").getText()).isEqualTo("[2]");
    }

    @Test
    void shouldLimitTheSizeOfARequestAlsoIfItIsCompressed() throws Exception {
        Connection connection = connect(Client.OPENWIRE, "operator");
        Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
        send(session, "orders", 2);
        String padded = " ".repeat(100_000) + "[\"n = 0\"]";

        assertThatThrownBy(() -> invoke(session, "queue.orders", "removeMessages", padded))
                .hasMessageContaining("bytes of a management request");
        ((ActiveMQConnection) connection).setUseCompression(true);
        assertThat(invoke(session, "queue.orders", "removeMessages", " ".repeat(1 << 20) + padded).getText())
                .contains("arguments exceed");
        assertThat(invoke(session, "queue.orders", "removeMessages", "[\"n = 0\"]").getText()).isEqualTo("[1]");
    }

    @Test
    void shouldRetryDeadLettersAndNotMoveThemToAReplyAddress() throws Exception {
        Channel channel = channel("operator", "/");
        channel.queueDeclare("dead", true, false, false, null);
        channel.queueDeclare("q", true, false, false,
                Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", "dead"));
        channel.basicConsume("amq.rabbitmq.reply-to", true, (_, _) -> {}, _ -> {});
        channel.basicPublish(
                "", "q", new AMQP.BasicProperties.Builder().replyTo("amq.rabbitmq.reply-to").build(), new byte[1]);
        GetResponse request = await().until(() -> channel.basicGet("q", false), Objects::nonNull);
        channel.basicReject(request.getEnvelope().getDeliveryTag(), false);
        await().until(() -> channel.messageCount("dead") == 1);
        Session session = session(Client.CORE, "operator");

        assertThat(invoke(session, "queue.dead", "moveMessages", "[\"\", \"" + request.getProps().getReplyTo() + "\"]")
                .getText()).contains("to no queue");
        assertThat(invoke(session, "queue.dead", "retryMessages", "").getText()).isEqualTo("[1]");
        assertThat(channel.messageCount("q")).isEqualTo(1);
    }

    @Test
    void shouldNotRetryToADestinationThatTheSenderHasForged() throws Exception {
        Channel operator = channel("operator", "/");
        operator.queueDeclare("own.dead", true, false, false, null);
        operator.queueDeclare("payments", true, false, false, null);
        Channel limited = channel("limited", "/");
        limited.queueDeclare("own.q", true, false, false,
                Map.of("x-message-ttl", 0, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", "own.dead"));
        Map<String, Object> forged = Map.of("queue", "own.q", "reason", "expired", "count", 1L,
                "time", Date.from(Instant.EPOCH), "exchange", "", "routing-keys", List.of("payments"));
        limited.basicPublish("", "own.q",
                new AMQP.BasicProperties.Builder().headers(Map.of("x-death", List.of(forged))).build(), new byte[1]);
        await().until(() -> operator.messageCount("own.dead") == 1);
        limited.queueDelete("own.q");

        assertThat(invoke(session(Client.CORE, "operator"), "queue.own.dead", "retryMessages", "").getText())
                .isEqualTo("[0]");
        assertThat(operator.messageCount("payments")).isZero();
    }

    @Test
    @ExceedsLimit("Management requests")
    void shouldLimitBlockedOperationsAndStillAnswerQueries() throws Exception {
        Session session = session(Client.CORE, "operator");
        send(session, "small", 1);
        send(session, "orders", 29);
        BlockingQueue<String> replies = new LinkedBlockingQueue<>();
        for (int n = 0; n < 29; n++) {
            Channel channel = channel("operator", "/");
            channel.basicConsume("amq.rabbitmq.reply-to", true,
                    (_, reply) -> replies.add(new String(reply.getBody(), UTF_8)), _ -> {});
            channel.basicPublish("", "activemq.management", new AMQP.BasicProperties.Builder()
                    .replyTo("amq.rabbitmq.reply-to")
                    .headers(Map.of("_AMQ_ResourceName", "queue.orders", "_AMQ_OperationName", "moveMessages"))
                    .build(), ("[\"n = " + n + "\", \"small\"]").getBytes(UTF_8));
        }

        assertThat(replies.poll(TestDeadline.MILLIS, TimeUnit.MILLISECONDS)).contains("too many operations");
        assertThat(invoke(session, "queue.orders", "getMessageCount", "").getText()).as("the response to a bystander")
                .isEqualTo("[29]");
    }

    @Test
    void shouldServeARequestAtTheCommitAndReplyDirectly() throws Exception {
        Channel channel = channel("operator", "/");
        channel.queueDeclare("q", true, false, false, null);
        CompletableFuture<String> reply = new CompletableFuture<>();
        channel.basicConsume("amq.rabbitmq.reply-to", true,
                (_, message) -> reply.complete(new String(message.getBody(), UTF_8)), _ -> {});
        channel.txSelect();
        AMQP.BasicProperties.Builder request = new AMQP.BasicProperties.Builder().replyTo("amq.rabbitmq.reply-to");

        request.headers(Map.of("_AMQ_ResourceName", "queue.q", "_AMQ_OperationName", "pause"));
        channel.basicPublish("", "activemq.management", request.build(), new byte[0]);
        channel.txRollback();
        request.headers(Map.of("_AMQ_ResourceName", "queue.q", "_AMQ_Attribute", "paused"));
        channel.basicPublish("", "activemq.management", request.build(), new byte[0]);
        channel.txCommit();

        assertThat(reply.get(TestDeadline.MILLIS, TimeUnit.MILLISECONDS)).isEqualTo("[false]");
    }

    @Test
    void shouldNotReplyWhereTheRequesterMayNotWrite() throws Exception {
        Channel channel = channel("app", "/");
        channel.queueDeclare("orders", true, false, false, null);
        Session session = session(Client.OPENWIRE, "limited");
        Message request = session.createMessage();
        request.setJMSReplyTo(session.createQueue("orders"));

        assertThatThrownBy(
                () -> session.createProducer(session.createQueue("ActiveMQ.Statistics.Broker")).send(request))
                .hasMessageContaining("refused for user 'limited'");
        assertThat(channel.messageCount("orders")).isZero();
    }

    @Test
    void shouldReplyWithStatistics() throws Exception {
        Session session = session(Client.OPENWIRE, "monitor");
        send(session, "orders.a", 1);
        send(session, "orders.b", 2);
        session.createConsumer(session.createTopic("prices"));

        assertThat(statistics(session, session.createQueue("ActiveMQ.Statistics.Broker")).getLong("size")).isEqualTo(3);
        assertThat(statistics(session, session.createTopic("ActiveMQ.Statistics.Destination.prices"))
                .getLong("consumerCount")).isEqualTo(1);
        assertThat(statistics(session, session.createQueue("ActiveMQ.Statistics.Subscription"))
                .getString("destinationName"))
                .matches("(queue|topic)://.+");
        assertThat(statistics(session, session.createQueue("ActiveMQ.Statistics.Teapot")).getString("error"))
                .contains("does not support");

        Message request = session.createMessage();
        request.setBooleanProperty("ActiveMQ.Statistics.Destination.List.End.With.Null", true);
        MessageConsumer replies =
                ask(session, session.createQueue("ActiveMQ.Statistics.Destination.orders.>"), request);
        assertThat(((MapMessage) next(replies)).getString("destinationName")).isEqualTo("queue://orders.a");
        assertThat(((MapMessage) next(replies)).getLong("enqueueCount")).isEqualTo(2);
        assertThat(((MapMessage) next(replies)).getMapNames().hasMoreElements()).isFalse();
    }

    @Test
    void shouldBrowseAndCancelScheduledMessages() throws Exception {
        Session session = session(Client.OPENWIRE, "operator");
        session.createConsumer(session.createTopic("prices"));
        schedule(session, session.createQueue("a"), "first");
        schedule(session, session.createQueue("b"), "second");
        schedule(session, session.createTopic("prices"), "third");
        send(session, "a", 1);
        Destination scheduler = session.createTopic(ScheduledMessage.AMQ_SCHEDULER_MANAGEMENT_DESTINATION);

        TextMessage job = (TextMessage) next(ask(session, scheduler, action(session, "BROWSE")));
        assertThat(job.getText()).isEqualTo("first");
        Message remove = action(session, "REMOVE");
        remove.setStringProperty("scheduledJobId", job.getStringProperty("scheduledJobId"));
        session.createProducer(scheduler).send(remove);
        Message past = action(session, "REMOVEALL");
        past.setStringProperty(ScheduledMessage.AMQ_SCHEDULER_ACTION_START_TIME, "0");
        past.setStringProperty(ScheduledMessage.AMQ_SCHEDULER_ACTION_END_TIME, "1");
        session.createProducer(scheduler).send(past);
        Session limited = session(Client.OPENWIRE, "limited");
        limited.createProducer(scheduler).send(action(limited, "REMOVEALL"));
        Session monitor = session(Client.OPENWIRE, "monitor");
        assertThatThrownBy(() -> monitor.createProducer(scheduler).send(action(monitor, "REMOVEALL")))
                .hasMessageContaining("needs the role operator");
        assertThat(invoke(session, "queue.a", "getScheduledCount", "").getText()).isEqualTo("[0]");
        assertThat(invoke(session, "queue.b", "getScheduledCount", "").getText()).isEqualTo("[1]");

        session.createProducer(scheduler).send(action(session, "REMOVEALL"));

        assertThat(invoke(session, "address.prices", "getMessageCount", "").getText()).isEqualTo("[0]");
        restart();
        assertThat(invoke(session(Client.CORE, "monitor"), "broker", "getTotalMessageCount", "").getText())
                .isEqualTo("[1]");
    }

    private static void schedule(Session session, Destination to, String text) throws JMSException {
        Message message = session.createTextMessage(text);
        message.setLongProperty(ScheduledMessage.AMQ_SCHEDULED_DELAY, TimeUnit.HOURS.toMillis(1));
        session.createProducer(to).send(message);
    }

    private static Message action(Session session, String name) throws JMSException {
        Message request = session.createMessage();
        request.setStringProperty(ScheduledMessage.AMQ_SCHEDULER_ACTION, name);
        return request;
    }
}
