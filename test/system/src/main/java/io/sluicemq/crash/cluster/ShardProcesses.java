package io.sluicemq.crash.cluster;

import io.sluicemq.adminclient.AdminSocketClient;
import io.sluicemq.adminclient.AdminSocketUnreachableException;
import io.sluicemq.base.LogEvent;
import io.sluicemq.datadir.DataDirectoryBackup;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.FileTrees;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Makes a cluster the catalog shard among single brokers, and operates them. Shards reach each process through a proxy,
 * and clients directly. Blocking a proxy stops the connections that other shards have opened to its process: relayed
 * clients, links, and the control connections of the shards whose names sort first.
 */
final class ShardProcesses {
    /** The shard that is the cluster. It starts with the virtual host {@code /}. */
    static final String GROUP = "group";

    /** The first single broker. It starts with the virtual host {@link #ORDINARY}. */
    static final String FIRST_SINGLE = singleName(1);

    static final String ORDINARY = "orders";

    /** Its federation, which has no URL, pulls every queue of {@link #INTAKE}. It starts on the first single broker. */
    static final String FEDERATED = "jobs";
    /** Receives the messages that the clients of {@link #FEDERATED} publish. It starts on the cluster. */
    static final String INTAKE = "intake";

    /** The sender and initiator of all traffic between shards in a {@link PartitionableNetwork.Partition}. */
    static final String OTHER_SHARDS = "shards";

    private static final int SINGLE_PORTS = 4;

    /** A move that caused the timeouts itself would otherwise be repeated until it happened to succeed. */
    private static final int MAX_MOVE_ATTEMPTS = 3;

    /** The shards that are single brokers, oldest first. Each has the name of its process. */
    final List<String> singles = new ArrayList<>();

    private final ClusterProcesses cluster;
    private final String declarations;
    /** The settings of each process without its shards. */
    private final Map<String, String> settings = new LinkedHashMap<>();

    private final Map<String, Integer> proxyPorts = new HashMap<>();
    private int created;

    /** @param queues the routing keys of each queue, by virtual host */
    ShardProcesses(ClusterProcesses cluster, int singleCount, Map<String, Map<String, List<String>>> queues)
            throws IOException {
        this.cluster = cluster;
        this.declarations = JsonMapper.shared().writeValueAsString(
                queues.entrySet().stream().map(each -> declaration(each.getKey(), each.getValue())).toList());
        for (String node : cluster.nodes) {
            register(node, node);
        }
        for (int i = 0; i < singleCount; i++) {
            create();
        }
    }

    private static Map<String, Object> declaration(String virtualHost, Map<String, List<String>> queues) {
        List<Object> bindings = new ArrayList<>();
        for (String exchange : HistoryClient.EXCHANGES) {
            queues.forEach((queue, keys) -> keys.forEach(
                    key -> bindings.add(Map.of("source", exchange, "queue", queue, "routing-key", key))));
        }
        return Map.of("virtual-host", virtualHost, "bindings", bindings,
                "queues", queues.keySet().stream()
                        .map(name -> Map.of("name", name, "arguments", HistoryClient.argumentsOf(name))).toList());
    }

    /** The names sort on both sides of {@link #GROUP}, so the cluster both dials and accepts connections. */
    private static String singleName(int number) {
        return (number % 2 == 1 ? "east-" : "west-") + number;
    }

    private void register(String process, String template) throws IOException {
        settings.put(process, Files.readString(cluster.config(template)));
        proxyPorts.put(process, cluster.route(OTHER_SHARDS, process, 0));
    }

    private String create() throws IOException {
        String name = singleName(++created);
        cluster.singleBrokers.put(name, created % SINGLE_PORTS);
        singles.add(name);
        register(name, ClusterProcesses.REMOTE);
        writeConfigs();
        return name;
    }

    private void writeConfigs() throws IOException {
        String members = names().stream().map(this::member).collect(Collectors.joining());
        for (String process : settings.keySet()) {
            Files.writeString(cluster.config(process), settings.get(process) + """
                    virtual-hosts: [/, %1$s, %2$s, %8$s]
                    federations: [{name: jobs, virtual-host: %2$s, remote-virtual-host: %8$s, queues: ["#"]}]
                    declarations: %3$s
                    shards:
                      name: %4$s
                      secret: the secret of the campaign
                      placements:
                        - {virtual-host: /, shard: %5$s}
                        - {virtual-host: %1$s, shard: %6$s}
                        - {virtual-host: %2$s, shard: %6$s}
                        - {virtual-host: %8$s, shard: %5$s}
                      members:
                    %7$s""".formatted(ORDINARY, FEDERATED, declarations,
                    cluster.nodes.contains(process) ? GROUP : process, GROUP, singles.getFirst(), members, INTAKE));
        }
    }

    private String member(String shard) {
        return "    - {name: %s, urls: %s, client-urls: %s}%n".formatted(
                shard,
                processesOf(shard).stream().map(each -> url(proxyPorts.get(each))).toList(),
                processesOf(shard).stream().map(each -> url(cluster.port(each))).toList());
    }

    private static String url(int port) {
        return "'amqp://127.0.0.1:" + port + "'";
    }

    List<String> names() {
        return Stream.concat(Stream.of(GROUP), singles.stream()).toList();
    }

    List<String> processes() {
        return List.copyOf(settings.keySet());
    }

    List<String> processesOf(String shard) {
        return shard.equals(GROUP) ? cluster.nodes : List.of(shard);
    }

    /** Starts the processes that are not running, and does not wait for them. */
    void startAll() throws IOException {
        for (String process : processes()) {
            cluster.start(process);
        }
    }

    /** Waits until all shards are connected, report no problem and move nothing. Returns the cluster's leader. */
    String awaitHealthy() throws InterruptedException {
        String leader = cluster.awaitHealthy();
        cluster.await("all shards are healthy", () -> {
            JsonNode shards = get("/api/shards");
            ClusterHistory.check(shards.size() == names().size()
                    && shards.valueStream().allMatch(shard -> shard.path("reason").asString().isEmpty()),
                    "a shard has a problem", shards);
            JsonNode moves = get("/api/shards/moves");
            ClusterHistory.check(!moves.findValuesAsString("state").contains("moving"), "a move is open", moves);
            return true;
        });
        return leader;
    }

    /** Waits until a shard reports a problem with this text. */
    void awaitProblem(String shard, String text) throws InterruptedException {
        cluster.await("shard " + shard + " reports '" + text + "'", () -> {
            String reason = get("/api/shards?shard=" + shard).path(0).path("reason").asString();
            ClusterHistory.check(reason.contains(text), "it reports", reason);
            return true;
        });
    }

    /** Waits until the federation's source has no messages, and therefore no transfers in doubt. */
    void awaitEmptyIntake() throws InterruptedException {
        cluster.await("the intake is empty", () -> get(path(INTAKE)).get("messages").asLong() == 0);
    }

    private static String path(String virtualHost) {
        return "/api/vhosts/" + virtualHost.replace("/", "%2F");
    }

    /** Waits until the virtual host is not moving, and returns its shard. */
    String holder(String virtualHost) throws InterruptedException {
        var status = new AtomicReference<JsonNode>();
        cluster.await("the move of " + virtualHost + " ends", () -> {
            status.set(get(path(virtualHost) + "/move"));
            ClusterHistory.check(!status.get().path("state").asString().equals("moving"), "it is open", status);
            return true;
        });
        return status.get().path("shard").asString();
    }

    void startMove(String virtualHost, String target) throws InterruptedException {
        cluster.await("the move of " + virtualHost + " starts", () -> {
            if (!get(path(virtualHost) + "/move").path("shard").asString().equals(target)) {
                request("POST", path(virtualHost) + "/move", Map.of("to", target));
            }
            return true;
        });
    }

    /** Moves a virtual host unless it is on the target. Only a timeout within the cluster may cancel the move. */
    void move(String virtualHost, String target) throws IOException, InterruptedException {
        for (int attempt = 1; !holder(virtualHost).equals(target); attempt++) {
            long timeouts = clusterTimeouts();
            startMove(virtualHost, target);
            if (!holder(virtualHost).equals(target)) {
                JsonNode status = get(path(virtualHost) + "/move");
                ClusterHistory.check(clusterTimeouts() != timeouts, "a move failed without a fault", status);
                ClusterHistory.check(attempt < MAX_MOVE_ATTEMPTS, "timeouts have cancelled every attempt", status);
                System.out.println("Repeating a move after a timeout in the cluster: " + status);
            }
        }
    }

    /**
     * Counts the elections, and the timeouts that have closed a follower's relayed connections. A busy machine causes
     * both, and both can end a control connection.
     */
    private long clusterTimeouts() throws IOException {
        long count = term();
        for (String node : cluster.nodes) {
            count += Files.readAllLines(cluster.log(node)).stream()
                    .filter(line -> line.contains(LogEvent.RELAYED_CLIENTS_CLOSED.id())
                            || line.contains(LogEvent.CLUSTER_FOLLOWER_ISOLATED.id()))
                    .count();
        }
        return count;
    }

    long term() throws IOException {
        return cluster.status(cluster.nodes.getFirst()).get("term").asLong();
    }

    /** Adds a single broker, and returns its name. */
    String add() throws IOException, InterruptedException {
        String name = create();
        cluster.start(name);
        operate("POST", "/api/reload", Map.of());
        awaitHealthy();
        return name;
    }

    void startDrain(String shard) throws InterruptedException {
        operate("POST", "/api/shards/" + shard + "/drain", Map.of());
    }

    void awaitDrained(String shard) throws InterruptedException {
        cluster.await("shard " + shard + " is drained", () -> {
            JsonNode status = get("/api/shards/" + shard + "/drain");
            ClusterHistory.check(status.path("state").asString().equals("drained"), "it is not", status);
            return true;
        });
    }

    /** Gives the drained cluster the catalog again. */
    void reinstateGroup() throws InterruptedException {
        operate("DELETE", "/api/shards/" + GROUP + "/drain", null);
        transferCatalog(GROUP);
    }

    void transferCatalog(String shard) throws InterruptedException {
        operate("POST", "/api/shards/" + shard + "/catalog", Map.of());
        awaitHealthy();
    }

    /** Does what {@code sluicemq shard recover} does on a single broker. */
    void recover(String shard) throws InterruptedException {
        cluster.await("shard " + shard + " recovers the catalog",
                () -> request(shard, "POST", "/api/shards/recover", Map.of()) != null);
    }

    /** Kills a drained single broker and removes it from the list. */
    void remove(String shard) throws IOException, InterruptedException {
        cluster.checkLogs();
        cluster.kill(shard);
        singles.remove(shard);
        settings.remove(shard);
        cluster.singleBrokers.remove(shard);
        writeConfigs();
        operate("POST", "/api/reload", Map.of());
    }

    void accept(String shard) throws InterruptedException {
        operate("POST", "/api/shards/" + shard + "/accept", Map.of());
    }

    /** Returns where {@link #backUpAll} puts the backup of a shard. */
    Path backup(String shard) {
        return cluster.data(shard + "-backup");
    }

    /** Does what {@code sluicemq backup} does on each shard in turn. */
    void backUpAll() throws InterruptedException {
        for (String shard : names()) {
            cluster.await("shard " + shard + " is backed up", () -> backUp(shard));
        }
    }

    private boolean backUp(String shard) throws IOException {
        FileTrees.delete(backup(shard));
        var output = new StringWriter();
        var writer = new PrintWriter(output);
        Path data = cluster.data(shard.equals(GROUP) ? leader() : shard);
        if (DataDirectoryBackup.run(data, backup(shard), null, false, writer, writer) != 0) {
            throw new IOException(output.toString());
        }
        return true;
    }

    /** Repeats a request until it succeeds, as an operator does after an unknown outcome. */
    private void operate(String method, String path, Map<String, ?> body) throws InterruptedException {
        cluster.await(method + " " + path + " succeeds", () -> request(method, path, body) != null);
    }

    String leader() throws IOException {
        return cluster.status(cluster.nodes.getFirst()).path("leader").asString("");
    }

    JsonNode get(String path) throws IOException {
        return request("GET", path, null);
    }

    /** Sends a request to the cluster's leader, and throws if it fails or lacks a shard. */
    private JsonNode request(String method, String path, Map<String, ?> body) throws IOException {
        return request(leader(), method, path, body);
    }

    private JsonNode request(String process, String method, String path, Map<String, ?> body) throws IOException {
        try {
            AdminSocketClient.Response response = AdminSocketClient.request(
                    cluster.data(process), method, path, body == null ? null : JsonMapper.shared().valueToTree(body));
            if (!response.isSuccess() || response.partial().isPresent()) {
                throw new IOException(response.partial().orElseGet(response::reason));
            }
            return response.json();
        } catch (AdminSocketUnreachableException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
