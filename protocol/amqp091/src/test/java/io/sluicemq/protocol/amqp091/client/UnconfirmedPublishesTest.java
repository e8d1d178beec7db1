package io.sluicemq.protocol.amqp091.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class UnconfirmedPublishesTest {

    private static final byte[] NO_PROPERTIES = {0, 0};
    private static final byte[] BODY = {1, 2, 3};

    private final UnconfirmedPublishes unconfirmed = new UnconfirmedPublishes();
    private final List<String> outcomes = new ArrayList<>();

    private void publish(String name, String key, byte[] inMemory) {
        unconfirmed.add(new Publication(new WireMessage("", key, NO_PROPERTIES, inMemory), null, () -> {},
                confirmation -> outcomes.add(name + " " + confirmation)), BODY.length);
    }

    @Test
    void shouldMatchAReturnToASmallBodyThatWasSentInPieces() {
        publish("whole", "missing", BODY);
        publish("pieces", "missing", new byte[0]);
        publish("other body", "missing", new byte[] {4, 5, 6});
        publish("other key", "present", new byte[0]);

        unconfirmed.onReturn(new WireMessage("", "missing", NO_PROPERTIES, BODY), BODY.length);
        unconfirmed.onReturn(new WireMessage("", "missing", NO_PROPERTIES, BODY), BODY.length);
        unconfirmed.onConfirm(4, true, true);

        assertThat(outcomes)
                .containsExactly("whole UNROUTABLE", "pieces UNROUTABLE", "other body ACCEPTED", "other key ACCEPTED");
    }
}
