package io.sluicemq.broker.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.admin.MessageMoveResult;
import io.sluicemq.api.admin.MoveTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Moves messages out of a queue for an admin request. Each batch is one transaction, so a message is always in either
 * the source or the destination. Owned by the session's loop.
 *
 * <p>Invariant: each message taken is settled by a successful commit or released to its original position.
 */
@LoopOwned
final class MoveOperation {

    private static final int BATCH_SIZE = 100;

    private static final long BATCH_BYTES = 4L << 20;
    /** After this time the operation stops and reports how many messages it moved. */
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(20);
    private static final long BLOCK_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final int MAX_SKIPPED = 1000;

    private static final int GETS_PER_ITERATION = 50;

    private final AdminActions.AdminAction<MessageMoveResult> action;
    private final String queue;
    private final MoveTarget to;
    private final long startNanos;
    private long limit;
    private long moved;
    private final List<Delivery> batch = new ArrayList<>();
    private long batchBytes;
    /** Messages with no destination, kept unacknowledged until the end so that they are not taken again. */
    private final List<Delivery> skipped = new ArrayList<>();
    private boolean ended;

    MoveOperation(AdminActions.AdminAction<MessageMoveResult> action, String queue, long max, MoveTarget to) {
        this.action = action;
        this.queue = queue;
        this.to = to;
        this.limit = max;
        this.startNanos = action.loop().nanoTime();
    }

    void start() {
        if (action.failIfAlarm()) {
            return;
        }
        if (to instanceof MoveTarget.ToExchange(String exchange, String key) && exchange.isEmpty()
                && key.equals(queue)) {
            action.failed(new BrokerError.NotAllowed(
                    BrokerError.Kind.QUEUE, queue, action.session().virtualHost(),
                    "cannot move messages from a queue to itself"));
            return;
        }
        // Limit the move to the current depth; messages routed back to this queue would otherwise loop forever.
        action.session().topology().findQueue(queue, action.then(status -> {
            limit = Math.min(limit, status.readyMessages());
            action.loop().schedule(TIMEOUT_NANOS, this::onTimeout);
            take();
        }));
    }

    /** Fails a blocked commit, leaving its messages in the source queue. */
    private void onTimeout() {
        if (!ended && !action.isDone()) {
            action.session().producers().admission().rejectBlocked(TIMEOUT_NANOS);
        }
    }

    private void take() {
        if (action.isDone()) {
            release();
            return;
        }
        if (moved + skipped.size() + batch.size() >= limit || batch.size() >= BATCH_SIZE || batchBytes >= BATCH_BYTES) {
            commit();
            return;
        }
        action.session().consumers().get(queue, false, Callback.<@Nullable Delivery>of(
                delivery -> action.guarded(() -> onDelivery(delivery)), error -> end(describe(error), error)));
    }

    private void onDelivery(@Nullable Delivery delivery) {
        if (delivery == null) {
            limit = moved + skipped.size() + batch.size(); // other consumers took the rest
            take();
            return;
        }
        if (to instanceof MoveTarget.ToOrigin && delivery.message().deaths().isEmpty()) {
            delivery.releaseMessage();
            skipped.add(delivery);
            if (skipped.size() > MAX_SKIPPED) {
                limit = moved + skipped.size() + batch.size();
            }
        } else {
            batch.add(delivery);
            batchBytes += delivery.message().memoryBytes();
        }
        if (action.isDone()) {
            release();
        } else if ((skipped.size() + batch.size()) % GETS_PER_ITERATION == 0) {
            action.loop().execute(() -> action.guarded(this::take));
        } else {
            take();
        }
    }

    private void commit() {
        if (batch.isEmpty()) {
            end("", null);
            return;
        }
        if (to instanceof MoveTarget.ToExchange(String exchange, String routingKey)) {
            BrokerError rejection = action.session().producers().checkPublishAccess(exchange, routingKey);
            if (rejection != null) {
                end(describe(rejection), rejection);
                return;
            }
        }
        BrokerSession.Transaction transaction = action.session().beginTransaction();
        for (Delivery each : batch) {
            if (!publish(transaction, each.message())) {
                transaction.rollback();
                end("a message is unroutable; it and the following messages remain in the queue",
                        new BrokerError.NotAllowed(
                                BrokerError.Kind.QUEUE, queue, action.session().virtualHost(),
                                "cannot move messages: the destination routes to no queue"));
                return;
            }
        }
        String alarm = action.alarm();
        if (alarm != null) {
            transaction.rollback();
            end(alarm, new BrokerError.Unavailable(alarm));
            return;
        }
        transaction.settle(batch, Delivery.Outcome.ACCEPTED);
        Loop.Timer timeout =
                action.loop().schedule(BLOCK_TIMEOUT_NANOS,
                        () -> action.session().producers().admission().rejectBlocked(BLOCK_TIMEOUT_NANOS));
        transaction.commit(Callback.then(() -> {
            timeout.cancel();
            onCommitted();
        }, error -> {
            timeout.cancel();
            end(describe(error), error);
        }));
    }

    private void onCommitted() {
        moved += batch.size();
        batch.clear();
        batchBytes = 0;
        if (moved + skipped.size() >= limit) {
            end("", null);
        } else if (action.loop().nanoTime() - startNanos >= TIMEOUT_NANOS) {
            end("the move timed out; repeat the request for the remaining messages", null);
        } else {
            action.loop().execute(() -> action.guarded(this::take));
        }
    }

    private boolean publish(BrokerSession.Transaction transaction, Message message) {
        return switch (to) {
            case MoveTarget.ToExchange target ->
                transaction.publish(readdress(message, target.exchange(), target.routingKey())).queueCount() > 0;
            case MoveTarget.ToOrigin back -> {
                DeadLetterEvent latest = message.deaths().getFirst();
                yield transaction.publish(readdress(message, "", latest.queue())).queueCount() > 0
                        || !latest.routingKeys().isEmpty()
                                && transaction.publish(
                                        readdress(message, latest.exchange(), latest.routingKeys().getFirst()))
                                        .queueCount() > 0;
            }
        };
    }

    private static Message readdress(Message message, String exchange, String routingKey) {
        if (!message.deaths().isEmpty()) {
            return message.deadLettered(exchange, routingKey, List.of(), message.deaths());
        }
        return new Message(
                message.format(), exchange, routingKey, List.of(), message.header(), new byte[0], message.durable(),
                message.priority(), message.ttlMillis(), null)
                .group(message.group()).withBodyOf(message);
    }

    /** @param error the failure to report if no message was moved, or null */
    private void end(String stopReason, @Nullable BrokerError error) {
        ended = true;
        release();
        if (action.isDone()) {
            return;
        }
        BrokerError failure = moved == 0 ? error : null;
        // This lookup follows the releases to the queue's loop, so the messages are back before the response.
        action.session().topology().findQueue(queue, Callback.of(
                status -> action.complete(failure, new MessageMoveResult(moved, status.readyMessages(), stopReason)),
                _ -> action.complete(failure, new MessageMoveResult(moved, 0, stopReason))));
    }

    private void release() {
        // Reverse order saves the queue a search for each requeue position.
        batch.reversed().forEach(each -> each.settle(Delivery.Outcome.RELEASED));
        batch.clear();
        skipped.reversed().forEach(each -> each.settle(Delivery.Outcome.RELEASED));
        skipped.clear();
    }

    private static String describe(BrokerError error) {
        return switch (error) {
            case BrokerError.AddressFull full -> full.reason();
            case BrokerError.Unavailable gone -> gone.reason();
            case BrokerError.AccessRefused refused -> refused.reason();
            case BrokerError other -> other.toString();
        };
    }
}
