package io.sluicemq.broker.shard;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.routing.Address;
import io.sluicemq.broker.shard.DefinitionCommand.Type;
import io.sluicemq.broker.vhost.DeletionLog;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The role of every shard but the owner: applies the owner's pushes, and offers it the definitions that it lacks. */
@LoopOwned
final class DefinitionFollower {

    private static final Logger LOG = LoggerFactory.getLogger(DefinitionFollower.class);

    private static final long FIRST_RETRY_MILLIS = 100;
    private static final long MAX_RETRY_MILLIS = 5000;

    /** A shard that is stopping also loses the owner, but serves no clients any more. */
    private static final long ALONE_AFTER_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final VirtualHost host;
    private final Loop loop;
    private final ShardNetwork network;
    private final LocalDefinitions local;
    private final CommandChannel requests;
    private final ReplicatedTopology topology;
    private final DeletionLog log;

    /** The names of definitions that could not be applied, possibly because of a local queue. */
    private final Set<String> conflicts = new HashSet<>();

    /** The keys of the owner's definitions during a catch-up, otherwise null. */
    private @Nullable Set<Object> known;

    /** Whether no push can have been lost since the last {@code BEGIN}. */
    private boolean following;

    private boolean applying;
    private Loop.@Nullable Timer retry;

    DefinitionFollower(VirtualHost host, ShardNetwork network, LocalDefinitions local, CommandChannel requests,
            ReplicatedTopology topology) {
        this.host = host;
        this.loop = host.home().loop;
        this.network = network;
        this.local = local;
        this.requests = requests;
        this.topology = topology;
        this.log = host.deletionLog();
    }

    boolean isFollowing() {
        return following;
    }

    /** Asks the owner for a catch-up soon, if it is connected. */
    void sync() {
        sync(0);
    }

    private void sync(long delayMillis) {
        if (retry != null) {
            retry.cancel();
        }
        retry = loop.schedule(TimeUnit.MILLISECONDS.toNanos(delayMillis), () -> {
            String owner = network.list().owner();
            if (!network.list().isOwner() && !host.isDeleted() && network.unavailable(owner) == null) {
                requests.ask(owner, DefinitionCommand.of(Type.SYNC, "").withNumber(log.mark()), Callback.of(_ -> {},
                        _ -> sync(Math.clamp(2 * delayMillis, FIRST_RETRY_MILLIS, MAX_RETRY_MILLIS))));
            }
        });
    }

    void onOwnerLost() {
        following = false;
        loop.schedule(ALONE_AFTER_NANOS, this::recordIfAlone);
    }

    void recordIfAlone() {
        if (!following && !network.list().isOwner() && !host.isDeleted() && log.mark() != 0) {
            log.update(0, true);
        }
    }

    /** Offers a definition that this shard has made by itself. Without the owner, the next catch-up does that. */
    void offer(DefinitionCommand command) {
        if (following && !applying) {
            requests.push(network.list().owner(), command.encode(), ResultAggregator.IGNORE);
        }
    }

    void onLocalQueueRemoved(QueueSpec queue) {
        if (conflicts.contains(queue.name()) || conflicts.contains(queue.address())) {
            sync(FIRST_RETRY_MILLIS);
        }
    }

    void onPush(DefinitionCommand command, Callback<Long> result) {
        following |= command.type() == Type.BEGIN;
        if (following) {
            local.inOrder(next -> apply(command, next, result));
        } else {
            result.onFailure(new BrokerError.Unavailable("a catch-up must come first"));
        }
    }

    private void apply(DefinitionCommand command, Runnable next, Callback<Long> result) {
        switch (command.type()) {
            case BEGIN -> {
                known = new HashSet<>();
                conflicts.clear();
                result.onSuccess(0L);
            }
            case END -> finishCatchUp(command.number(), result);
            case DECLARE, PAUSE, CONSUMED -> define(command, result);
            default -> {
                if (command.number() > log.mark()) {
                    delete(command, next, result);
                    return;
                }
                result.onSuccess(0L);
            }
        }
        next.run();
    }

    private void define(DefinitionCommand command, Callback<Long> result) {
        if (known != null) {
            known.add(DefinitionMapper.keyOf(command));
        } else if (command.type() == Type.DECLARE && command.records().getFirst() instanceof TopologyRecord.Bound) {
            topology.onBindingPushed(command.name());
        }
        applying = true;
        local.define(command, Callback.of(result::onSuccess, error -> {
            conflicts.add(command.name());
            result.onFailure(error);
        }));
        applying = false;
    }

    private void finishCatchUp(long mark, Callback<Long> result) {
        Set<Object> ofOwner = requireNonNull(known);
        known = null;
        log.update(mark, false);
        local.all().stream().filter(each -> !ofOwner.contains(DefinitionMapper.keyOf(each))).forEach(this::offer);
        offer(DefinitionCommand.of(Type.END, ""));
        topology.onCaughtUp();
        host.home().whenDurable(() -> result.onSuccess(0L));
    }

    /** A resource for which a condition does not hold stays, and the next catch-up gives it back to the others. */
    private void delete(DefinitionCommand command, Runnable next, Callback<Long> callback) {
        Runnable decided = () -> {
            log.update(command.number(), log.hasServedAlone());
            next.run();
        };
        boolean missed = command.has(DefinitionCommand.CATCH_UP);
        ResultAggregator result = new ResultAggregator();
        Callback<Long> done = result.add();
        if (command.type() == Type.DELETE_QUEUE) {
            // Clients may have sent messages here that were meant for the new queue.
            boolean keeps =
                    command.has(DefinitionCommand.REDECLARED) && (topology.isCaughtUp() || log.hasServedAlone());
            local.deleteQueue(keeps ? command.with(DefinitionCommand.IF_EMPTY) : command, decided, done);
        } else {
            if (command.type() == Type.UNBIND || command.type() == Type.DELETE_EXCHANGE) {
                local.remove(command, done);
            } else if (command.type() == Type.RESUME && local.partition(command.name()) instanceof QueueProxy queue) {
                local.pause(queue, false, done);
            } else {
                if (command.type() == Type.DELETE_ADDRESS
                        && host.table().address(command.name()) instanceof Address<QueueProxy> address) {
                    host.topology().addresses().remove(address);
                }
                done.onSuccess(0L);
            }
            decided.run();
        }
        result.then(() -> host.home().whenDurable(() -> callback.onSuccess(result.sum())));
        result.report(Callback.of(messages -> {
            if (missed && messages > 0) {
                LogEvent.SHARD_DELETION_APPLIED.log(LOG,
                        "Deleted queue '{}' in virtual host '{}' with {} messages, because it was deleted while this"
                                + " shard was disconnected",
                        command.name(), host.name(), messages);
            }
        }, error -> {
            LogEvent.SHARD_DEFINITION_CONFLICT.log(LOG, "Kept '{}' in virtual host '{}' despite its deletion: {}",
                    command.name(), host.name(), error);
            if (!missed) {
                sync();
            }
        }));
    }
}
