package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.metadata.ReloadableConfig;
import io.sluicemq.metadata.config.ShardsConfig;
import io.sluicemq.metadata.config.format.ConfigException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShardsConfigTest {

    private static final String VALID = """
            data: unused
            shards:
              name: b
              secret: sixteen-characters
              members:
                - {name: a, urls: ["amqp://127.0.0.1"], client-urls: []}
                - {name: b, urls: ["amqps://b"]}
            """;

    @TempDir
    Path directory;

    @Test
    void shouldTakeTheNameFromTheEnvironmentAndTheSecretFromAFile() throws Exception {
        Path secret = Files.writeString(directory.resolve("secret"), "the secret in a file\n");
        ShardsConfig config = load(
                VALID.replace("  name: b\n", "").replace("secret: sixteen-characters", "secret-file: '" + secret + "'"),
                ConfigOverrideParser.environment(Map.of("SLUICEMQ__SHARDS__NAME", "b"))).shards();

        assertThat(config.list()).isEqualTo(new ShardList("b", "a", List.of(
                new ShardList.Shard("a", List.of(new LinkUrl(false, "127.0.0.1", 5672)), List.of(), false),
                new ShardList.Shard("b", List.of(new LinkUrl(true, "b", 5671)), false))));
        assertThat(config.secret()).isEqualTo("the secret in a file");
        assertThat(config.toString()).doesNotContain(config.secret());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            data: unused | io-threads: 1 | 3 | requires a data directory
            '  name: b' | '  name: x' | 3 | expected the name of an entry of members [a, b]
            '  name: b' | '  catalog: x%n  name: b' | 3 | has the catalog 'x'
            sixteen-characters | hunter2 | 4 | at least 16 characters
            secret: sixteen-characters | catalog: a | 2 | expected secret or secret-file
            secret: sixteen-characters | secret-file: missing | 4 | no such file
            members: | secret-file: f%n  members: | 5 | expected only one
            members: | 'tls: {min-version: "1.3"}%n  members:' | 5 | expected only amqps URLs
            amqps://b | amqp://127.0.0.1:5672 | 7 | repeats amqp://127.0.0.1:5672 of shard a
            members: | 'placements: [{virtual-host: x, shard: a}]%n  members:' | 5 | has an unknown virtual host
            members: | 'placements: [{virtual-host: /, shard: x}]%n  members:' | 5 | expected the name of an entry of members
            members: | 'placements: [{virtual-host: /, shard: [a, b]}]%n  members:' | 5 | shard is a list
            members: | 'placements: [{virtual-host: /}]%n  members:' | 5 | placements[0] has no 'shard': expected
            amqps://b | amqp://b | 7 | expected amqps, or a loopback address
            amqps://b | http://b | 7 | a URL such as
            ["amqps://b"] | [] | 7 | has no urls
            {name: b | {name: a | 7 | contains 'a' twice
            data: unused | 'users: [{name: amq.shard, password: p}]%ndata: d' | 1 | reserved for shards
            """)
    void shouldReportTheLineAndTheExpectation(String valid, String invalid, int line, String expected) {
        assertThatThrownBy(() -> load(VALID.replace(valid, invalid.replace("%n", "\n"))))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll("shards.yaml:" + line + ":", expected)
                .hasMessageNotContaining("hunter2");
    }

    private ReloadableConfig.LoadedConfig load(String yaml, ReloadableConfig.ConfigOverride... overrides)
            throws IOException, ConfigException {
        Path file = Files.writeString(directory.resolve("shards.yaml"), yaml);
        return new ReloadableConfig(file, ConfigLocation.of("test"), List.of(overrides), ProductVersion.get()).read();
    }
}
