package io.sluicemq.importer;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Base64;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class RabbitMqTranslatorTest extends ImportFixture {

    @Test
    void shouldImportUsersTopologyAndPolicies() throws IOException {
        String hash = Base64.getEncoder().encodeToString(new byte[36]);
        convert("d.json", """
                {"vhosts": [{"name": "shop"}],
                 "users": [
                  {"name": "ann", "password_hash": "%s", "tags": ["monitoring"], "limits": {"max-channels": 5}},
                  {"name": "guest", "password": "guest", "tags": "administrator"}],
                 "permissions": [{"user": "ann", "vhost": "shop", "configure": "", "write": ".*", "read": "(?>a)b"}],
                 "topic_permissions": [{"user": "ann", "vhost": "shop", "exchange": "x", "write": "a", "read": "a"}],
                 "exchanges": [{"name": "x", "vhost": "shop", "type": "topic", "durable": true, "arguments": {}},
                  {"name": "later", "vhost": "shop", "type": "x-random"}],
                 "queues": [{"name": "q", "vhost": "shop", "durable": false, "arguments": {"x-message-ttl": 5}},
                  {"name": "s", "vhost": "shop", "arguments": {"x-queue-type": "odd"}}],
                 "bindings": [{"source": "x", "vhost": "shop", "destination": "q", "destination_type": "queue", "routing_key": "#"},
                  {"source": "x", "vhost": "shop", "destination": "s", "destination_type": "queue", "routing_key": "#"}],
                 "policies": [{"name": "p", "vhost": "shop", "pattern": "^q", "definition": {"max-length": 9, "shards-per-node": 1}}],
                 "parameters": [{"component": "vhost-limits", "vhost": "shop", "name": "limits", "value": {"max-queues": 7}}]}
                """.formatted(hash));

        assertOutput("""
                virtual-hosts: [shop]
                users:
                  - {name: ann, password-hash: %s, role: monitor, max-channels: 5,
                     permissions: [{virtual-host: shop, configure: [], write: ['rabbitmq-regex:.*'],
                                    topics: [{exchange: x, write: ['regex:a'], read: ['regex:a']}]}]}
                  - {name: guest, password: guest, loopback-only: true, role: administrator, virtual-hosts: []}
                virtual-host-limits: [{name: shop, max-queues: 7}]
                declarations:
                  - virtual-host: shop
                    exchanges: [{name: x, type: topic}]
                    queues: [{name: q, durable: false, arguments: {x-message-ttl: 5}}]
                    bindings: [{source: x, queue: q, routing-key: '#'}]
                    policies: [{name: p, pattern: ^q, apply-to: all, priority: 0, definition: {max-length: 9}}]
                """.formatted(hash));
        assertReported("d.json:5: unsupported", "d.json:8: unsupported",
                "d.json:10: unsupported", "d.json:12: unsupported",
                "d.json:13: unsupported: policies[p]/shards-per-node");
        assertThat(report()).noneMatch(line -> line.contains(hash));
    }

    @Test
    void shouldKeepTheMeaningOfWritePermissionsAndTags() throws IOException {
        convert("d.json", """
                {"users": [{"name": "ann", "password": "secret", "tags": ["management", "operator"]}],
                 "permissions": [
                  {"user": "ann", "vhost": "a", "configure": "", "write": "^$", "read": ""},
                  {"user": "ann", "vhost": "b", "configure": "", "write": "^.*$", "read": ""},
                  {"user": "ann", "vhost": "c", "configure": "", "write": "^amq", "read": ""}]}
                """);

        assertThat(result.yaml()).contains("write: []", "rabbitmq-regex:^amq", "role: management");
    }

    @Test
    void shouldKeepTheKeysThatExcludeAQueueTypeFromAPolicy() throws IOException {
        convert("d.json", """
                {"policies": [{"name": "p", "pattern": "q", "definition": {"ha-mode": "all", "message-ttl": 5}}]}
                """);

        assertOutput("""
                declarations:
                  - virtual-host: /
                    policies: [{name: p, pattern: q, apply-to: all, priority: 0, definition: {ha-mode: all, message-ttl: 5}}]
                """);
    }

    @Test
    void shouldReportNullAndRepeatedArguments() throws IOException {
        convert("d.json", """
                {"queues": [{"name": "q", "arguments": {"a": null, "b": 1,
                  "b": 2}}]}
                """);

        assertOutput("declarations: [{virtual-host: /, queues: [{name: q, arguments: {b: 2}}]}]");
        assertReported("d.json:1: unsupported: queues[q]/arguments: the null value of 'a'",
                "d.json:2: approximated: queues[q]/b");
    }

    @Test
    void shouldImportShovelsAndFederation() throws IOException {
        convert("d.json", """
                {"queues": [{"name": "jobs"}, {"name": "other"}],
                 "policies": [{"name": "f", "pattern": "^jobs", "definition": {"federation-upstream-set": "all"}}],
                 "parameters": [
                  {"component": "federation-upstream", "name": "up", "value": {"uri": "amqps://u:p%40@a/v%2F1", "max-hops": 2}},
                  {"component": "shovel", "name": "out", "value": {"src-uri": "amqp://", "src-queue": "other",
                    "dest-uri": ["amqp://b", "amqp://c:1"], "dest-exchange": "x", "dest-exchange-key": "a b"}},
                  {"component": "shovel", "name": "in", "value": {"src-uri": "amqp://b", "src-queue": "far",
                    "dest-uri": "amqp://", "dest-queue": "near"}},
                  {"component": "shovel", "name": "once", "value": {"src-uri": "amqp://", "src-queue": "jobs",
                    "dest-uri": "amqp://b", "dest-queue": "jobs", "src-delete-after": "queue-length"}}]}
                """);

        assertOutput("""
                declarations:
                  - virtual-host: /
                    queues: [{name: jobs}, {name: other}]
                    policies: [{name: f, pattern: ^jobs, apply-to: all, priority: 0,
                                definition: {queue-leader-locator: client-local}}]
                bridges:
                  - {name: out, urls: ['amqp://b:5672', 'amqp://c:1'], queues: [other], forward: always, max-hops: 16,
                     remote-address: /exchanges/x/a%20b, protocol: amqp-0-9-1}
                federations:
                  - {name: in, urls: ['amqp://b:5672'], queues: [near], max-hops: 16, remote-address: /queues/far, protocol: amqp-0-9-1}
                  - {name: up, urls: ['amqps://a:5671'], queues: [jobs], user: u, password: p@, remote-virtual-host: v/1, max-hops: 2,
                     protocol: amqp-0-9-1}
                """);
        assertReported("d.json:9: unsupported: parameters[once]");
        assertThat(report()).anyMatch(line -> line.contains("parameters[up]") && line.contains("user_id"));
    }

    @Test
    void shouldKeepLookaroundsAndReportTheDifferencesOfTheTable() throws IOException {
        convert("d.json", """
                {"users": [{"name": "ann", "password": "secret"}],
                 "permissions": [{"user": "ann", "vhost": "/", "configure": "^(?!a).*", "write": "", "read": ""}],
                 "topic_permissions": [{"user": "ann", "vhost": "/", "exchange": "x", "write": "(?<!b)$", "read": ""}],
                 "exchanges": [{"name": "x", "type": "x-consistent-hash"}],
                 "queues": [{"name": "a", "arguments": {"x-delivery-limit": 1, "x-max-length": 1}},
                  {"name": "b", "type": "quorum", "arguments": {"x-queue-mode": "lazy"}}],
                 "policies": [{"name": "p", "pattern": "^((?!c).)*$", "definition": {"expires": 5, "max-length": 1}}]}
                """);

        assertThat(result.yaml()).contains("rabbitmq-regex:^(?!a).*", "regex:(?<!b)$", "^((?!c).)*$");
        assertReported("d.json:4: approximated: exchanges[x]: Another hash function",
                "d.json:5: approximated: queues[a]/x-delivery-limit",
                "d.json:7: approximated: policies[p]/expires: for the type quorum");
        assertThat(report()).anyMatch(line -> line.contains("x-queue-mode") && line.contains("by a quorum queue"))
                .noneMatch(line -> line.contains("max-length"));
    }

    @Test
    void shouldImportStreamsAndTheirRetention() throws IOException {
        convert("d.json", """
                {"queues": [{"name": "s", "type": "stream", "arguments": {"x-max-age": "7D"}}],
                 "policies": [{"name": "p", "pattern": "s", "apply-to": "streams", "definition": {"max-age": "1D"}}]}
                """);

        assertOutput("""
                declarations:
                  - virtual-host: /
                    queues: [{name: s, arguments: {x-max-age: 7D, x-queue-type: stream}}]
                    policies: [{name: p, pattern: s, apply-to: streams, priority: 0, definition: {max-age: 1D}}]
                """);
        assertReported("d.json:1: approximated: queues[s]");
    }

    @Test
    void shouldReportADroppedShovelFirst() throws IOException {
        convert("d.json", """
                {"users": [{"name": "guest", "password": "guest"}],
                 "queues": [{"name": "q", "type": "quorum"}, {"name": "s", "type": "odd"}],
                 "parameters": [{"component": "shovel", "name": "lost", "value": {"src-exchange": "x"}}]}
                """);

        assertThat(result.notes()).extracting(ImportNote::setting).startsWith("parameters[lost]", "queues[s]",
                "queues[q]");
    }

    @Test
    void shouldImportRabbitMqConf() throws IOException {
        convert("rabbitmq.conf", """
                # production
                listeners.tcp.local = 127.0.0.1:5673
                listeners.ssl.default = 5671
                mqtt.listeners.tcp.1 = 1883
                heartbeat = 10
                heartbeat = 30 # the last value applies
                disk_free_limit.absolute = 2GB
                consumer_timeout = 3600000
                default_user = ann
                default_pass = 'se#cret'
                loopback_users.ann = true
                cluster_partition_handling = ignore
                vm_memory_high_watermark.relative = 0.7
                """);

        assertOutput("""
                listeners:
                  tcp-local: {host: 127.0.0.1, port: 5673, protocols: [amqp-0-9-1, amqp-1-0]}
                  mqtt-tcp-1: {host: 0.0.0.0, port: 1883, protocols: [mqtt]}
                users:
                  - {name: ann, password: 'se#cret', role: administrator, loopback-only: true,
                     permissions: [{virtual-host: /, configure: %1$s, write: %1$s, read: %1$s}]}
                limits: {heartbeat: 30s}
                storage: {disk-free-limit: 2000000000}
                address-settings: [{match: '#', consumer-timeout: 1h}]
                """.formatted("['rabbitmq-regex:.*']"));
        assertThat(result.notes()).extracting(ImportNote::setting)
                .containsExactly("listeners.ssl.default", "vm_memory_high_watermark.relative");

        convert("rabbitmq.conf", "heartbeat = 1\nheartbeat");
        assertFailed("rabbitmq.conf:2: error: expected KEY = VALUE");
    }

    @Test
    void shouldRankADroppedShovelFirstWhateverItsNameAndAcceptUnsetOptions() throws IOException {
        convert("definitions.json", """
                {"exchanges": [{"name": "lvc", "type": "x-lvc"}], "queues": [{"name": "q"}],
                 "policies": [{"name": "p", "pattern": "^q", "definition": {"federation-upstream": "up"}}],
                 "parameters": [
                  {"component": "federation-upstream", "name": "up",
                   "value": {"uri": "amqp://u:p@h", "exchange": "", "queue": "", "reconnect-delay": 5, "trust-user-id": true}},
                  {"component": "shovel", "name": "a[1]", "value": {"src-uri": "amqp://", "dest-uri": "amqp://"}}]}
                """, "rabbitmq.conf", "mqtt.vhost = /\ncluster_name = a\ndefault_queue_type = quorum\n");

        assertThat(result.yaml()).contains("federations:").doesNotContain("remote-address");
        assertThat(report().getFirst()).contains("parameters[a[1]]");
        assertThat(report()).noneMatch(line -> line.contains("parameters[up]") || line.contains("mqtt.vhost"));
        assertReported("rabbitmq.conf:2: not needed", "rabbitmq.conf:3: unsupported");
    }
}
