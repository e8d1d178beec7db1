package io.sluicemq.crash.cluster;

import io.sluicemq.management.AdminSocketClient;
import io.sluicemq.management.AdminSocketUnreachableException;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/**
 * Makes a cluster one shard among single brokers. Shards reach each process through a proxy, and clients directly. A
 * shard dials those whose names sort after its own, so blocking a proxy cuts its process off from the earlier shards.
 */
final class ShardProcesses {
    /** A single broker, which owns the definitions. */
    static final String OWNER = "first";

    /** The shard that is the cluster. */
    static final String GROUP = "group";

    /** The sender and initiator of all traffic between shards in a {@link PartitionableNetwork.Partition}. */
    static final String OTHER_SHARDS = "shards";

    private static final int REPLACEABLE_PORTS = 3;

    /** The single brokers that may be drained, oldest first. */
    final List<String> replaceable = new ArrayList<>();

    private final ClusterProcesses cluster;
    /** The settings of each process without its shards. */
    private final Map<String, String> settings = new LinkedHashMap<>();

    private final Map<String, Integer> proxyPorts = new HashMap<>();
    private int created;

    /** @param furtherShards the number of single brokers besides the owner */
    ShardProcesses(ClusterProcesses cluster, int furtherShards) throws IOException {
        this.cluster = cluster;
        for (String node : cluster.nodes) {
            register(node, node);
        }
        cluster.singleBrokers.put(OWNER, 0);
        register(OWNER, ClusterProcesses.REMOTE);
        writeConfigs();
        for (int i = 0; i < furtherShards; i++) {
            create();
        }
    }

    private void register(String process, String template) throws IOException {
        settings.put(process, Files.readString(cluster.config(template)));
        proxyPorts.put(process, cluster.route(OTHER_SHARDS, process, 0));
    }

    private String create() throws IOException {
        String name = "single-%03d".formatted(++created);
        cluster.singleBrokers.put(name, 1 + created % REPLACEABLE_PORTS);
        replaceable.add(name);
        register(name, ClusterProcesses.REMOTE);
        writeConfigs();
        return name;
    }

    private void writeConfigs() throws IOException {
        String members = Stream.concat(Stream.of(OWNER, GROUP), replaceable.stream())
                .map(this::member)
                .collect(Collectors.joining());
        for (String process : settings.keySet()) {
            Files.writeString(cluster.config(process), settings.get(process) + """
                    address-settings:
                      - {match: 'home.group.#', home-shard: %s}
                      - {match: 'home.first.#', home-shard: %s}
                    shards:
                      name: %s
                      secret: the secret of the campaign
                      members:
                    %s""".formatted(GROUP, OWNER, cluster.nodes.contains(process) ? GROUP : process, members));
        }
    }

    private String member(String shard) {
        List<String> processes = shard.equals(GROUP) ? cluster.nodes : List.of(shard);
        return "    - {name: %s, urls: %s, client-urls: %s}%n".formatted(
                shard,
                processes.stream().map(each -> url(proxyPorts.get(each))).toList(),
                processes.stream().map(each -> url(cluster.port(each))).toList());
    }

    private static String url(int port) {
        return "'amqp://127.0.0.1:" + port + "'";
    }

    List<String> processes() {
        return List.copyOf(settings.keySet());
    }

    /** Starts the processes that are not running, and does not wait for them. */
    void startAll() throws IOException {
        for (String process : processes()) {
            cluster.start(process);
        }
    }

    /** Waits until the cluster is healthy and all shards are connected to each other, and returns the leader. */
    String awaitHealthy() throws InterruptedException {
        String leader = cluster.awaitHealthy();
        cluster.await("all shards are connected", () -> {
            JsonNode shards = request("GET", "/api/shards").json();
            if (shards.size() != replaceable.size() + 2
                    || !shards.valueStream().allMatch(shard -> shard.path("reason").asString().isEmpty())) {
                throw new IOException(shards.toString());
            }
            return true;
        });
        return leader;
    }

    void add() throws IOException, InterruptedException {
        String name = create();
        reload();
        cluster.start(name);
    }

    void startDrain(String shard) throws InterruptedException {
        cluster.await("the drain starts", () -> request("POST", "/api/shards/" + shard + "/drain").isSuccess());
    }

    /** Waits for the drain, and then kills the shard and removes it from the list. */
    void finishDrain(String shard) throws IOException, InterruptedException {
        cluster.await("shard " + shard + " is drained", () -> {
            AdminSocketClient.Response response = request("POST", "/api/shards/" + shard + "/drain/complete");
            if (response.status() == 200) {
                return true;
            } else if (response.json().toString().contains("XA")) {
                FailoverJmsClient.recoverBranches(cluster.port(OWNER));
            }
            throw new IOException(response.json().toString());
        });
        cluster.checkLogs();
        cluster.kill(shard);
        replaceable.remove(shard);
        settings.remove(shard);
        cluster.singleBrokers.remove(shard);
        writeConfigs();
        reload();
    }

    private void reload() throws InterruptedException {
        cluster.await("the owner reloads", () -> request("POST", "/api/reload").isSuccess());
    }

    /** Sends a request to the owner, and throws if it fails. */
    private AdminSocketClient.Response request(String method, String path) throws IOException {
        try {
            AdminSocketClient.Response response = AdminSocketClient.request(
                    cluster.data(OWNER), method, path,
                    method.equals("POST") ? JsonNodeFactory.instance.objectNode() : null);
            if (!response.isSuccess()) {
                throw new IOException(response.reason());
            }
            return response;
        } catch (AdminSocketUnreachableException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
