package io.sluicemq.bridge;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.link.LinkDelivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.protocol.amqp091.Amqp091MessageFormat;
import io.sluicemq.testkit.ManualLoop;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.stream.LongStream;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class MessageIsolatorTest {

    private final ManualLoop loop = ManualLoop.single();
    private final MessageIsolator isolator = new MessageIsolator(loop);

    @BeforeEach
    void startProbing() {
        loop.run(() -> isolator.open("orders", _ -> {}).onFailure(new ErrorCondition(AmqpError.DECODE_ERROR, ""), 5));
    }

    @Test
    void shouldNotCountTheFailuresOfARefusedMessageAgainstTheNext() {
        assertThat(refusals(AmqpError.INTERNAL_ERROR, 1, 1)).containsExactly(false, false);
        assertThat(refusals(AmqpError.DECODE_ERROR, 1)).containsExactly(true);

        assertThat(refusals(AmqpError.INTERNAL_ERROR, 2, 2, 2)).containsExactly(false, false, true);
    }

    @Test
    void shouldNotCountTheFailuresOfAMessageThatHasLeftItsQueue() {
        assertThat(refusals(AmqpError.INTERNAL_ERROR, 1, 1, 2, 2, 2)).containsExactly(false, false, false, false, true);
    }

    @Test
    void shouldRefuseAMessageBehindOneThatEachConnectionRefusesAgain() {
        assertThat(refusals(AmqpError.INTERNAL_ERROR, 1, 1, 1, 2)).containsExactly(false, false, true, false);
        assertThat(refusals(AmqpError.INTERNAL_ERROR, 1, 1, 1, 2)).containsExactly(false, false, true, false);

        assertThat(refusals(AmqpError.INTERNAL_ERROR, 1, 1, 1, 2)).containsExactly(false, false, true, true);
    }

    /** Sends each message on a new attachment, which meets the error, and returns whether it was refused. */
    private List<Boolean> refusals(Symbol error, long... arrivalOrders) {
        return LongStream.of(arrivalOrders).mapToObj(arrivalOrder -> loop.call(() -> {
            MessageIsolator.Prober prober = isolator.open("orders", _ -> {});
            prober.send(delivery(arrivalOrder));
            prober.onFailure(new ErrorCondition(error, ""), 1);
            return prober.judge() != null;
        })).toList();
    }

    private static LinkDelivery delivery(long arrivalOrder) {
        Message message = new Message(Amqp091MessageFormat.INSTANCE, "", "orders", List.of(), new byte[2], new byte[0],
                true, 0, Message.NO_TTL, null);
        return (LinkDelivery) Proxy.newProxyInstance(LinkDelivery.class.getClassLoader(),
                new Class<?>[] {LinkDelivery.class}, (_, method, _) -> switch (method.getName()) {
                    case "message" -> message;
                    case "arrivalOrder" -> arrivalOrder;
                    default -> throw new UnsupportedOperationException(method.getName());
                });
    }
}
