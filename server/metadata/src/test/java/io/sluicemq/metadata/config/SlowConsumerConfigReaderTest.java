package io.sluicemq.metadata.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.metadata.config.format.ConfigException;
import io.sluicemq.metadata.config.format.YamlConfigReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SlowConsumerConfigReaderTest {

    private static AddressSettings read(String yaml) throws ConfigException {
        List<ConfigProblem> problems = new ArrayList<>();
        ConfigValues settings = YamlConfigReader.read(yaml, "f", ServerConfigKeys.ROOT, problems);
        return ServerConfig.of(settings, problems).addressSettings();
    }

    @Test
    void shouldReadRulesOfQueuesAndTopics() throws ConfigException {
        AddressSettings settings = read("""
                address-settings:
                  - match: "#"
                    slow-consumer: {rate: 10, policy: {name: notify}}
                  - match: "orders.#"
                    slow-consumer:
                      depth: 4235264
                      message-age: 10m
                      message-count: 50
                      check-period: 500ms
                      policy: {name: DELETE, delete-persistent: true, disconnect-scope: consumer}
                topics:
                  - key: "stocks.us.*"
                    slow-consumer: {message-count: 5, policy: {name: cycle}}
                """);

        assertThat(settings.slowConsumerSettingsOf("orders.eu", List.of("stocks.us.ibm")))
                .isEqualTo(new SlowConsumerSettings(
                        4_235_264, 50, 600_000, SlowConsumerSettings.NONE, TimeUnit.MILLISECONDS.toNanos(500),
                        SlowConsumerPolicy.DELETE,
                        true, DisconnectScope.CONSUMER));
        assertThat(settings.slowConsumerSettingsOf("other", List.of())).isEqualTo(new SlowConsumerSettings(
                SlowConsumerSettings.NONE, SlowConsumerSettings.NONE, SlowConsumerSettings.NONE, 10,
                SlowConsumerSettings.DEFAULT_PERIOD_NANOS,
                SlowConsumerPolicy.NOTIFY, false, DisconnectScope.CHANNEL));
    }

    @Test
    void shouldFallBackToTopicRules() throws ConfigException {
        AddressSettings settings = read("""
                address-settings:
                  - {match: own, slow-consumer: {rate: 1, policy: {name: notify}}}
                topics:
                  - {key: "stocks.us.*", slow-consumer: {message-count: 5, policy: {name: delete}}}
                  - {key: "stocks.#", slow-consumer: {message-count: 7, policy: {name: delete}}}
                """);

        assertThat(settings.slowConsumerSettingsOf("own", List.of("stocks.us.*")).policy())
                .isEqualTo(SlowConsumerPolicy.NOTIFY);
        assertThat(settings.slowConsumerSettingsOf("q", List.of("stocks.us.*")).maxMessages()).isEqualTo(5);
        assertThat(settings.slowConsumerSettingsOf("q", List.of("stocks.#")).maxMessages()).isEqualTo(7);
        assertThat(settings.slowConsumerSettingsOf("q", List.of("news"))).isNull();
    }

    @Test
    void shouldAcceptCompatiblePolicies() throws ConfigException {
        assertThat(read("""
                address-settings:
                  - {match: r, max-size-messages: 9, address-full-policy: ring,
                     slow-consumer: {message-count: 5, policy: {name: cycle}}}
                  - {match: p, max-size-messages: 9,
                     slow-consumer: {message-count: 5, policy: {name: cycle}}}
                  - {match: b, max-size-messages: 9, address-full-policy: block,
                     slow-consumer: {message-count: 5, policy: {name: flow}}}
                """).rules()).hasSize(3);
    }

    @ParameterizedTest
    @CsvSource(delimiter = ';', value = {
        "{policy: {name: delete}}; f:3:3: address-settings[0].slow-consumer has no threshold",
        "{message-count: 1}; f:3:3: address-settings[0].slow-consumer has no 'policy'",
        "{message-count: 1, policy: {}}; f:3:37: address-settings[0].slow-consumer.policy has no 'name'",
        "{message-count: 1, policy: {name: drop}};"
                + " f:3:52: address-settings[0].slow-consumer.policy.name is 'drop': expected one of delete, cycle, flow, notify",
        "{message-count: 0, policy: {name: delete}}; f:3:34: address-settings[0].slow-consumer.message-count is '0'",
        "{rate: 5, policy: {name: cycle}}; f:3:43: address-settings[0].slow-consumer.policy.name is 'cycle', which needs a size",
        "{message-age: 1m, policy: {name: cycle}}; f:3:51: address-settings[0].slow-consumer.policy.name is 'cycle', which",
        "{depth: 1k, policy: {name: flow, disconnect-scope: consumer}};"
                + " f:3:69: address-settings[0].slow-consumer.policy.disconnect-scope has no effect with 'flow'",
        "{depth: 1k, policy: {name: notify, delete-persistent: true}};"
                + " f:3:72: address-settings[0].slow-consumer.policy.delete-persistent has no effect with 'notify'",
        "{depth: 1k, check-period: 10ms, policy: {name: notify}}; f:3:44: address-settings[0].slow-consumer.check-period is",
    })
    void shouldRejectInvalidRule(String consumer, String problem) {
        assertThatThrownBy(() -> read("address-settings:\n- match: q\n  slow-consumer: " + consumer))
                .isInstanceOf(ConfigException.class)
                .satisfies(refused -> assertThat(((ConfigException) refused).problems())
                        .singleElement()
                        .asString()
                        .startsWith(problem));
    }

    @ParameterizedTest
    @CsvSource(delimiter = ';', value = {
        "block; cycle; expected address-full-policy ring, page without page-limit-bytes, or no limit",
        "fail; cycle; expected address-full-policy ring, page without page-limit-bytes, or no limit",
        "drop; flow; expected address-full-policy block or page, or no limit",
        "ring; flow; expected address-full-policy block or page, or no limit",
    })
    void shouldRejectConflictWithAddressFullPolicy(String full, String policy, String expected) {
        String limits =
                "address-settings:\n- {match: 'q.*', max-size-messages: 9, address-full-policy: " + full + "}\n";
        assertThatThrownBy(() -> read(limits
                + "- match: q.a\n  slow-consumer: {message-count: 5, policy: {name: " + policy + "}}\n"))
                .hasMessageContaining(
                        "4:52: address-settings[1].slow-consumer.policy.name is invalid: '" + policy + "'")
                .hasMessageContaining(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = ';', value = {
        "- key: a.b; f:2:3: topics[0] has no 'slow-consumer'",
        "- slow-consumer: {rate: 1, policy: {name: notify}}; f:2:3: topics[0] has no 'key'",
        "- {key: 'a*', slow-consumer: {rate: 1, policy: {name: notify}}}; f:2:9: topics[0].key 'a*' has a wildcard inside",
    })
    void shouldRejectIncompleteTopics(String topics, String problem) {
        assertThatThrownBy(() -> read("topics:\n" + topics)).satisfies(refused -> assertThat(
                ((ConfigException) refused).problems()).singleElement().asString().startsWith(problem));
    }

    @Test
    void shouldRejectShadowedTopic() {
        assertThatThrownBy(() -> read("""
                topics:
                - {key: "a.#", slow-consumer: {rate: 1, policy: {name: notify}}}
                - {key: "a.*", slow-consumer: {rate: 2, policy: {name: notify}}}
                """)).hasMessageContaining("3:9: topics[1].key 'a.*' is shadowed by the earlier entry 'a.#'");
    }

    @Test
    void shouldRejectTopicConflictingWithCatchAllLimits() {
        assertThatThrownBy(() -> read("""
                address-settings: [{match: "#", max-size-messages: 9, address-full-policy: block}]
                topics:
                - {key: "a.#", slow-consumer: {message-count: 1, policy: {name: cycle}}}
                """)).hasMessageContaining("3:65: topics[0].slow-consumer.policy.name is invalid: 'cycle'");
    }
}
