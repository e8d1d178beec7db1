package io.sluicemq.protocol.stomp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.Message;
import java.util.List;
import org.junit.jupiter.api.Test;

class StompMessageFormatTest {

    @Test
    void shouldNotDeliverAUserIdThatNobodyHasValidated() {
        Message imported = new Message(StompMessageFormat.INSTANCE, "", "q", List.of(),
                "TID:1\nuser-id:admin\nkept:yes\n".getBytes(UTF_8), new byte[0], false, 0, Message.NO_TTL, null);

        assertThat(StompMessageFormat.toStomp(imported).header().headers()).containsOnlyKeys("kept");
    }
}
