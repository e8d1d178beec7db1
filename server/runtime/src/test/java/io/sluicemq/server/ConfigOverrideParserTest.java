package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.metadata.config.LimitConfigKeys;
import io.sluicemq.metadata.config.ServerConfigKeys;
import io.sluicemq.metadata.config.format.YamlConfigReader;
import io.sluicemq.metadata.config.listener.ListenerConfigKeys;
import io.sluicemq.metadata.config.user.UserConfigKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConfigOverrideParserTest {

    private final List<ConfigProblem> problems = new ArrayList<>();
    private ConfigValues settings = new ConfigValues(ServerConfigKeys.ROOT, ConfigLocation.of("nothing"));

    @Test
    void shouldSetSingleKeys() {
        commandLine("io-threads=3", "limits.heartbeat=30s", "listeners[a.b].port=0", "virtual-hosts=/, other");

        assertThat(problems).isEmpty();
        assertThat(settings.get(ServerConfigKeys.IO_THREADS)).isEqualTo(3);
        assertThat(settings.section(LimitConfigKeys.LIMITS).get(LimitConfigKeys.HEARTBEAT)).hasSeconds(30);
        assertThat(settings.sections(ListenerConfigKeys.LISTENERS).get("a.b").get(ListenerConfigKeys.LISTENER_PORT))
                .isZero();
        assertThat(settings.get(ServerConfigKeys.VIRTUAL_HOSTS)).containsExactly("/", "other");
    }

    @Test
    void shouldUpdateOrAddListElements() {
        read("address-settings: [{match: orders.#, max-size-messages: 5, resume-threshold: 50%}]");

        commandLine("address-settings[orders.#].max-size-messages=6", "address-settings[a=b].max-size-messages=7");

        assertThat(problems).isEmpty();
        List<ConfigValues> rules = settings.list(AddressConfigKeys.ADDRESS_SETTINGS);
        assertThat(rules).extracting(rule -> rule.get(AddressConfigKeys.MATCH)).containsExactly("orders.#", "a=b");
        assertThat(rules).extracting(rule -> rule.get(AddressConfigKeys.MAX_SIZE_MESSAGES)).containsExactly(6L, 7L);
        assertThat(rules.getFirst().get(AddressConfigKeys.RESUME_THRESHOLD)).isEqualTo(50);
    }

    @Test
    void shouldReadSectionsAndListsAsYaml() {
        read("users: [{name: old, password: old}]\nlimits: {channel-max: 5}");

        environment("SLUICEMQ__USERS", "[{name: ann, password: \"a#b\"}, {name: bob, password: c}]");
        commandLine("limits={frame-max: 8KiB}");

        assertThat(problems).isEmpty();
        assertThat(settings.list(UserConfigKeys.USERS)).extracting(user -> user.get(UserConfigKeys.USER_PASSWORD))
                .containsExactly("a#b", "c");
        ConfigValues limits = settings.section(LimitConfigKeys.LIMITS);
        assertThat(limits.get(LimitConfigKeys.CHANNEL_MAX)).isEqualTo(5);
        assertThat(limits.get(LimitConfigKeys.FRAME_MAX)).isEqualTo(8 << 10);
    }

    @Test
    void shouldMatchListenerNamesFromVariables() {
        read("listeners: {Outside.TLS: {port: 1}}");

        environment("SLUICEMQ__LISTENERS__OUTSIDE_TLS__PORT", "2");
        environment("SLUICEMQ__LISTENERS__NEW_ONE__PORT", "3");

        assertThat(problems).isEmpty();
        assertThat(settings.sections(ListenerConfigKeys.LISTENERS)).containsOnlyKeys("Outside.TLS", "new-one");
        assertThat(settings.sections(ListenerConfigKeys.LISTENERS).get("Outside.TLS")
                .get(ListenerConfigKeys.LISTENER_PORT))
                .isEqualTo(2);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            limits.heartbeat | expected KEY=VALUE, such as limits.heartbeat=30s
            limits.heartbeet=1s | unknown key 'heartbeet' in limits: did you mean 'heartbeat'?
            limits.heartbeat=fast | limits.heartbeat is 'fast': expected a duration in whole seconds such as 60s or 5m, from 0s to 65535s
            limits.heartbeat.x=1 | limits.heartbeat is a single value and has no nested keys
            listeners.amqp=1 | listeners.amqp is a section: append one of its keys: host, port, protocols, tls, anonymous-user, anonymous-password, ignore-credentials, sasl-mechanisms, trusted-proxies
            users.ann.loopback-only=true | users is a list: select an element with users[name].KEY
            users[ann].password=x | users[ann].password is secret and command lines are visible to all local users: set it in the configuration file or an environment variable
            users=[] | users is secret and command lines are visible to all local users: set it in the configuration file or an environment variable
            limits..heartbeat=1s | invalid key 'limits..heartbeat': expected a key such as limits.heartbeat or address-settings[orders.#].max-size-messages
            limits.=1s | invalid key 'limits.': expected a key that does not end with a dot
            [a]=1s | invalid key '[a]': expected a key such as limits.heartbeat or address-settings[orders.#].max-size-messages
            limits={ | invalid YAML: expected the node content, but found '<stream end>'
            """)
    void shouldReportInvalidAssignment(String assignment, String problem) {
        commandLine(assignment);

        assertThat(problems).singleElement().satisfies(each -> {
            assertThat(each.message()).isEqualTo(problem);
            assertThat(each.location().source()).isEqualTo("--set");
        });
    }

    @Test
    void shouldNameInvalidVariable() {
        environment("SLUICEMQ__LIMITS__HEARTBEET", "1s");

        assertThat(problems).singleElement().asString()
                .isEqualTo("SLUICEMQ__LIMITS__HEARTBEET: unknown key 'heartbeet' in limits: did you mean 'heartbeat'?");
    }

    @Test
    void shouldIgnoreUnrelatedVariables() {
        environment("SLUICEMQ_PORT_5672_TCP_ADDR", "10.0.0.1");

        assertThat(problems).isEmpty();
    }

    private void read(String yaml) {
        settings = YamlConfigReader.read(yaml, "file", ServerConfigKeys.ROOT, problems);
        assertThat(problems).isEmpty();
    }

    private void commandLine(String... assignments) {
        ConfigOverrideParser.commandLine("--set", List.of(assignments)).apply(settings, problems);
    }

    private void environment(String name, String value) {
        ConfigOverrideParser.environment(Map.of(name, value)).apply(settings, problems);
    }
}
