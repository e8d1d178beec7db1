package io.sluicemq.broker.shard;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.shard.DefinitionCommand.Type;
import io.sluicemq.broker.vhost.DeletionLog;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** The owner's role: decides the changes to a virtual host's shared definitions, and pushes them to the followers. */
@LoopOwned
final class DefinitionOwner {

    private final VirtualHost host;
    private final ShardNetwork network;
    private final LocalDefinitions local;
    private final DeletionLog log;
    private final CommandChannel queries;
    private final CommandChannel pushes;

    /** The shards that receive pushes. */
    private final Set<String> followers = new LinkedHashSet<>();

    /** The marks of the other shards, as far as they are known. */
    private final Map<String, Long> marks = new HashMap<>();

    /** The changes that wait for the deletion of a queue or an exchange, by its name. */
    private final Map<String, List<Runnable>> deleting = new HashMap<>();

    /** The deletions that wait for the removal of the owner's partition. */
    private final Map<QueueProxy, Runnable> removals = new HashMap<>();

    /** The number of the last deletion of each resource that is still in the log, oldest first. */
    private final Map<Object, Long> deleted = new LinkedHashMap<>();

    /** The shards that have connected and whose catch-up a change waits for, as it would for a push. */
    private final Map<String, Callback<Long>> joining = new HashMap<>();

    private final ResultAggregator catchUps = new ResultAggregator();
    private ResultAggregator lastPush = new ResultAggregator();

    DefinitionOwner(VirtualHost host, ShardNetwork network, LocalDefinitions local, CommandChannel queries) {
        this.host = host;
        this.network = network;
        this.local = local;
        this.log = host.deletionLog();
        this.queries = queries;
        this.pushes = new CommandChannel(
                host, network, DefinitionService.PUSHES, ReplicatedTopology.SHARD_TIMEOUT_SECONDS, shard -> {
                    if (followers.remove(shard)) {
                        queries.ask(shard, DefinitionCommand.of(Type.RESYNC, ""), ResultAggregator.IGNORE);
                    }
                });
    }

    void onConnected(String shard) {
        if (!followers.contains(shard) && !joining.containsKey(shard)) {
            joining.put(shard, catchUps.add());
            host.home().loop.schedule(
                    TimeUnit.SECONDS.toNanos(ReplicatedTopology.SHARD_TIMEOUT_SECONDS), () -> onJoined(shard));
        }
    }

    void onDisconnected(String shard) {
        followers.remove(shard);
        onJoined(shard);
    }

    private void onJoined(String shard) {
        if (joining.remove(shard) instanceof Callback<Long> catchUp) {
            catchUp.onSuccess(0L);
        }
    }

    /** Sends the deletions that a shard has missed, then all definitions, and from then on every change. */
    void catchUp(String shard, long mark) {
        followers.add(shard);
        log.update(log.mark() == 0 ? Math.max(mark, log.nextNumber()) : mark, false);
        List<DefinitionCommand> commands = new ArrayList<>(List.of(DefinitionCommand.of(Type.BEGIN, "")));
        // What a broker had before it became a shard is not what these deletions meant.
        for (byte[] each : mark == 0 ? List.<byte[]>of() : log.after(mark)) {
            DefinitionCommand deletion = DefinitionCommand.decode(each).with(DefinitionCommand.CATCH_UP);
            if (deletion.type() == Type.DELETE_QUEUE && local.partition(deletion.name()) != null) {
                commands.add(deletion.with(DefinitionCommand.REDECLARED));
            } else if (deletion.type() != Type.UNBIND
                    || !host.topology().wouldChange(DefinitionMapper.bindingOf(deletion), false)) {
                commands.add(deletion);
            }
        }
        commands.addAll(local.all());
        commands.forEach(command -> pushes.push(shard, command.encode(), ResultAggregator.IGNORE));
        long last = log.mark();
        pushes.push(shard, DefinitionCommand.of(Type.END, "").withNumber(last).encode(), Callback.of(_ -> {
            marks.merge(shard, last, Math::max);
            trim();
            onJoined(shard);
        }, _ -> onJoined(shard)));
    }

    void resign() {
        followers.clear();
    }

    /** Pushes a definition or a numbered deletion. */
    ResultAggregator push(DefinitionCommand command) {
        ResultAggregator results = new ResultAggregator();
        byte[] bytes = command.encode();
        for (String shard : List.copyOf(followers)) {
            Callback<Long> result = results.add();
            pushes.push(shard, bytes, Callback.of(count -> {
                marks.merge(shard, command.number(), Math::max);
                result.onSuccess(count);
            }, result::onFailure));
        }
        lastPush = results;
        return results;
    }

    ResultAggregator pushDeletion(DefinitionCommand command) {
        DefinitionCommand numbered = command.withNumber(log.nextNumber());
        log.add(numbered.number(), numbered.encode());
        deleted.remove(DefinitionMapper.keyOf(command));
        deleted.put(DefinitionMapper.keyOf(command), numbered.number());
        ResultAggregator results = push(numbered);
        results.then(this::trim);
        return results;
    }

    private void trim() {
        long applied = network.list().peers().stream()
                .mapToLong(peer -> marks.getOrDefault(peer.name(), 0L))
                .min()
                .orElse(log.mark());
        log.trim(applied);
        Iterator<Long> oldest = deleted.values().iterator();
        while (oldest.hasNext() && oldest.next() <= applied) {
            oldest.remove();
        }
    }

    /** Followers apply the pushes in order, so the last push stands for all. */
    void whenReplicated(Runnable task) {
        ResultAggregator push = lastPush;
        catchUps.then(() -> push.then(task));
    }

    /** Runs a change to a resource, after any deletion of it that is being decided. */
    void whenDecided(String name, Runnable change) {
        if (deleting.get(name) instanceof List<Runnable> waiting) {
            waiting.add(() -> whenDecided(name, change));
        } else {
            change.run();
        }
    }

    /** Applies a change of any shard, and succeeds when the followers have applied it. */
    void execute(DefinitionCommand command, Callback<Long> callback) {
        Callback<Long> result =
                Callback.of(count -> whenReplicated(() -> callback.onSuccess(count)), callback::onFailure);
        whenDecided(command.name(), () -> {
            switch (command.type()) {
                case DELETE_QUEUE, DELETE_EXCHANGE -> delete(command, result);
                case DELETE_ADDRESS -> host.topology().deleteAddress(command.name(), local.responseTo(result));
                case UNBIND -> {
                    BindingSpec binding = DefinitionMapper.bindingOf(command);
                    if (!DefinitionMapper.isLocal(host.table(), binding)
                            && host.topology().wouldChange(binding, false)) {
                        pushDeletion(command);
                    }
                    local.remove(command, result);
                }
                case RESUME -> {
                    if (local.partition(command.name()) instanceof QueueProxy queue) {
                        pushDeletion(command);
                        local.pause(queue, false, result);
                    } else {
                        result.onFailure(host.noQueue(command.name()));
                    }
                }
                default -> local.define(command, result);
            }
        });
    }

    /** Checks the conditions on all shards first. Each shard checks them again when it applies the deletion. */
    private void delete(DefinitionCommand command, Callback<Long> result) {
        String name = command.name();
        boolean isQueue = command.type() == Type.DELETE_QUEUE;
        // The sender means a deleted resource, and not a newer one with its name.
        if (deleted.getOrDefault(DefinitionMapper.keyOf(command), 0L) > command.number()
                || (isQueue ? local.partition(name) : host.table().exchange(name)) == null) {
            new CrossLoopCallback<>(host.home().loop, result)
                    .complete(host.home().loop, isQueue ? host.noQueue(name) : null, 0L);
            return;
        }
        deleting.put(name, new ArrayList<>(0));
        Runnable decided = () -> requireNonNull(deleting.remove(name)).forEach(Runnable::run);
        Consumer<BrokerError> refused = error -> {
            decided.run();
            result.onFailure(error);
        };
        Runnable delete = () -> {
            if (isQueue) {
                deleteQueue(command, decided, result);
            } else {
                Exchange<QueueProxy> before = host.table().exchange(name);
                ResultAggregator removal = new ResultAggregator();
                local.remove(command, removal.add());
                if (before != null && host.table().exchange(name) == null) {
                    pushDeletion(command);
                }
                decided.run();
                removal.report(result);
            }
        };
        if (!command.has(DefinitionCommand.CONDITIONS)) {
            delete.run();
            return;
        }
        DefinitionCommand check = command.with(DefinitionCommand.CHECK);
        check(check, Callback.of(_ -> {
            ResultAggregator others = new ResultAggregator();
            queries.askAll(check, others);
            others.report(Callback.of(_ -> delete.run(), refused));
        }, refused));
    }

    /** Checks the conditions of a deletion on this shard, which need not be the owner. */
    void check(DefinitionCommand command, Callback<Long> result) {
        if (command.type() == Type.DELETE_QUEUE) {
            local.deleteQueue(command, () -> {}, result);
        } else {
            local.remove(command, result);
        }
    }

    private void deleteQueue(DefinitionCommand command, Runnable decided, Callback<Long> result) {
        ResultAggregator messages = new ResultAggregator();
        QueueProxy queue = local.partition(command.name());
        // The push must precede that of a new queue with the name, which a rule may create right after the removal.
        removals.put(queue, () -> {
            Callback<Long> elsewhere = messages.add();
            ResultAggregator others = pushDeletion(command);
            others.then(() -> elsewhere.onSuccess(others.sum()));
        });
        local.deleteQueue(command, () -> {
            removals.remove(queue);
            decided.run();
        }, messages.add());
        messages.report(
                Callback.of(count -> host.home().whenDurable(() -> result.onSuccess(count)), result::onFailure));
    }

    void onRemoved(QueueProxy queue) {
        if (removals.remove(queue) instanceof Runnable push) {
            push.run();
        }
    }
}
