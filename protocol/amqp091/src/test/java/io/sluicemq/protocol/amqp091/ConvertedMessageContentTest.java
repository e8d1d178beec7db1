package io.sluicemq.protocol.amqp091;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ConvertedMessageContentTest {

    private static final class CopyingFormat implements MessageFormat {
        private int conversions;

        @Override
        public String name() {
            return "copying";
        }

        @Override
        public Map<String, Object> headers(Message message) {
            return Map.of("n", 1);
        }

        @Override
        public PortableMessage toPortable(Message message) {
            conversions++;
            PortableMessage.Body body = new PortableMessage.Body.Data(message.body().clone());
            return new PortableMessage(null, Map.of(), Map.of(), headers(message), List.of(), body);
        }
    }

    @Test
    void shouldConvertEachSmallMessageOfAFanOutOnce() {
        CopyingFormat format = new CopyingFormat();
        for (byte number = 0; number < 3; number++) {
            byte[] body = {number};
            Message message = new Message(format, "", "q", List.of(), new byte[0], body, true, 0, 500, null);
            for (int subscriber = 0; subscriber < 250; subscriber++) {
                RecordingDelivery delivery = new RecordingDelivery(message, false, List.of());
                assertThat(ConvertedMessageContent.of(delivery, false).body().bytes()).isEqualTo(body);
            }
        }

        assertThat(format.conversions).as("a garbage collection can cause another").isBetween(3, 250);
    }

    @Test
    void shouldShareALargeBodyButNotTheExpiration() {
        CopyingFormat format = new CopyingFormat();
        Message message = new Message(format, "", "q", List.of(), new byte[0], new byte[70_000], true, 0, 500, null);
        RecordingDelivery delivery = new RecordingDelivery(message, false, List.of());

        ConvertedMessageContent first = ConvertedMessageContent.of(delivery, false);
        ConvertedMessageContent second = ConvertedMessageContent.of(delivery, true);

        assertThat(format.conversions).isOne();
        assertThat(second.body().bytes()).isSameAs(first.body().bytes());
        assertThat(BasicProperties.of(first.header()).expiration()).isEqualTo("500");
        assertThat(BasicProperties.of(second.header()).expiration()).isNull();
        assertThat(BasicProperties.of(second.header()).headers()).containsKey("n");
    }
}
