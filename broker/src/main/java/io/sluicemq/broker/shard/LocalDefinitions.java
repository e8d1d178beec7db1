package io.sluicemq.broker.shard;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueGauges;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.shard.DefinitionCommand.Type;
import io.sluicemq.broker.vhost.BrokerQueueOwner;
import io.sluicemq.broker.vhost.QueueOwner;
import io.sluicemq.broker.vhost.QueueRedeclarationCheck;
import io.sluicemq.broker.vhost.TopologyWriter;
import io.sluicemq.broker.vhost.TopologyWriter.InitialBinding;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Carries out commands on this shard's own copy of the definitions, and on its partitions. */
@LoopOwned
final class LocalDefinitions {

    private static final Logger LOG = LoggerFactory.getLogger(LocalDefinitions.class);

    private final VirtualHost host;
    private final Loop loop;
    private final ReplicatedTopology topology;
    private final LogRateLimiter conflicts = new LogRateLimiter(TimeUnit.SECONDS.toNanos(1));

    /** The steps that have not finished. Each receives the task that starts the next. */
    private final ArrayDeque<Consumer<Runnable>> steps = new ArrayDeque<>();

    // The state of the partitions that is shared, as the home loop knows it.
    private final Set<QueueProxy> paused = new LinkedHashSet<>();
    private final Set<QueueProxy> consumed = new LinkedHashSet<>();

    LocalDefinitions(VirtualHost host, ReplicatedTopology topology) {
        this.host = host;
        this.loop = host.home().loop;
        this.topology = topology;
    }

    /** Finds the partitions that were recovered as paused. */
    void start() {
        host.table().queues().stream().filter(QueueProxy::isShared).forEach(proxy -> proxy.run(loop, () -> {
            if (proxy.queue().consumers().isPausedByOperator()) {
                proxy.home().loop.send(loop, () -> paused.add(proxy));
            }
        }));
    }

    void onRemoved(QueueProxy queue) {
        paused.remove(queue);
        consumed.remove(queue);
    }

    /** Returns whether an auto-delete queue has had a consumer on any shard. */
    boolean wasConsumed(QueueProxy queue) {
        return consumed.contains(queue);
    }

    /** Runs a step after the earlier ones, in a task of its own, so that a long catch-up does not stall the loop. */
    void inOrder(Consumer<Runnable> step) {
        steps.addLast(step);
        if (steps.size() == 1) {
            runStep();
        }
    }

    private void runStep() {
        host.change(loop, _ -> steps.getFirst().accept(() -> loop.execute(() -> {
            steps.removeFirst();
            if (!steps.isEmpty()) {
                runStep();
            }
        })));
    }

    /** Returns all shared definitions, for a catch-up. */
    List<DefinitionCommand> all() {
        List<DefinitionCommand> all = DefinitionMapper.all(host.table());
        paused.forEach(queue -> all.add(DefinitionCommand.of(Type.PAUSE, queue.spec().name())));
        consumed.forEach(queue -> all.add(DefinitionCommand.of(Type.CONSUMED, queue.spec().name())));
        all.replaceAll(each -> each.with(DefinitionCommand.EXISTING | DefinitionCommand.CATCH_UP));
        return all;
    }

    @Nullable
    QueueProxy partition(String name) {
        return host.table().queue(name) instanceof QueueProxy queue && queue.isShared() ? queue : null;
    }

    /** Adapts a callback to a change that has no result of interest. */
    <T extends @Nullable Object> CrossLoopCallback<T> responseTo(Callback<Long> result) {
        return new CrossLoopCallback<>(loop, Callback.of(_ -> result.onSuccess(0L), result::onFailure));
    }

    /** Applies a {@code DECLARE}, {@code PAUSE} or {@code CONSUMED}. The table has changed when this returns. */
    void define(DefinitionCommand command, Callback<Long> callback) {
        Callback<Long> result =
                !command.has(DefinitionCommand.EXISTING) ? callback : Callback.of(callback::onSuccess, error -> {
                    LogEvent.SHARD_DEFINITION_CONFLICT.log(LOG, conflicts, loop.nanoTime(),
                            "Another shard's definition of '{}' in virtual host '{}' is not in effect here: {}",
                            command.name(), host.name(), error);
                    callback.onFailure(error);
                });
        if (command.type() == Type.DECLARE) {
            declare(command, result);
        } else if (!(partition(command.name()) instanceof QueueProxy queue)) {
            result.onFailure(host.noQueue(command.name()));
        } else if (command.type() == Type.PAUSE) {
            pause(queue, true, result);
        } else {
            if (consumed.add(queue)) {
                queue.run(loop, queue.queue().consumers()::markConsumed);
                topology.onConsumed(queue, command.has(DefinitionCommand.CATCH_UP));
            }
            result.onSuccess(0L);
        }
    }

    private void declare(DefinitionCommand command, Callback<Long> result) {
        TopologyWriter writer = host.topology();
        QueueOwner session = declarer(command);
        switch (command.records().getFirst()) {
            case TopologyRecord.AddressDeclared address ->
                writer.declareAddress(session, address.toSpec(), responseTo(result));
            case TopologyRecord.ExchangeDeclared exchange ->
                writer.declareExchange(session, exchange.toSpec(), responseTo(result));
            case TopologyRecord.QueueDeclared queue -> declareQueue(command, queue, result);
            case TopologyRecord.Bound bound when !DefinitionMapper.isLocal(host.table(), bound.toSpec()) ->
                writer.bind(session, bound.toSpec(), responseTo(result));
            default -> result.onFailure(new BrokerError.Locked(command.name(), host.name()));
        }
    }

    private void declareQueue(DefinitionCommand command, TopologyRecord.QueueDeclared record, Callback<Long> result) {
        QueueSpec spec = new QueueSpec(record.name(), record.durable(), false, record.autoDelete(), record.arguments());
        QueueProxy existing = host.table().queue(spec.name());
        if (existing != null && !existing.isShared()) {
            result.onFailure(new BrokerError.Locked(spec.name(), host.name()));
        } else if (existing != null && command.has(DefinitionCommand.EXISTING)) {
            // Unlike a client's declaration, this must not restart the expiry timer.
            responseTo(result).complete(loop, QueueRedeclarationCheck.mismatch(existing.spec(), spec, host.name()), 0L);
        } else {
            InitialBinding bound = command.records().getLast() instanceof TopologyRecord.Bound binding
                    ? new InitialBinding(binding.source(), binding.routingKey())
                    : null;
            try {
                host.topology().declareQueue(declarer(command), spec, requireNonNull(record.ownership()),
                        QueueOptions.parse(spec, host.name(), host.filters()), bound, responseTo(result));
            } catch (QueueOptions.InvalidQueueArgumentException e) {
                result.onFailure(e.error());
            }
        }
    }

    /** Returns the session in whose name a command runs. The shard of the client has authorized it. */
    QueueOwner declarer(DefinitionCommand command) {
        UserPrincipal user = UserPrincipal.named(
                command.records().getFirst() instanceof TopologyRecord.QueueDeclared queue
                        && queue.declaredBy() instanceof String name ? name : BrokerQueueOwner.USER,
                UserAccess.ALL);
        user.usage().queues().limit(command.number());
        return new BrokerQueueOwner(host, "another shard", user, command.has(DefinitionCommand.EXISTING));
    }

    void pause(QueueProxy queue, boolean pause, Callback<Long> result) {
        if (!pause) {
            paused.remove(queue);
        } else if (paused.add(queue)) {
            topology.onDefined(DefinitionCommand.of(Type.PAUSE, queue.spec().name()));
        }
        queue.run(loop, () -> queue.pause(pause, this.<@Nullable Void>responseTo(result)));
    }

    /** Removes a binding or an exchange, or only checks the condition. The table has changed when this returns. */
    void remove(DefinitionCommand command, Callback<Long> result) {
        Exchange<QueueProxy> exchange = host.table().exchange(command.name());
        if (command.type() == Type.UNBIND
                && !DefinitionMapper.isLocal(host.table(), DefinitionMapper.bindingOf(command))) {
            host.topology().unbind(declarer(command), DefinitionMapper.bindingOf(command), responseTo(result));
        } else if (command.type() == Type.UNBIND || exchange == null) {
            result.onSuccess(0L);
        } else if (command.has(DefinitionCommand.IF_UNUSED) && DefinitionMapper.isUsed(exchange)) {
            result.onFailure(new BrokerError.InUse(Kind.EXCHANGE, command.name(), host.name()));
        } else if (command.has(DefinitionCommand.CHECK)) {
            result.onSuccess(0L);
        } else {
            host.topology().deleteExchange(command.name(), false, responseTo(result));
        }
    }

    /**
     * Deletes a partition if the conditions hold for it, or only checks them.
     *
     * @param decided runs when the routing table shows the outcome
     * @param result receives the number of ready messages when the deletion is durable
     */
    void deleteQueue(DefinitionCommand command, Runnable decided, Callback<Long> result) {
        if (!(partition(command.name()) instanceof QueueProxy proxy)) {
            decided.run();
            result.onSuccess(0L);
            return;
        }
        CrossLoopCallback<Long> response = new CrossLoopCallback<>(loop, result);
        proxy.run(loop, () -> {
            Queue queue = proxy.queue();
            long messages = queue.gauges().ready();
            BrokerError error = queue.isRemoved() ? null : check(command, queue);
            boolean deletes = error == null && !command.has(DefinitionCommand.CHECK);
            if (deletes && command.has(DefinitionCommand.IF_EXPIRED)) {
                queue.removeExpired();
            } else if (deletes) {
                queue.remove();
            }
            queue.loop().send(loop, decided);
            if (deletes) {
                proxy.whenDiscarded(() -> response.done(queue.loop(), messages));
            } else {
                response.complete(queue.loop(), error, 0L);
            }
        });
    }

    private @Nullable BrokerError check(DefinitionCommand command, Queue queue) {
        if (command.has(DefinitionCommand.IF_UNUSED) && queue.consumers().hasClients()
                || command.has(DefinitionCommand.IF_EXPIRED) && !queue.hasExpired()) {
            return new BrokerError.InUse(Kind.QUEUE, queue.name(), host.name());
        }
        // An unsettled message may be on its way to another partition, which has already been found empty.
        QueueGauges gauges = queue.gauges();
        boolean empty = gauges.ready() + gauges.delayed() + gauges.pendingDeadLetters() + gauges.unsettled() == 0
                && !queue.hasPrepared();
        return command.has(DefinitionCommand.IF_EMPTY) && !empty
                ? new BrokerError.NotEmpty(queue.name(), host.name())
                : null;
    }

    void purge(String name, Callback<Long> result) {
        if (partition(name) instanceof QueueProxy proxy) {
            proxy.run(loop, () -> {
                long messages = proxy.queue().isRemoved() ? 0 : proxy.queue().purge();
                proxy.whenDiscarded(() -> proxy.home().loop.send(loop, () -> result.onSuccess(messages)));
            });
        } else {
            result.onSuccess(0L);
        }
    }
}
