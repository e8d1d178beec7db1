package io.sluicemq.broker.shard;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.ArgumentCodec;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends a virtual host's commands to other shards, in order, as one request per shard and loop iteration. A shard that
 * misses the timeout counts as unavailable until it has answered, so it causes one delay and not one per command.
 */
@LoopOwned
final class CommandChannel {

    private static final int BATCH_BYTES = 256 << 10;

    private final VirtualHost host;
    private final Loop loop;
    private final ShardNetwork network;
    private final String service;
    private final int timeoutSeconds;
    private final Consumer<String> onBroken;
    private final Map<String, Batch> open = new LinkedHashMap<>();

    /** The number of overdue batches, by shard. */
    private final Map<String, Integer> overdue = new HashMap<>();

    /** @param onBroken receives the name of a shard to which a request has failed */
    CommandChannel(
            VirtualHost host, ShardNetwork network, String service, int timeoutSeconds, Consumer<String> onBroken) {
        this.host = host;
        this.loop = host.home().loop;
        this.network = network;
        this.service = service;
        this.timeoutSeconds = timeoutSeconds;
        this.onBroken = onBroken;
    }

    /** Returns why a shard cannot be asked, or null. */
    @Nullable
    BrokerError unavailable(String shard) {
        String reason = overdue.containsKey(shard) ? "it does not answer" : network.unavailable(shard);
        return reason == null ? null : error(shard, reason);
    }

    /** Returns why one of the other shards cannot be asked, or null. */
    @Nullable
    BrokerError anyUnavailable() {
        return network.list().peers().stream()
                .map(peer -> unavailable(peer.name()))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    private BrokerError error(String shard, String reason) {
        String role = shard.equals(network.list().owner()) ? ", which owns the definitions," : "";
        return new BrokerError.Unavailable("shard '" + shard + "'" + role + " is unavailable: " + reason);
    }

    /** Sends a command, unless the shard is unavailable. */
    void ask(String shard, DefinitionCommand command, Callback<Long> result) {
        if (unavailable(shard) instanceof BrokerError error) {
            result.onFailure(error);
        } else {
            push(shard, command.encode(), result);
        }
    }

    /** Asks all other shards. The result is the sum of theirs, or the first error. */
    void askAll(DefinitionCommand command, ResultAggregator results) {
        network.list().peers().forEach(peer -> ask(peer.name(), command, results.add()));
    }

    /** Sends a command even to a shard that is overdue, but does not wait for such a shard. */
    void push(String shard, byte[] command, Callback<Long> result) {
        if (open.isEmpty()) {
            loop.atIterationEnd(() -> List.copyOf(open.values()).forEach(Batch::send));
        }
        boolean waits = !overdue.containsKey(shard);
        Batch batch = open.computeIfAbsent(shard, Batch::new);
        batch.body.add(command);
        batch.results.add(waits ? result : ResultAggregator.IGNORE);
        batch.bytes += command.length;
        if (batch.bytes >= BATCH_BYTES) {
            batch.send();
        }
        if (!waits) {
            result.onFailure(error(shard, "it does not answer"));
        }
    }

    private final class Batch {

        private final String shard;
        private final List<Object> body = new ArrayList<>(List.of(host.name()));
        private final List<Callback<Long>> results = new ArrayList<>();
        private int bytes;
        private boolean timedOut;

        Batch(String shard) {
            this.shard = shard;
        }

        void send() {
            open.remove(shard);
            Loop.Timer timer = loop.schedule(TimeUnit.SECONDS.toNanos(timeoutSeconds), () -> {
                timedOut = true;
                overdue.merge(shard, 1, Integer::sum);
                fail("it did not answer within " + timeoutSeconds + " s, and may still carry out the request");
            });
            var _ = network.request(shard, service, ArgumentCodec.encodeList(body))
                    .whenComplete((response, failure) -> loop.execute(() -> {
                        timer.cancel();
                        onResponse(response, failure);
                    }));
            body.clear();
        }

        private void onResponse(byte[] response, @Nullable Throwable failure) {
            if (timedOut) {
                overdue.computeIfPresent(shard, (_, count) -> count == 1 ? null : count - 1);
            }
            if (failure != null) {
                onBroken.accept(shard);
                fail(String.valueOf(Objects.requireNonNullElse(failure.getCause(), failure).getMessage()));
                return;
            }
            List<?> values = ArgumentCodec.decodeList(response);
            for (int i = 0; i < results.size(); i++) {
                if (values.get(i) instanceof List<?> error) {
                    results.get(i).onFailure(DefinitionCommand.errorOf(error, host.name()));
                } else {
                    results.get(i).onSuccess((Long) values.get(i));
                }
            }
        }

        private void fail(String reason) {
            results.forEach(result -> result.onFailure(error(shard, reason)));
            results.clear();
        }
    }
}
