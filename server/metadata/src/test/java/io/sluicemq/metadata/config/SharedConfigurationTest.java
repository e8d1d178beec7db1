package io.sluicemq.metadata.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.metadata.config.format.YamlConfigReader;
import io.sluicemq.metadata.config.stored.SharedConfiguration;
import io.sluicemq.metadata.config.stored.StoredSettings;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.node.ObjectNode;

/** The configuration as another node of the cluster reads it. */
class SharedConfigurationTest {
    @Test
    void shouldReplicateEverySharedKeyButNoPassword() throws Exception {
        List<ConfigProblem> problems = new ArrayList<>();
        ConfigValues own = YamlConfigReader.read(Path.of(getClass().getResource("/many-keys.yaml").toURI()),
                ServerConfigKeys.ROOT, problems);
        ConfigKeyPath.of("users", own.location()).set(own,
                "[{name: ann, password: espresso, permissions: [{virtual-host: /, read: ['a,b'], write: []}]}]",
                problems);
        ConfigKeyPath.of("address-settings[x].max-size-bytes", own.location()).set(own, "none", problems);
        ConfigKeyPath.of("limits.max-message-size", own.location()).set(own, "1048577", problems);
        ConfigKeyPath.of("users[bob].password-hash", own.location()).set(own, "A".repeat(48), problems);
        ConfigKeyPath.of("declarations", own.location()).set(own, """
                [{virtual-host: /, queues: [{name: q, arguments: {a: 1, b: '1', c: [true, 1.0e+30], d: {e: 5000000000}}}],
                  policies: [{name: p, pattern: q, definition: {max-length: 1}}]}]""", problems);
        ServerConfig expected = ServerConfig.of(own, problems);
        ConfigValues other = YamlConfigReader.read("limits: {heartbeat: 7s}", "other", ServerConfigKeys.ROOT, problems);

        ObjectNode json = SharedConfiguration.of(own, StoredSettings.empty().configuration());
        ServerConfig actual = SharedConfiguration.apply(json, other, ServerConfig.of(other, problems));

        assertThat(json.toString()).doesNotContain("espresso").isEqualTo(SharedConfiguration.of(own, json).toString());
        assertThat(actual.users().getFirst().hash().isHashOf("espresso")).isTrue();
        assertThat(actual.users().getFirst().access()).isEqualTo(expected.users().getFirst().access());
        assertThat(actual.addressSettings().rules()).hasSizeGreaterThan(1)
                .isEqualTo(expected.addressSettings().rules());
        assertThat(actual.addressSettings().topics()).isEqualTo(expected.addressSettings().topics());
        assertThat(actual.users().getLast()).isEqualTo(expected.users().getLast());
        assertThat(actual.policies()).hasSize(1).isEqualTo(expected.policies());
        assertThat(actual.declarations().getFirst().resources().queues().getFirst().arguments()).isEqualTo(
                Map.of("a", 1, "b", "1", "c", List.of(true, 1e30), "d", Map.of("e", 5_000_000_000L)));
        assertThat(actual.virtualHostLimits()).isEqualTo(expected.virtualHostLimits());
        assertThat(actual.limits().maxMessageSize()).isEqualTo(1_048_577);
        assertThat(actual.limits().heartbeat()).hasSeconds(7);
    }

    @ParameterizedTest
    @ValueSource(strings = {"[]", ""})
    void shouldGrantNothingForEmptyPermissionsOnAnyNode(String empty) throws Exception {
        List<ConfigProblem> problems = new ArrayList<>();
        ConfigValues own = YamlConfigReader.read("users:\n- name: ann\n  password: espresso\n  permissions: " + empty,
                "own", ServerConfigKeys.ROOT, problems);
        ConfigValues other = YamlConfigReader.read("", "other", ServerConfigKeys.ROOT, problems);
        ObjectNode json = SharedConfiguration.of(own, StoredSettings.empty().configuration());

        assertThat(ServerConfig.of(own, problems).users().getFirst().permissions()).isEmpty();
        assertThat(SharedConfiguration.apply(json, other, ServerConfig.of(other, problems)).users().getFirst()
                .permissions()).isEmpty();
        assertThat(problems).isEmpty();
    }
}
