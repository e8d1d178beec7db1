package io.sluicemq.broker.session;

import static io.sluicemq.api.topology.AddressOperations.TOPIC_EXCHANGE;
import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.bridge.BridgeConsumerSpec;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.api.session.RetainedMessages;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.settings.SessionQueues;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Authorizes a session's requests for retained messages, and sends them to their queue. */
record SessionRetainedMessages(ServerSession session, Authorizer authorizer) implements RetainedMessages {
    private static final long MAX_REPLICATION_WAIT_NANOS = TimeUnit.SECONDS.toNanos(3);

    private @Nullable QueueProxy queue() {
        return session.host().table().queue(SessionQueues.RETAINED.name());
    }

    @Override
    public boolean exists() {
        return queue() != null;
    }

    @Override
    public void create(Callback<@Nullable Void> callback) {
        // The outboxes come first, so that no message is retained without them.
        Completion outboxes = Completion.of(session.loop(), error -> {
            if (error == null) {
                declare(SessionQueues.RETAINED, callback);
            } else {
                callback.onFailure(error);
            }
        });
        for (String shard : peers()) {
            outboxes.addPending();
            declare(outboxFor(shard), Callback.then(
                    () -> outboxes.succeed(session.loop()), error -> outboxes.fail(session.loop(), error)));
        }
        outboxes.seal();
    }

    private void declare(QueueSpec queue, Callback<@Nullable Void> callback) {
        session.topology().declareAuthorized(
                queue, Ownership.INTERNAL, null, Callback.of(_ -> callback.onSuccess(null), callback::onFailure));
    }

    private List<String> peers() {
        return session.host().shards() instanceof ShardNetwork network
                ? network.list().peers().stream().map(ShardList.Shard::name).toList()
                : List.of();
    }

    /** Like the queue of retained messages, an outbox keeps only the latest message of each topic. */
    private static QueueSpec outboxFor(String shard) {
        return new QueueSpec(SessionQueues.retainedFor(shard), true, false, false, SessionQueues.RETAINED.arguments())
                .with(BridgeQueueSpec.ARGUMENT, BridgeConsumerSpec.SHARD_PREFIX + shard);
    }

    @Override
    public void shareWith(String shard, Callback<@Nullable Void> callback) {
        QueueSpec outbox = outboxFor(shard);
        boolean isNew = session.host().table().queue(outbox.name()) == null;
        declare(outbox, Callback.then(() -> {
            if (isNew && requireNonNull(session.host().shards()).list().isOwner()) {
                copyAll(outbox.name(), "");
            }
            callback.onSuccess(null);
        }, callback::onFailure));
    }

    private void copyAll(String outbox, String from) {
        find("#", from, batch -> {
            Completion copied = Completion.of(session.loop(), _ -> {
                if (batch.next() instanceof String next) {
                    copyAll(outbox, next);
                }
            });
            for (Message message : batch.messages()) {
                if (session.host().table().queue(outbox) instanceof QueueProxy queue) {
                    Message copy = message.republished(
                            message.exchange(), message.routingKey(), session.loop().currentTimeMillis());
                    session.producers().publishTo(RoutingResult.of(queue), copy, copied);
                }
                message.releaseBody();
            }
            copied.seal();
        });
    }

    /** Delays the completion until the connected shards have stored the message, unless they are slow. */
    private void replicate(Message message, Completion completion) {
        List<String> shards = peers();
        QueueProxy[] outboxes = shards.stream()
                .map(shard -> session.host().table().queue(SessionQueues.retainedFor(shard)))
                .filter(Objects::nonNull)
                .toArray(QueueProxy[]::new);
        if (outboxes.length == 0) {
            return;
        }
        Message copy = message.withBodyOf(message);
        copy.makeDurable();
        ShardNetwork network = requireNonNull(session.host().shards());
        long connected = shards.stream().filter(shard -> network.unavailable(shard) == null).count();
        if (connected > 0) {
            copy.charge(new Receipts(session.loop(), Math.min(connected, outboxes.length), completion));
        }
        session.producers().publishTo(RoutingResult.of(outboxes), copy, completion);
    }

    /** Counts the outboxes that have removed a message. */
    private static final class Receipts implements MessageCapacityCharge {

        private final Loop loop;
        private final Loop.Timer timeout;
        private long missing;
        private @Nullable Completion completion;

        Receipts(Loop loop, long missing, Completion completion) {
            this.loop = loop;
            this.missing = missing;
            this.completion = completion;
            this.timeout = loop.schedule(MAX_REPLICATION_WAIT_NANOS, this::complete);
            completion.addPending();
        }

        @Override
        public void onRemoved(Loop caller) {
            caller.send(loop, () -> {
                if (--missing == 0) {
                    timeout.cancel();
                    complete();
                }
            });
        }

        private void complete() {
            if (completion != null) {
                completion.succeedFromAnyThread();
                completion = null;
            }
        }
    }

    @Override
    public void put(Message message, Completion completion) {
        BrokerError refusal = authorizer.publishTo(TOPIC_EXCHANGE, message.routingKey());
        if (refusal == null && queue() instanceof QueueProxy queue) {
            Message copy = message.withBodyOf(message);
            copy.makeDurable();
            session.producers().publishTo(RoutingResult.of(queue), copy, completion);
            if (session.host().shards() != null && message.path().isEmpty()) {
                replicate(message, completion);
            }
        } else {
            completion.addPending();
            completion.fail(
                    session.loop(), refusal != null ? refusal : session.host().noQueue(SessionQueues.RETAINED.name()));
        }
    }

    @Override
    public void find(String bindingKey, String from, Consumer<Batch> callback) {
        if (!(queue() instanceof QueueProxy queue) || !authorizer.mayReadTopics(bindingKey)) {
            callback.accept(new Batch(List.of(), null));
            return;
        }
        Loop here = session.loop();
        Loop there = queue.home().loop;
        Runnable find = () -> queue.queue().findRetained(
                bindingKey, from, batch -> there.send(here, () -> callback.accept(batch)));
        // A message that another loop routed before the subscription existed may still be on its way.
        here.send(there, from.isEmpty() ? () -> queue.home().afterAllLoops(find) : find);
    }
}
