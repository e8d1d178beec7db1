package io.sluicemq.simulation.link;

import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.base.Loop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * One shard's control connections, until it crashes. Requests and responses arrive in order, whenever the simulation
 * transmits them, and the two ends of a connection learn of its failure at different times.
 */
public final class SimulatedShardNetwork implements ShardNetwork {

    /** One end of a connection. */
    private final class Connection {
        final String peer;
        final ArrayDeque<Runnable> inTransit = new ArrayDeque<>();
        final Set<CompletableFuture<byte[]>> pending = new LinkedHashSet<>();
        Connection remote;
        boolean broken;

        Connection(String peer) {
            this.peer = peer;
        }

        void send(byte[] body, Runnable arrival) {
            onActivity.run();
            frames++;
            bytes += body.length;
            if (!broken) {
                remote.inTransit.add(arrival);
            }
        }

        void serve(String service, byte[] body, CompletableFuture<byte[]> response) {
            var _ = services.get(service).handle(peer, body).whenComplete((result, error) -> send(
                    error == null ? result : new byte[0], () -> remote.complete(response, result, error)));
        }

        void complete(CompletableFuture<byte[]> response, byte[] result, Throwable error) {
            if (pending.remove(response) && error == null) {
                response.complete(result);
            } else if (error != null) {
                Throwable cause = error instanceof CompletionException ? error.getCause() : error;
                response.completeExceptionally(new ShardRequestException(cause.getMessage()));
            }
        }

        void close() {
            if (connections.remove(peer, this)) {
                List.copyOf(pending).forEach(each -> each.completeExceptionally(failure(peer)));
                listeners.forEach(each -> each.onDisconnected(peer));
            }
        }
    }

    /** The requests and responses that this shard has sent, and the size of their bodies. */
    long frames;
    long bytes;

    private final RandomGenerator random;
    private final Runnable onActivity;
    private final Loop home;
    private final Map<String, Connection> connections = new LinkedHashMap<>();
    private final Map<String, Service> services = new HashMap<>();
    private final List<Listener> listeners = new ArrayList<>();
    private ShardList list;

    public SimulatedShardNetwork(RandomGenerator random, Runnable onActivity, Loop home, ShardList list) {
        this.random = random;
        this.onActivity = onActivity;
        this.home = home;
        this.list = list;
    }

    /** Connects two shards, unless either still has a connection to the other. */
    public void connect(SimulatedShardNetwork other) {
        if (!connections.containsKey(other.list.self()) && !other.connections.containsKey(list.self())) {
            Connection near = open(other.list.self());
            Connection far = other.open(list.self());
            near.remote = far;
            far.remote = near;
        }
    }

    private Connection open(String peer) {
        Connection connection = new Connection(peer);
        connections.put(peer, connection);
        home.execute(() -> listeners.forEach(each -> each.onConnected(peer)));
        return connection;
    }

    /** Breaks the connections that the filter selects by their peer. */
    public void cut(Predicate<String> peers) {
        for (Connection near : connections.values()) {
            if (peers.test(near.peer) && !near.broken) {
                for (Connection end : List.of(near, near.remote)) {
                    end.broken = true;
                    end.inTransit.add(end::close);
                }
            }
        }
    }

    /** Passes the next frames of some connections to the home loop; returns whether there was any. */
    public boolean transmit(double probability) {
        boolean worked = false;
        for (Connection each : connections.values()) {
            if (!each.inTransit.isEmpty() && random.nextDouble() < probability) {
                do {
                    home.execute(each.inTransit.poll());
                } while (!each.inTransit.isEmpty() && (probability == 1 || random.nextInt(64) > 0));
                worked = true;
            }
        }
        return worked;
    }

    void setList(ShardList next) {
        home.execute(() -> {
            list = next;
            listeners.forEach(each -> each.onListChanged(next));
        });
    }

    @Override
    public ShardList list() {
        return list;
    }

    @Override
    public String unavailable(String shard) {
        return connections.containsKey(shard) ? null : failure(shard).getMessage();
    }

    private static ShardRequestException failure(String shard) {
        return new ShardRequestException("shard '" + shard + "' is not connected");
    }

    @Override
    public CompletableFuture<byte[]> request(String shard, String service, byte[] body) {
        Connection connection = connections.get(shard);
        if (connection == null) {
            return CompletableFuture.failedFuture(failure(shard));
        }
        CompletableFuture<byte[]> response = new CompletableFuture<>();
        connection.pending.add(response);
        connection.send(body, () -> connection.remote.serve(service, body, response));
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
