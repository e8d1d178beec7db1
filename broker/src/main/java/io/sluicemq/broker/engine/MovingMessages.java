package io.sluicemq.broker.engine;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Client;
import io.sluicemq.api.Death;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Message;
import io.sluicemq.api.Reply;
import io.sluicemq.api.operate.MoveTarget;
import io.sluicemq.api.operate.Moved;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Moves messages out of a queue for an admin request. Each batch is one transaction, so a message is always in either
 * the source or the destination. Owned by the session's loop.
 *
 * <p>Invariant: each message taken is settled by a successful commit or released to its original position.
 */
@LoopOwned
final class MovingMessages {

    private static final int BATCH = 100;

    private static final long BATCH_BYTES = 4L << 20;
    /** After this time the operation stops and reports how many messages it moved. */
    private static final long LONGEST_NANOS = TimeUnit.SECONDS.toNanos(20);
    private static final long ROOM_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final int MOST_LEFT = 1000;

    private static final int STEPS = 50;

    private final Acts.Act<Moved> act;
    private final String queue;
    private final MoveTarget to;
    private final long beganNanos;
    private long wanted;
    private long moved;
    private final List<Delivery> batch = new ArrayList<>();
    private long batchBytes;
    /** Messages with no destination, kept unacknowledged until the end so that they are not taken again. */
    private final List<Delivery> left = new ArrayList<>();
    private boolean ended;

    MovingMessages(Acts.Act<Moved> act, String queue, long most, MoveTarget to) {
        this.act = act;
        this.queue = queue;
        this.to = to;
        this.wanted = most;
        this.beganNanos = act.loop().nanoTime();
    }

    void begin() {
        if (act.isShort()) {
            return;
        }
        if (to instanceof MoveTarget.To(String exchange, String key) && exchange.isEmpty() && key.equals(queue)) {
            act.failed(new BrokerError.NotAllowed(
                    BrokerError.Kind.QUEUE, queue, act.client().virtualHost(),
                    "cannot move messages from a queue to itself"));
            return;
        }
        // Limit the move to the current depth; messages routed back to this queue would otherwise loop forever.
        act.client().findQueue(queue, act.then(status -> {
            wanted = Math.min(wanted, status.readyMessages());
            act.loop().schedule(LONGEST_NANOS, this::takesTooLong);
            take();
        }));
    }

    /** Fails a blocked commit, leaving its messages in the source queue. */
    private void takesTooLong() {
        if (!ended && !act.isOver()) {
            act.client().entrance().giveUp(LONGEST_NANOS);
        }
    }

    private void take() {
        if (act.isOver()) {
            giveBack();
            return;
        }
        if (moved + left.size() + batch.size() >= wanted || batch.size() >= BATCH || batchBytes >= BATCH_BYTES) {
            commit();
            return;
        }
        act.client().get(queue, false, new Reply<>() {
            @Override
            public void done(Delivery delivery) {
                act.guarded(() -> taken(delivery));
            }

            @Override
            public void failed(BrokerError error) {
                end(words(error), error);
            }
        });
    }

    private void taken(Delivery delivery) {
        if (delivery == null) {
            wanted = moved + left.size() + batch.size(); // other consumers took the rest
            take();
            return;
        }
        if (to instanceof MoveTarget.WhereTheyDied && delivery.message().deaths().isEmpty()) {
            left.add(delivery);
            if (left.size() > MOST_LEFT) {
                wanted = moved + left.size() + batch.size();
            }
        } else {
            batch.add(delivery);
            batchBytes += delivery.message().sizeBytes();
        }
        if (act.isOver()) {
            giveBack();
        } else if ((left.size() + batch.size()) % STEPS == 0) {
            act.loop().execute(() -> act.guarded(this::take));
        } else {
            take();
        }
    }

    private void commit() {
        if (batch.isEmpty()) {
            end("", null);
            return;
        }
        if (to instanceof MoveTarget.To(String exchange, String routingKey)) {
            BrokerError refusal = act.client().publishRefusal(exchange, routingKey);
            if (refusal != null) {
                end(words(refusal), refusal);
                return;
            }
        }
        Client.Transaction transaction = act.client().begin();
        for (Delivery each : batch) {
            if (!publish(transaction, each.message())) {
                transaction.discard();
                end("a message is unroutable; it and the following messages remain in the queue",
                        new BrokerError.NotAllowed(
                                BrokerError.Kind.QUEUE, queue, act.client().virtualHost(),
                                "cannot move messages: the destination routes to no queue"));
                return;
            }
        }
        transaction.settle(batch, Delivery.Outcome.ACCEPTED);
        Loop.Timer patience =
                act.loop().schedule(ROOM_NANOS, () -> act.client().entrance().giveUp(ROOM_NANOS));
        transaction.commit(new Reply<>() {
            @Override
            public void done(Void result) {
                patience.cancel();
                moved += batch.size();
                batch.clear();
                batchBytes = 0;
                if (moved + left.size() >= wanted) {
                    end("", null);
                } else if (act.loop().nanoTime() - beganNanos >= LONGEST_NANOS) {
                    end("the move timed out; repeat the request for the remaining messages", null);
                } else {
                    act.loop().execute(() -> act.guarded(MovingMessages.this::take));
                }
            }

            @Override
            public void failed(BrokerError error) {
                patience.cancel();
                end(words(error), error);
            }
        });
    }

    private boolean publish(Client.Transaction transaction, Message message) {
        return switch (to) {
            case MoveTarget.To there -> transaction.publish(sent(message, there.exchange(), there.routingKey())) > 0;
            case MoveTarget.WhereTheyDied back -> {
                Death latest = message.deaths().getFirst();
                yield transaction.publish(sent(message, "", latest.queue())) > 0
                        || !latest.routingKeys().isEmpty()
                                && transaction.publish(
                                        sent(message, latest.exchange(), latest.routingKeys().getFirst())) > 0;
            }
        };
    }

    private static Message sent(Message message, String exchange, String routingKey) {
        if (!message.deaths().isEmpty()) {
            return message.afterDeath(exchange, routingKey, List.of(), message.deaths());
        }
        return new Message(
                message.format(), exchange, routingKey, List.of(), message.header(), message.body(), message.durable(),
                message.priority(), message.ttlMillis(), null)
                .group(message.group());
    }

    /** @param error the failure to report if no message was moved, or null */
    private void end(String stopped, BrokerError error) {
        ended = true;
        giveBack();
        if (act.isOver()) {
            return;
        }
        // This lookup follows the releases to the queue's loop, so the messages are back before the response.
        act.client().findQueue(queue, new Reply<>() {
            @Override
            public void done(Client.QueueStatus status) {
                answer(status.readyMessages());
            }

            @Override
            public void failed(BrokerError gone) {
                answer(0);
            }

            private void answer(long remaining) {
                if (moved == 0 && error != null) {
                    act.failed(error);
                } else {
                    act.done(new Moved(moved, remaining, stopped));
                }
            }
        });
    }

    private void giveBack() {
        // Reverse order saves the queue a search for each requeue position.
        batch.reversed().forEach(each -> each.settle(Delivery.Outcome.RELEASED));
        batch.clear();
        left.reversed().forEach(each -> each.settle(Delivery.Outcome.RELEASED));
        left.clear();
    }

    private static String words(BrokerError error) {
        return switch (error) {
            case BrokerError.AddressFull full -> full.reason();
            case BrokerError.Unavailable gone -> gone.reason();
            case BrokerError.AccessRefused refused -> refused.reason();
            case BrokerError other -> other.toString();
        };
    }
}
