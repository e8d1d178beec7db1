package io.sluicemq.interop.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.qpid.protonj2.client.Client;
import org.apache.qpid.protonj2.client.ClientOptions;
import org.apache.qpid.protonj2.client.Connection;
import org.apache.qpid.protonj2.client.ConnectionOptions;
import org.apache.qpid.protonj2.client.Delivery;
import org.apache.qpid.protonj2.client.Message;
import org.apache.qpid.protonj2.client.Receiver;
import org.apache.qpid.protonj2.client.Sender;
import org.apache.qpid.protonj2.client.exceptions.ClientException;

/** Common protonj2-client operations for tests. */
final class ProtonClient {

    /** How long to wait before concluding that no message arrives, in milliseconds. */
    static final long QUIET_MILLIS = ShortWait.millis(150);

    private ProtonClient() {}

    /** Returns options with the test user's credentials and a timeout of {@link #TIMEOUT_MILLIS}. */
    static ConnectionOptions options(InteropFixture lab) {
        return new ConnectionOptions().user(lab.broker().user()).password(lab.broker().password())
                .openTimeout(TestDeadline.MILLIS)
                // No request timeout: the client's timer closes the transaction coordinator even after a success.
                .sendTimeout(TestDeadline.MILLIS).drainTimeout(TestDeadline.MILLIS)
                .closeTimeout(TestDeadline.MILLIS);
    }

    /** Returns a client that is closed after the test. A null container ID is generated. */
    static Client client(InteropFixture lab, String id) {
        Client client = id == null ? Client.create() : Client.create(new ClientOptions().id(id));
        lab.closing(client::close);
        return client;
    }

    static Connection connect(InteropFixture lab) throws Exception {
        return connect(lab, settings -> {});
    }

    static Connection connect(InteropFixture lab, Consumer<ConnectionOptions> settings) throws Exception {
        return connect(client(lab, null), lab, settings);
    }

    static Connection connect(Client client, InteropFixture lab, Consumer<ConnectionOptions> settings)
            throws Exception {
        ConnectionOptions options = options(lab);
        settings.accept(options);
        Connection connection = client.connect(lab.broker().host(), lab.broker().port(), options);
        connection.openFuture().get();
        return connection;
    }

    /** Returns a queue that is auto-created on use and deleted after the test. */
    static String queue(InteropFixture lab) {
        return lab.deleteAfterTest(lab.name("queue"));
    }

    /** Sends durable text messages, waiting for each to be accepted. */
    static void send(Sender sender, String... texts) throws ClientException {
        for (String text : texts) {
            sender.send(Message.create(text).durable(true)).awaitAccepted(TestDeadline.MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    /** Sends durable text messages with a new sender. */
    static void send(Connection connection, String address, String... texts) throws ClientException {
        Sender sender = connection.openSender(address);
        send(sender, texts);
        sender.close();
    }

    /** The next delivery, which must come soon. */
    static Delivery receive(Receiver receiver) throws ClientException {
        Delivery delivery = receiver.receive(TestDeadline.MILLIS, TimeUnit.MILLISECONDS);
        assertThat(delivery).as("a delivery within %s ms", TestDeadline.MILLIS).isNotNull();
        return delivery;
    }

    static String text(Delivery delivery) throws ClientException {
        return (String) delivery.message().body();
    }

    /** The texts of the next deliveries. */
    static List<String> texts(Receiver receiver, int count) throws ClientException {
        List<String> texts = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            texts.add(text(receive(receiver)));
        }
        return texts;
    }

    /** The receiver must get nothing more. */
    static void shouldBeEmpty(Receiver receiver) throws ClientException {
        assertThat(receiver.receive(QUIET_MILLIS, TimeUnit.MILLISECONDS)).isNull();
    }
}
