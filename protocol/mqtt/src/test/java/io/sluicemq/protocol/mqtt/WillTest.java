package io.sluicemq.protocol.mqtt;

import static io.sluicemq.protocol.mqtt.MqttWireClient.connectWithWill;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.message.RemovalReason;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A will is a publish of its user (MQTT 5.0 §3.1.2.5). */
class WillTest extends MqttFixture {
    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false", "true, true"})
    void shouldCheckThePermissionWhenTheDelayEnds(boolean revoked, boolean restarted) {
        connectWithWill(broker, "device", "state", 5).connection.drop();
        if (restarted) {
            broker.crash();
        }
        MqttWireClient subscriber = connect("s");
        assertThat(subscriber.subscribe("state")).isEmpty();

        broker.user("device").access().publish(revoked ? UserAccess.NONE : UserAccess.ALL);
        broker.advance(Duration.ofSeconds(6));

        assertThat(subscriber.receiveAll()).isEqualTo(revoked ? List.of() : List.of("state=gone"));
        assertThat(retained("#")).isEqualTo(revoked ? List.of() : List.of("retained state=gone"));
        assertThat(broker.counters().get(Counter.DROPPED_WILLS)).isEqualTo(revoked ? 1 : 0);
    }

    @Test
    void shouldNotRetainAWillThatIsRefused() {
        fill("fail");

        connectWithWill(broker, "device", "fail", 0).connection.drop();

        assertThat(retained("#")).containsExactly("retained fail=first");
        assertThat(broker.counters().get(Counter.DROPPED_WILLS)).isOne();
    }

    @Test
    void shouldRetainADeferredWillWhenItEntersItsTopic() {
        fill("block");
        connectWithWill(broker, "device", "block", 0).connection.drop();
        connectWithWill(broker, "other", "free", 0).connection.drop();
        assertThat(broker.user("device").usage().connections().used()).isZero();
        broker.advance(Duration.ofSeconds(2));
        broker.crash();
        broker.advance(Duration.ofSeconds(2));
        MqttWireClient late = connect("late");
        assertThat(late.subscribe("#")).containsExactly("retained block=first", "retained free=gone");

        assertThat(connect("slow").receiveAll()).containsExactly("block=gone");

        assertThat(late.receiveAll()).containsExactly("block=gone");
        assertThat(retained("block")).containsExactly("retained block=gone");
        assertThat(broker.counters().removals()).doesNotContainKey(RemovalReason.EXPIRED);
    }

    @Test
    void shouldDropABlockedWillThatExceedsConnectionMemory() {
        MqttWireClient slow = fill("block");
        MqttWireClient device = connectWithWill(broker, "device", "block", 0);
        broker.engine().connectionMemory().capacity(1);

        device.connection.drop();

        assertThat(broker.counters().get(Counter.DROPPED_WILLS)).isOne();
        assertThat(slow.receiveAll()).isEmpty();
    }
}
