package io.sluicemq.protocol.artemis;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.codec.MalformedPacketException;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.common.address.JmsSourceResolver;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A session's consumers. The client acknowledges what the application has received before it rolls back or closes, so
 * the remaining deliveries were only prefetched and do not count as failed. Packets for a closed consumer are ignored.
 */
@LoopOwned
final class CoreConsumers {
    private final CoreSession session;
    private final Map<Long, CoreConsumer> consumers = new LinkedHashMap<>(0);

    private boolean started;

    CoreConsumers(CoreSession session) {
        this.session = session;
    }

    Collection<CoreConsumer> all() {
        return consumers.values();
    }

    void create(PacketReader in) {
        long id = in.int64();
        String name = in.name();
        String filter = in.nullableSimpleString();
        boolean browses = in.bool();
        long call = session.creationCall(in.bool());
        int priority = in.remaining() > 0 ? in.int32() : 0;
        if (consumers.containsKey(id)) {
            throw new MalformedPacketException("consumer ID " + id + " is in use");
        }
        session.topology.withSelector(filter, call, selector -> session.topology.openQueue(name, call, queue -> {
            boolean exclusive = !browses && queue.arguments().containsKey(CoreQueueRequest.SINGLE_CONSUMER);
            JmsSourceResolver.Source source = new JmsSourceResolver.Source(queue.name(), exclusive, selector, false);
            subscribe(id, source.consumer(session.options.channel() + ":" + id, browses, priority), call,
                    consumer -> session.topology.sendQueueInfo(name, queue, 1, 0, consumer.defaultWindowBytes()));
        }));
    }

    private void subscribe(long id, ConsumerSpec spec, long call, Consumer<CoreConsumer> respond) {
        CoreConsumer consumer = new CoreConsumer(session, id, spec.browseOnly());
        consumers.put(id, consumer);
        consumer.setPaused(!started && !consumer.browses);
        consumer.subscribe(spec, session.commands.request(
                _ -> {
                    if (call != CoreSession.NO_RESPONSE) {
                        respond.accept(consumer);
                    }
                },
                error -> {
                    consumers.remove(id);
                    session.fail(call, CoreError.of(error));
                }));
    }

    void onCredit(long id, int bytes) {
        if (consumers.get(id) instanceof CoreConsumer consumer) {
            consumer.onCredit(bytes);
        }
    }

    void forceDelivery(long id, long sequence) {
        if (consumers.get(id) instanceof CoreConsumer consumer) {
            consumer.forceDelivery(sequence);
        }
    }

    // ---- settlement

    void acknowledge(long id, long messageId, boolean cumulative, long call) {
        CoreConsumer consumer = consumers.get(id);
        if (consumer == null) {
            CoreError closed =
                    new CoreError(CoreError.ROLLED_BACK, "the consumer of an acknowledged message is closed");
            if (call != CoreSession.NO_RESPONSE) {
                session.fail(call, closed);
            } else if (session.transaction.includesAcks()) {
                session.transaction.setRollbackOnly(closed);
            }
        } else if (session.transaction.includesAcks()) {
            consumer.take(messageId, cumulative, session.transaction::acknowledge);
            session.respond(call);
        } else if (call == CoreSession.NO_RESPONSE) {
            consumer.take(messageId, cumulative, delivery -> delivery.settle(Outcome.ACCEPTED));
        } else {
            Completion durable = completion(session.<@Nullable Void>request(call, _ -> session.respond(call)));
            consumer.take(messageId, cumulative, delivery -> {
                durable.addPending();
                delivery.settle(Outcome.ACCEPTED, durable);
            });
            durable.seal();
        }
    }

    /** The queue expires the message. Excluding this consumer prevents a loop if the client's clock is ahead. */
    void onExpired(long id, long messageId) {
        if (consumers.get(id) instanceof CoreConsumer consumer) {
            consumer.take(messageId, false, delivery -> delivery.settle(Outcome.RELEASED_ELSEWHERE));
        }
    }

    /**
     * Returns all deliveries to their queues, because the client has cleared its buffers.
     *
     * @param oldestFailed whether the application has seen each consumer's oldest unacknowledged delivery
     * @param rollback requeues the acknowledged deliveries, while no consumer can receive
     */
    void recover(boolean oldestFailed, Runnable rollback, Runnable done) {
        pauseAndRecall(() -> {
            rollback.run();
            for (CoreConsumer consumer : List.copyOf(all())) {
                consumer.requeue(oldestFailed ? Outcome.REQUEUED : Outcome.RELEASED, Outcome.RELEASED);
            }
            setPaused(!started);
            done.run();
        });
    }

    // ---- starting and stopping

    void start() {
        started = true;
        setPaused(false);
    }

    void stop(Runnable done) {
        started = false;
        pauseAndRecall(done);
    }

    /** Browsers also work in a stopped session. */
    void setPaused(boolean paused) {
        List.copyOf(all()).forEach(consumer -> consumer.setPaused((paused && !consumer.browses) || !session.isOpen()));
    }

    private void pauseAndRecall(Runnable done) {
        setPaused(true);
        Completion recalled = completion(Callback.always(() -> session.connection.loop().execute(done)));
        for (CoreConsumer consumer : List.copyOf(all())) {
            recalled.addPending();
            consumer.recall(() -> recalled.succeed(recalled.loop()));
        }
        recalled.seal();
    }

    private Completion completion(Callback<@Nullable Void> callback) {
        return new Completion(session.connection.loop()) {
            @Override
            protected void complete(@Nullable BrokerError error) {
                if (error == null) {
                    callback.onSuccess(null);
                } else {
                    callback.onFailure(error);
                }
            }
        };
    }

    // ---- closing

    void close(long id) {
        if (consumers.remove(id) instanceof CoreConsumer consumer) {
            cancel(consumer, Outcome.RELEASED, session.begin(CoreSession.UNCORRELATED));
        } else {
            session.respond(CoreSession.UNCORRELATED);
        }
    }

    void remove(long id, CoreConsumer consumer) {
        consumers.remove(id, consumer);
    }

    void cancelAll(Outcome outcome) {
        setPaused(true);
        List<CoreConsumer> cancelled = List.copyOf(all());
        consumers.clear();
        cancelled.forEach(consumer -> cancel(consumer, outcome, session.begin(CoreSession.NO_RESPONSE)));
    }

    private static void cancel(CoreConsumer consumer, Outcome outcome, Runnable done) {
        consumer.cancel(() -> {
            consumer.requeue(outcome, outcome);
            done.run();
        });
    }
}
