package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.DeprecatedNames;
import io.sluicemq.server.config.ConfigKeyExplainer;
import io.sluicemq.server.config.ConfigKeyPath;
import io.sluicemq.server.config.ServerConfig;
import io.sluicemq.server.config.ServerConfigKeys;
import io.sluicemq.server.config.YamlConfigReader;
import io.sluicemq.server.users.UsersFile;
import io.sluicemq.testkit.LogCapture;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DeprecatedKeysTest {

    @AutoClose
    private final LogCapture log = new LogCapture();

    private final List<ConfigProblem> problems = new ArrayList<>();

    @ParameterizedTest
    @CsvSource(textBlock = """
            '', loops, io-threads, 77
            '', longest-rest, max-read-delay, 7ms
            storage., free-space-floor, disk-free-limit, 7MiB
            http., request-time-limit, request-timeout, 7s
            http., metrics-queues, metrics-max-queues, 7
            http., metrics-addresses, metrics-max-addresses, 7
            limits., handshake-time-limit, handshake-timeout, 7s
            limits., login-failures, max-login-failures, 7
            amqp10., window, producer-window-size, 7KiB
            amqp10., window-messages, producer-window-messages, 7
            users[a]., max-kept-links, max-suspended-links, 7
            address-settings[a]., max-messages, max-size-messages, 7
            virtual-host-limits[a]., max-messages, max-size-messages, 7
            address-settings[a]., low-water, resume-threshold, 7%
            address-settings[a]., hold-limit, block-timeout, 7s
            address-settings[a]., consumer, slow-consumer, {rate: 7}
            topics[a]., consumer, slow-consumer, {rate: 7}
            topics[a].slow-consumer.policy., cut, disconnect-scope, consumer
            """)
    void shouldAcceptAliasInOverridesAndExplain(String section, String old, String current, String value)
            throws Exception {
        Map<String, String> expected = set(section + current + "=" + value);
        assertThat(set(section + old + "=" + value)).isEqualTo(expected);
        assertThat(log.messages(Level.WARN))
                .containsExactly("Deprecated configuration key '" + old + "' in --set; use '" + current + "'");
        String variable = ConfigKeyPath.variable(section + old);
        if (variable != null) {
            assertThat(apply(ConfigOverrideParser.environment(Map.of("SLUICEMQ__" + variable, value))))
                    .isEqualTo(expected);
        }
        assertThat(ConfigKeyExplainer.explain(section + old)).isEqualTo(ConfigKeyExplainer.explain(section + current));
        assertThat(problems).isEmpty();

        set(section + old + "=" + value, section + current + "=" + value);
        assertThat(problems).singleElement().asString().endsWith("are set: use only '" + current + "'");
    }

    @Test
    void shouldLoadPreviousSampleToSameValues() throws Exception {
        String old = Files.readString(Path.of("src/test/resources/deprecated-keys.yaml"));
        String renamed = old;
        for (var row : DeprecatedNames.REPLACEMENTS.entrySet()) {
            renamed = renamed.replaceAll("(?m)^( *)" + row.getKey() + ":", "$1" + row.getValue() + ":");
        }
        ConfigValues expected = read(renamed);
        assertThat(log.messages(Level.WARN)).isEmpty();

        ConfigValues actual = read(old);

        assertThat(SettingsFlattener.flatten(actual)).isEqualTo(SettingsFlattener.flatten(expected));
        assertThat(ServerConfig.of(actual, problems).storage().diskFreeLimit()).isEqualTo(65 << 20);
        assertThat(log.messages(Level.WARN)).hasSize(19)
                .contains("Deprecated configuration key 'free-space-floor' in a.yaml:6:3; use 'disk-free-limit'");
    }

    @Test
    void shouldRejectBothNamesInOneSection() {
        read("io-threads: 1\nloops: 2");
        assertThat(problems).singleElement()
                .hasToString("a.yaml:2:1: both 'io-threads' and 'loops' are set: use only 'io-threads'");
    }

    @Test
    void shouldLetAnotherSourceOverrideADeprecatedKey() {
        assertThat(read("loops: 2").resolve("io-threads", ConfigLocation.of("--set"), problems)).isPresent();
        assertThat(problems).isEmpty();
    }

    @Test
    void shouldApplyAliasOnlyWhereItsReplacementIsValid() {
        ConfigValues values = read("limits: {loops: 1}\nlisteners: {consumer: {port: 1}}");
        assertThat(problems).singleElement().asString().contains("unknown key 'loops' in limits");
        assertThat(SettingsFlattener.flatten(values)).containsEntry("listeners.consumer.port", "1");
    }

    @Test
    void shouldReadUsersFileWithAlias(@TempDir Path dir) throws Exception {
        Path file = Files.writeString(dir.resolve("users.yaml"), "users: [{name: ann, max-kept-links: 3}]");
        assertThat(new UsersFile(file).read().users().getFirst().limits().limits())
                .isEqualTo(Map.of(UserLimit.SUSPENDED_LINKS, 3L));
    }

    @Test
    void shouldDocumentEveryAlias() throws IOException {
        String page = Files.readString(Path.of("../docs/reference/configuration.md"));
        DeprecatedNames.REPLACEMENTS.forEach(
                (old, current) -> assertThat(page).contains("| `" + old + "` | `" + current + "` |"));
    }

    private ConfigValues read(String yaml) {
        return YamlConfigReader.read(yaml, "a.yaml", ServerConfigKeys.ROOT, problems);
    }

    private Map<String, String> set(String... assignments) {
        return apply(ConfigOverrideParser.commandLine("--set", List.of(assignments)));
    }

    private Map<String, String> apply(ReloadableConfig.ConfigOverride override) {
        ConfigValues values = read("");
        override.apply(values, problems);
        return SettingsFlattener.flatten(values);
    }
}
