package io.sluicemq.broker.engine;

import io.sluicemq.api.Callback;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** The shards a, b and c on virtual clocks, with control connections but no data connections. The first owner is a. */
final class TestShards {

    static final List<String> NAMES = List.of("a", "b", "c");

    /** The shards that stay connected but read no requests. */
    final Set<String> hung = new HashSet<>();

    private final Map<String, Node> nodes = new TreeMap<>();
    private final Set<String> online = new HashSet<>();
    private final List<String> members = new ArrayList<>(NAMES);
    private String owner = "a";

    /** Starts a shard that is not connected. */
    void start(String name, JournaledTestBroker broker) {
        Node node = new Node(name, broker);
        nodes.put(name, node);
        broker.engine.joinShards(node);
        settle();
    }

    JournaledTestBroker broker(String name) {
        return nodes.get(name).broker;
    }

    /** Cuts the power of a shard and starts it again, not connected. */
    void crash(String name) {
        disconnect(name);
        start(name, broker(name).crashAndReopen());
    }

    void connect(String name) {
        List<String> others = NAMES.stream().filter(online::contains).toList();
        online.add(name);
        for (String other : others) {
            nodes.get(name).tell(listener -> listener.onConnected(other));
            nodes.get(other).tell(listener -> listener.onConnected(name));
        }
        advanceMillis(1);
    }

    void disconnect(String name) {
        if (online.remove(name)) {
            for (String other : online) {
                nodes.get(name).tell(listener -> listener.onDisconnected(other));
                nodes.get(other).tell(listener -> listener.onDisconnected(name));
            }
        }
        settle();
    }

    /** Disconnects a shard, and removes it from the list of the others. */
    void remove(String name) {
        disconnect(name);
        members.remove(name);
        online.stream().map(nodes::get).forEach(node -> node.tell(listener -> listener.onListChanged(node.list())));
        settle();
    }

    void changeOwner(String name) {
        owner = name;
        nodes.values().forEach(node -> node.tell(listener -> listener.onListChanged(node.list())));
        settle();
    }

    <T> RecordingCallback<T> ask(TestClient client, Consumer<Callback<T>> request) {
        RecordingCallback<T> response = client.asks(request);
        advanceMillis(1);
        return response;
    }

    void advanceMillis(long millis) {
        settle();
        for (long left = millis; left > 0; left -= 100) {
            for (Node node : nodes.values()) {
                node.broker.advanceMillis(Math.min(left, 100));
            }
            settle();
        }
    }

    private void settle() {
        for (boolean worked = true; worked;) {
            nodes.values().forEach(node -> node.broker.settle());
            worked = false;
            for (Node node : nodes.values()) {
                while (!hung.contains(node.name) && !node.input.isEmpty()) {
                    node.broker.engine.homeLoop().execute(node.input.poll());
                    worked = true;
                }
            }
        }
    }

    private final class Node implements ShardNetwork {

        final String name;
        final JournaledTestBroker broker;
        final ArrayDeque<Runnable> input = new ArrayDeque<>();
        private final Map<String, Service> services = new HashMap<>();
        private final List<Listener> listeners = new ArrayList<>();

        Node(String name, JournaledTestBroker broker) {
            this.name = name;
            this.broker = broker;
        }

        void tell(Consumer<Listener> event) {
            input.add(() -> listeners.forEach(event));
        }

        @Override
        public ShardList list() {
            return new ShardList(
                    name, owner, members.stream().map(each -> new ShardList.Shard(each, List.of(), false)).toList());
        }

        @Override
        public String unavailable(String shard) {
            return online.contains(name) && online.contains(shard) ? null : "not connected";
        }

        @Override
        public CompletableFuture<byte[]> request(String shard, String service, byte[] body) {
            if (unavailable(shard) != null) {
                return CompletableFuture.failedFuture(new ShardRequestException("not connected"));
            }
            CompletableFuture<byte[]> response = new CompletableFuture<>();
            Node peer = nodes.get(shard);
            peer.input.add(() -> {
                var _ = peer.services.get(service).handle(name, body)
                        .thenAccept(result -> input.add(() -> response.complete(result)));
            });
            return response;
        }

        @Override
        public void serve(String service, Service handler) {
            services.put(service, handler);
        }

        @Override
        public void addListener(Listener listener) {
            listeners.add(listener);
        }
    }
}
