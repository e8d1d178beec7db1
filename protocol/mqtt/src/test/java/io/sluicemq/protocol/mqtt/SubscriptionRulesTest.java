package io.sluicemq.protocol.mqtt;

import static io.sluicemq.protocol.mqtt.MqttWireClient.QOS_1;
import static io.sluicemq.protocol.mqtt.MqttWireClient.RETAIN;
import static io.sluicemq.protocol.mqtt.MqttWireClient.packet;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.WildcardPattern;
import io.sluicemq.broker.routing.Divert;
import io.sluicemq.broker.routing.RoutingRules;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.common.InMemoryBroker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Retained messages and sessions obey the diverts and settings of any other publish and subscription. */
class SubscriptionRulesTest extends MqttFixture {

    private void start(AddressSettings settings) {
        broker.close();
        broker = new InMemoryBroker(new MqttProvider(MqttOptions.DEFAULT),
                config -> config.withAddressSettings(settings));
    }

    private static AddressSettings moderated(boolean exclusive) {
        Divert divert = new Divert("moderate", "/", WildcardPattern.of("chat.#"), Divert.Side.TOPIC, null, exclusive,
                List.of(new Divert.Target("moderation", Divert.Side.TOPIC, null)));
        return AddressSettings.NONE.withRouting(new RoutingRules(List.of(divert), List.of()));
    }

    private MqttWireClient startWithDivert(boolean exclusive) {
        start(moderated(exclusive));
        MqttWireClient moderator = connect("moderator");
        moderator.subscribe("moderation");
        return moderator;
    }

    @ParameterizedTest
    @CsvSource({"true, 0, ''", "true, 2, PUBACK 00", "true, 4, PUBREC 00", "false, 0, ''", "false, 2, PUBACK 00"})
    void shouldRetainOnlyWhatReachesItsTopic(boolean exclusive, int qos, String response) {
        MqttWireClient moderator = startWithDivert(exclusive);

        MqttWireClient publisher = connect("publisher");
        for (String text : List.of("first", "cached route")) {
            assertThat(String.join("", publisher.publish("chat/a", qos | RETAIN, text))).isEqualTo(response);
            assertThat(moderator.receiveAll()).containsExactly("moderation=" + text);
        }
        connect("p").publish("other", QOS_1 | RETAIN, "kept");
        broker.crash();

        assertThat(retained("#")).isEqualTo(exclusive
                ? List.of("retained other=kept")
                : List.of("retained chat/a=cached route", "retained other=kept"));
    }

    @ParameterizedTest
    @CsvSource({"true, 0", "true, 5", "false, 0"})
    void shouldDivertARetainedWill(boolean exclusive, int delaySeconds) {
        MqttWireClient moderator = startWithDivert(exclusive);

        MqttWireClient.connectWithWill(broker, "device", "chat/a", delaySeconds).connection.drop();
        broker.advance(Duration.ofSeconds(delaySeconds));

        assertThat(moderator.receiveAll()).containsExactly("moderation=gone");
        assertThat(retained("#")).isEqualTo(exclusive ? List.of() : List.of("retained chat/a=gone"));
    }

    @Test
    void shouldDivertTheDeletionOfARetainedMessageToo() {
        connect("p").publish("chat/a", QOS_1 | RETAIN, "approved");
        var _ = broker.engine().addressSettings(moderated(true));
        broker.advance(Duration.ZERO);

        assertThat(connect("p").publish("chat/a", QOS_1 | RETAIN, "")).containsExactly("PUBACK 10");

        assertThat(retained("#")).containsExactly("retained chat/a=approved");
    }

    /** Returns the depths of the ordinary queues. */
    private Map<String, Long> deadLetters() {
        var states = broker.engine().addressStates(null, null, false);
        broker.advance(Duration.ZERO);
        broker.advance(Duration.ofSeconds(1));
        return states.resultNow().stream().filter(each -> each.address().matches("[A-Z].*") && each.usedMessages() > 0)
                .collect(Collectors.toMap(each -> each.address(), each -> each.usedMessages()));
    }

    private void reject(MqttWireClient subscriber, String topic) {
        connect("p").publish(topic, QOS_1, "m");
        assertThat(subscriber.receive()).containsExactly(topic + "=m");
        subscriber.rejectAll();
    }

    @ParameterizedTest
    @CsvSource({"true, t", "false, t", "true, $share/g/t"})
    void shouldDeadLetterARejectedDeliveryByDefault(boolean persistent, String filter) {
        MqttWireClient subscriber = persistent ? connect("s") : MqttWireClient.connectTransient(broker, "s");
        subscriber.subscribe(filter);

        reject(subscriber, "t");
        broker.crash();

        assertThat(deadLetters()).isEqualTo(Map.of("DLQ", 1L));
    }

    @ParameterizedTest
    @ValueSource(strings = {"#", "$share/g/#"})
    void shouldDeadLetterAsTheSettingsOfEachTopicSay(String filter) {
        start(new AddressSettings(List.of(
                AddressRule.of("chat.#").with(AddressConfigKeys.DEAD_LETTER_ADDRESS, "CHAT")
                        .with(AddressConfigKeys.EXPIRY_ADDRESS, "EXPIRED"),
                AddressRule.of("noise.#").with(AddressConfigKeys.DEAD_LETTER_ADDRESS, AddressConfigKeys.NO_ADDRESS))));
        MqttWireClient subscriber = connect("s");
        subscriber.subscribe(filter);

        List.of("chat/a", "chat/b", "noise/a", "other").forEach(topic -> reject(subscriber, topic));
        subscriber.connection.drop();
        connect("p").publishExpiring("chat/a", "m");
        connect("p").publishExpiring("other", "m");
        broker.advance(Duration.ofSeconds(5));

        assertThat(deadLetters()).isEqualTo(Map.of("CHAT", 2L, "DLQ", 1L, "EXPIRED", 1L));
        assertThat(broker.counters().readyMessages()).isEqualTo(4);
    }

    @Test
    void shouldPreferTheSettingsForTheNameOfTheSession() {
        start(new AddressSettings(List.of(AddressRule.of("chat.#").with(AddressConfigKeys.DEAD_LETTER_ADDRESS, "CHAT"),
                AddressRule.of("amq.mqtt.session.#").with(AddressConfigKeys.DEAD_LETTER_ADDRESS, "SESSIONS"))));
        MqttWireClient subscriber = connect("s");
        subscriber.subscribe("#");

        reject(subscriber, "chat/a");

        assertThat(deadLetters()).isEqualTo(Map.of("SESSIONS", 1L));
    }

    private static byte[] subscribe(String filter, int options) {
        return packet(0x82, 1, (byte) 0, filter, (byte) options);
    }

    /** The deliveries of another subscription fill the client's window, so that those of the topic stay queued. */
    @ParameterizedTest
    @CsvSource({"0, unsubscribe, false", "0, unsubscribe, true", "1, subscribe, false", "1, subscribe, true"})
    void shouldNotDeliverABacklogAboveTheGrantedQos(int qos, String change, boolean restart) {
        MqttWireClient subscriber = connect("s");
        subscriber.subscribe("window");
        subscriber.call(subscribe("t", qos));
        MqttWireClient publisher = connect("p");
        List.of("window", "window", "window", "window", "t", "t").forEach(each -> publisher.publish(each, QOS_1, "m"));
        assertThat(subscriber.receive()).containsOnly("window=m");

        subscriber.connection.send(change.equals("subscribe") ? subscribe("t", 0) : packet(0xA2, 1, (byte) 0, "t"));
        if (restart) {
            broker.crash();
            subscriber = new MqttWireClient(broker);
            subscriber.connection.send(MqttWireClient.connectPacket("s"));
        }

        assertThat(subscriber.receiveAll()).filteredOn("t=m"::equals).hasSize(2);
        assertThat(subscriber.topicsWithQos).containsOnly("window");
        MqttWireClient.connectTransient(broker, "s"); // deletes the queue, whose recovered index counts as memory
    }

    @Test
    void shouldLowerTheQosOfTheRetainedMessagesThatAreStillToBeSent() {
        List.of("a", "b", "c", "d", "e", "f").forEach(topic -> connect("p").publish(topic, QOS_1 | RETAIN, "m"));
        MqttWireClient subscriber = connect("s");
        subscriber.call(subscribe("#", 1));

        subscriber.connection.send(subscribe("#", 0x20)); // QoS 0, without a new search

        assertThat(subscriber.receiveAll()).containsExactly("SUBACK 00", "retained e=m", "retained f=m");
        assertThat(subscriber.topicsWithQos).containsExactly("a", "b", "c", "d");
    }
}
