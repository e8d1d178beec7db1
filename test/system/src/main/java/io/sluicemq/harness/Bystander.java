package io.sluicemq.harness;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.concurrent.TimeoutException;

/** A client that must be served while another one is beyond a limit. */
public final class Bystander {

    private Bystander() {}

    public static void assertProceeds(int port) throws IOException {
        assertProceeds(BrokerUnderTest.at(port));
    }

    /** Checks that a new connection can declare a queue, have a persistent message confirmed, and receive it. */
    public static void assertProceeds(BrokerUnderTest broker) throws IOException {
        try (Connection connection = RealClients.rabbitMq(broker).newConnection("bystander")) {
            assertProceeds(connection);
        } catch (TimeoutException e) {
            throw new AssertionError("the bystander cannot connect", e);
        }
    }

    /** Like {@link #assertProceeds(BrokerUnderTest)}, on a connection that stays open. */
    public static void assertProceeds(Connection connection) throws IOException {
        try (Channel channel = connection.createChannel()) {
            String queue = channel.queueDeclare("bystander", true, false, false, null).getQueue();
            channel.confirmSelect();
            channel.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC, new byte[100]);
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
            if (channel.basicGet(queue, true) == null) {
                throw new AssertionError("the bystander has not received its message");
            }
            channel.queueDelete(queue);
        } catch (TimeoutException | InterruptedException e) {
            throw new AssertionError("the bystander is not served", e);
        }
    }
}
