package io.sluicemq.interop.slow;

import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.slow.TestTopicSubscriber.Mode;
import java.util.EnumSet;
import java.util.Set;

/** The client libraries and their acknowledgement modes. */
enum ClientKind {

    /** Excludes no-ack mode, which has no prefetch and is slow only if its socket is. */
    RABBITMQ(EnumSet.of(Mode.CLIENT, Mode.TRANSACTED)),
    QPID_0_9_1(EnumSet.complementOf(EnumSet.of(Mode.INDIVIDUAL))),
    QPID_1_0(EnumSet.allOf(Mode.class));

    private final Set<Mode> modes;

    ClientKind(Set<Mode> modes) {
        this.modes = modes;
    }

    Set<Mode> modes() {
        return modes;
    }

    /** @param scope the configured disconnect scope, which determines the expected notification */
    TestTopicSubscriber subscribe(InteropFixture lab, String topic, Mode mode, boolean durable, DisconnectScope scope)
            throws Exception {
        return switch (this) {
            case RABBITMQ -> new RabbitMqSubscriber(lab, topic, mode, durable, scope);
            case QPID_0_9_1 -> new QpidSubscriber(lab, topic, mode, durable);
            case QPID_1_0 -> new JmsSubscriber(lab, topic, mode, durable);
        };
    }
}
