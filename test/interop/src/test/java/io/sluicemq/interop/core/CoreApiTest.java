package io.sluicemq.interop.core;

import static io.sluicemq.harness.CoreClient.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.harness.CoreClient;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SlowConsumerOptions;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;
import org.apache.activemq.artemis.api.core.QueueConfiguration;
import org.apache.activemq.artemis.api.core.RoutingType;
import org.apache.activemq.artemis.api.core.SimpleString;
import org.apache.activemq.artemis.api.core.client.ClientProducer;
import org.apache.activemq.artemis.api.core.client.ClientSession;
import org.apache.activemq.artemis.api.core.client.ServerLocator;
import org.apache.activemq.artemis.core.protocol.core.impl.PacketImpl;
import org.apache.activemq.artemis.core.transaction.impl.XidImpl;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The Core API of both clients, without JMS. */
@Tag("full")
class CoreApiTest extends CoreTestBase {
    private Object coreSession(CoreClient client, boolean xa) throws Exception {
        start("");
        Object factory = client.factory(server.amqpPort(), Map.of());
        Object locator = call(factory, "getServerLocator");
        resources.add(() -> call(factory, "close")); // also keeps HornetQ's finalizer from closing the locator
        Object session =
                call(call(locator, "createSessionFactory"), "createSession", USER, USER, xa, !xa, !xa, false, 0);
        call(session, "start");
        return session;
    }

    private static void send(Object session, String address, String text) throws Exception {
        Object message = call(session, "createMessage", true);
        call(call(message, "getBodyBuffer"), "writeString", text);
        call(call(session, "createProducer", address), "send", message);
    }

    /** Receives and acknowledges everything in a queue, as address and text. */
    private static List<String> drain(Object session, String queue) throws Exception {
        Object consumer = call(session, "createConsumer", queue);
        List<String> all = new ArrayList<>();
        while (call(consumer, "receiveImmediate") instanceof Object message) {
            all.add(call(message, "getAddress") + " " + call(call(message, "getBodyBuffer"), "readString"));
            call(message, "acknowledge");
        }
        call(consumer, "close");
        return all;
    }

    @ParameterizedTest
    @EnumSource
    void shouldRouteToEveryQueueOfAnAddress(CoreClient client) throws Exception {
        Object session = coreSession(client, false);
        call(session, "createQueue", "a", "a", true);
        call(session, "createQueue", "a", "b", false);
        call(session, "createQueue", "a", "none", "color = 'red'", true);
        assertThatThrownBy(() -> call(session, "createQueue", "a", "b", false)).hasMessageContaining("already exists");
        send(session, "a", "1");
        send(session, "a", "2");
        assertThat(drain(session, "a")).containsExactly("a 1", "a 2").isEqualTo(drain(session, "b"));
        assertThat(drain(session, "none")).isEmpty();
        call(session, "deleteQueue", "b");
        assertThatThrownBy(() -> drain(session, "b")).hasMessageContaining("no queue 'b'");
    }

    /** The client keeps only the latest response, so the response to a send must not follow that to a later call. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldRespondToAsynchronousSendsBeforeALaterBlockingCall(boolean callSends) throws Exception {
        start("");
        ServerLocator locator = (ServerLocator) call(
                CoreClient.ARTEMIS.factory(server.amqpPort(), Map.of()), "getServerLocator");
        resources.add(locator);
        ClientSession session = locator.setConfirmationWindowSize(65_536)
                .setBlockOnDurableSend(false)
                .setBlockOnNonDurableSend(true)
                .setCallTimeout(TestDeadline.MILLIS)
                .createSessionFactory()
                .createSession(USER, USER, false, true, true, false, 0);
        session.createQueue(QueueConfiguration.of("a"));
        ClientProducer producer = session.createProducer("a");
        AtomicInteger confirmed = new AtomicInteger();
        locator.addIncomingInterceptor((packet, _) -> {
            confirmed.addAndGet(packet.getType() == PacketImpl.NULL_RESPONSE ? 1 : 0);
            return true;
        });
        int ordered = 0;

        for (int sent = 1; sent <= 20; sent++) {
            producer.send(session.createMessage(true));
            if (callSends) {
                producer.send(session.createMessage(false)); // completes first, because it needs no journal
            } else {
                session.addressQuery(SimpleString.of("a"));
            }
            ordered += confirmed.get() == (callSends ? 2 * sent : sent) ? 1 : 0;
        }

        assertThat(ordered).as("the broker stops waiting if the disk stalls").isGreaterThanOrEqualTo(15);
    }

    /** The large message uses up credit that the queue has already been granted for small ones. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldDetectASlowConsumerWhoseWindowIsFull(boolean preAcknowledge) throws Exception {
        start("");
        ServerLocator locator = (ServerLocator) call(
                CoreClient.ARTEMIS.factory(server.amqpPort(), Map.of()), "getServerLocator");
        resources.add(locator);
        ClientSession session = locator.setConsumerWindowSize(20_000)
                .createSessionFactory()
                .createSession(USER, USER, false, true, true, preAcknowledge, 0);
        session.createQueue(QueueConfiguration.of("a"));
        session.createConsumer("a");
        session.start();
        for (int i = 0; i < 20; i++) {
            send(session, "a", i == 1 ? "m".repeat(20_000) : "m");
        }

        server.addressSettings(List.of(AddressOptions.match("#")
                .slowConsumer(SlowConsumerOptions.policy(SlowConsumerPolicy.NOTIFY)
                        .messageCount(5)
                        .checkPeriod(Duration.ofMillis(100)))));

        await().until(() -> server.counters().get(Counter.SLOW_CONSUMERS) == 1);
    }

    @Test
    void shouldAlternateBetweenAnycastQueues() throws Exception {
        ClientSession session = (ClientSession) coreSession(CoreClient.ARTEMIS, false);
        for (String name : List.of("x", "y")) {
            session.createQueue(QueueConfiguration.of(name).setAddress("a").setRoutingType(RoutingType.ANYCAST));
        }
        for (String address : List.of("a", "a", "a::y")) {
            send(session, address, "m");
        }
        assertThat(drain(session, "a::x")).hasSize(1);
        assertThat(drain(session, "y")).hasSize(2);
    }

    @Test
    void shouldNameUnsupportedFeatures() throws Exception {
        ClientSession session = (ClientSession) coreSession(CoreClient.ARTEMIS, false);
        assertThatThrownBy(() -> session.createQueue(QueueConfiguration.of("q").setGroupRebalance(true)))
                .hasMessageContaining("group-rebalance");
        assertThatThrownBy(() -> session.createQueue(QueueConfiguration.of("activemq.management")))
                .hasMessageContaining("cannot have queues");
    }

    @ParameterizedTest
    @EnumSource
    void shouldCommitAndRollBackXaBranches(CoreClient client) throws Exception {
        XAResource session = (XAResource) coreSession(client, true);
        call(session, "createQueue", "q", "q", true);
        Xid xid = new XidImpl(new byte[] {1}, 7, new byte[] {2, 3});
        session.start(xid, XAResource.TMNOFLAGS);
        send(session, "q", "1");
        session.end(xid, XAResource.TMSUCCESS);
        session.prepare(xid);
        assertThat(drain(session, "q")).isEmpty();
        session.commit(session.recover(XAResource.TMSTARTRSCAN)[0], false);
        session.start(xid, XAResource.TMNOFLAGS);
        assertThat(drain(session, "q")).containsExactly("q 1");
        session.end(xid, XAResource.TMSUCCESS);
        session.rollback(xid);
        assertThat(drain(session, "q")).containsExactly("q 1");
    }
}
