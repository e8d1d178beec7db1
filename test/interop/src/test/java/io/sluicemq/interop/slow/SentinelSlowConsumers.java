package io.sluicemq.interop.slow;

import com.rabbitmq.client.Channel;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SlowConsumerOptions;
import java.time.Duration;
import java.util.Map;

/** Deliberately slow consumers whose disconnection proves that a full check period has passed, without sleeping. */
final class SentinelSlowConsumers {

    private final InteropFixture lab;
    private int cut;

    SentinelSlowConsumers(InteropFixture lab) {
        this.lab = lab;
    }

    /** Returns the sentinels' rule. Use the same period as the rule under test. */
    static AddressOptions setting(Duration period) {
        return AddressOptions.match("marker.#")
                .slowConsumer(
                        SlowConsumerOptions.policy(SlowConsumerPolicy.DELETE).messageCount(1).checkPeriod(period));
    }

    /** Starts a sentinel and returns its channel, which the broker will close. */
    Channel begin() throws Exception {
        String queue = "marker." + lab.name("m");
        Channel channel = lab.connect().createChannel();
        channel.queueDeclare(lab.deleteAfterTest(queue), true, false, false, Map.of());
        lab.send(queue, "1", "2");
        InteropFixture.consume(channel, queue, false).next(2);
        cut++;
        return channel;
    }

    /** Waits until every consumer has been checked over a full period. */
    void awaitChecks() throws Exception {
        for (int i = 0; i < 3; i++) {
            Channel channel = begin();
            InteropFixture.until("the sentinel is disconnected", () -> !channel.isOpen());
        }
    }

    /** Returns the number of sentinels started. */
    int cut() {
        return cut;
    }
}
