package io.sluicemq.broker.shard;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.broker.journal.ArgumentCodec;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Connects the shared definitions of all virtual hosts to the control connections. Thread-safe. */
public final class DefinitionService implements ShardNetwork.Listener {

    // A request is a list of the virtual host's name and the commands. The response is a list of their results.
    static final String REQUESTS = "definitions";
    static final String PUSHES = "definitions.push";

    private final ShardNetwork network;
    private final Map<String, VirtualHost> hosts;

    /** @param hosts a live view of the virtual hosts, each of which must be passed to {@link #add} */
    public DefinitionService(ShardNetwork network, Map<String, VirtualHost> hosts) {
        this.network = network;
        this.hosts = hosts;
        network.serve(REQUESTS, (shard, body) -> handle(shard, body, false));
        network.serve(PUSHES, (shard, body) -> handle(shard, body, true));
        network.addListener(this);
    }

    /** Call before the host has sessions. */
    public void add(VirtualHost host) {
        ReplicatedTopology topology = new ReplicatedTopology(host, network);
        host.home().loop.execute(topology::start);
        host.share(topology);
    }

    @Override
    public void onConnected(String shard) {
        hosts.values().forEach(host -> runOn(host, topology -> topology.onConnectionChanged(shard, true)));
    }

    @Override
    public void onDisconnected(String shard) {
        hosts.values().forEach(host -> runOn(host, topology -> topology.onConnectionChanged(shard, false)));
    }

    @Override
    public void onListChanged(ShardList list) {
        hosts.values().forEach(host -> runOn(host, ReplicatedTopology::onListChanged));
    }

    private static void runOn(VirtualHost host, Consumer<ReplicatedTopology> task) {
        host.home().loop.execute(() -> task.accept((ReplicatedTopology) requireNonNull(host.sharedTopology())));
    }

    private CompletableFuture<byte[]> handle(String shard, byte[] body, boolean push) {
        List<?> fields = ArgumentCodec.decodeList(body);
        VirtualHost host = hosts.get((String) fields.getFirst());
        if (host == null || host.isDeleted()) {
            return CompletableFuture.failedFuture(
                    new ShardRequestException("it has no virtual host '" + fields.getFirst() + "'"));
        }
        List<DefinitionCommand> commands =
                fields.stream().skip(1).map(each -> DefinitionCommand.decode((byte[]) each)).toList();
        CompletableFuture<byte[]> response = new CompletableFuture<>();
        runOn(host, topology -> {
            Object[] results = new Object[commands.size()];
            Completion all = Completion.of(
                    host.home().loop, _ -> response.complete(ArgumentCodec.encodeList(List.of(results))));
            for (int i = 0; i < results.length; i++) {
                int index = i;
                Consumer<Object> store = value -> {
                    results[index] = value;
                    all.succeed(host.home().loop);
                };
                Callback<Long> result =
                        Callback.of(store::accept, error -> store.accept(DefinitionCommand.fieldsOf(error)));
                all.addPending();
                if (push) {
                    topology.onPush(shard, commands.get(i), result);
                } else {
                    topology.onRequest(shard, commands.get(i), result);
                }
            }
            all.seal();
        });
        return response;
    }
}
