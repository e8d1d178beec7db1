package io.sluicemq.interop.slow;

import com.rabbitmq.client.Channel;
import io.sluicemq.broker.flow.ConsumerPolicy;
import io.sluicemq.interop.lab.Lab;
import io.sluicemq.server.AddressSetting;
import io.sluicemq.server.ConsumerSetting;
import java.time.Duration;
import java.util.Map;

/** Deliberately slow consumers whose disconnection proves that a full check period has passed, without sleeping. */
final class Markers {

    private final Lab lab;
    private int cut;

    Markers(Lab lab) {
        this.lab = lab;
    }

    /** Returns the sentinels' rule. Use the same period as the rule under test. */
    static AddressSetting setting(Duration period) {
        return AddressSetting.match("marker.#")
                .consumer(ConsumerSetting.policy(ConsumerPolicy.DELETE).messageCount(1).checkPeriod(period));
    }

    /** Starts a sentinel and returns its channel, which the broker will close. */
    Channel begin() throws Exception {
        String queue = "marker." + lab.name("m");
        Channel channel = lab.connect().createChannel();
        channel.queueDeclare(lab.forget(queue), true, false, false, Map.of());
        lab.send(queue, "1", "2");
        Lab.consume(channel, queue, false).next(2);
        cut++;
        return channel;
    }

    /** Waits until every consumer has been checked over a full period. */
    void awaitChecks() throws Exception {
        for (int i = 0; i < 3; i++) {
            Channel channel = begin();
            Lab.until("the sentinel is disconnected", () -> !channel.isOpen());
        }
    }

    /** Returns the number of sentinels started. */
    int cut() {
        return cut;
    }
}
