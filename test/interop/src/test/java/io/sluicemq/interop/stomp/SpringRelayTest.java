package io.sluicemq.interop.stomp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.testkit.TestDeadline;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.messaging.Message;
import org.springframework.messaging.simp.stomp.StompBrokerRelayMessageHandler;
import org.springframework.messaging.simp.stomp.StompCommand;
import org.springframework.messaging.simp.stomp.StompHeaderAccessor;
import org.springframework.messaging.support.ExecutorSubscribableChannel;
import org.springframework.messaging.support.MessageBuilder;

/** Spring's STOMP broker relay, which sends an application's messages on one connection and requests no receipts. */
@Tag("full")
class SpringRelayTest extends StompTestBase {

    @Test
    void shouldRelayToABrowserSessionBesideAFullQueue() throws Exception {
        String full = lab.queue();
        String topic = "/topic/" + lab.name("news");
        lab.limit(AddressOptions.match(full).maxSizeMessages(1).fullPolicy(AddressFullPolicy.BLOCK));
        BlockingQueue<Message<?>> toBrowser = new LinkedBlockingQueue<>();
        var relay = new StompBrokerRelayMessageHandler(new ExecutorSubscribableChannel(),
                (message, _) -> toBrowser.add(message), new ExecutorSubscribableChannel(), List.of("/topic", "/queue"));
        relay.setRelayPort(lab.broker().port());
        relay.start();
        try {
            InteropFixture.until("the relay's connection", relay::isBrokerAvailable);
            StompHeaderAccessor connect = frame(StompCommand.CONNECT, "browser", null);
            connect.setAcceptVersion("1.1,1.2");
            relay.handleMessage(MessageBuilder.createMessage(new byte[0], connect.getMessageHeaders()));
            expect(toBrowser, StompCommand.CONNECTED);
            StompHeaderAccessor subscribe = frame(StompCommand.SUBSCRIBE, "browser", topic);
            subscribe.setSubscriptionId("s");
            subscribe.setReceipt("subscribed");
            relay.handleMessage(MessageBuilder.createMessage(new byte[0], subscribe.getMessageHeaders()));
            expect(toBrowser, StompCommand.RECEIPT);

            for (String destination : List.of("/queue/" + full, "/queue/" + full, "/queue/" + full, topic)) {
                relay.handleMessage(MessageBuilder.createMessage(
                        "grüße".getBytes(UTF_8), frame(StompCommand.SEND, null, destination).getMessageHeaders()));
            }

            assertThat((byte[]) expect(toBrowser, StompCommand.MESSAGE).getPayload()).asString(UTF_8)
                    .isEqualTo("grüße");
            lab.awaitParked(2);
            lab.limit();
            awaitDepth(full, 3);
        } finally {
            relay.stop();
        }
    }

    private static StompHeaderAccessor frame(StompCommand command, String session, String destination) {
        StompHeaderAccessor headers = StompHeaderAccessor.create(command);
        headers.setSessionId(session);
        if (destination != null) {
            headers.setDestination(destination);
        }
        headers.setLeaveMutable(true);
        return headers;
    }

    private static Message<?> expect(BlockingQueue<Message<?>> received, StompCommand command)
            throws InterruptedException {
        Message<?> message = received.poll(TestDeadline.SECONDS, TimeUnit.SECONDS);
        assertThat(StompHeaderAccessor.wrap(message).getCommand()).isEqualTo(command);
        return message;
    }
}
