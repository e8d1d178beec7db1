package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.ConsumerHandle;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.consumer.ReloadedMessage;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A delivery resumed from another connection. Settlement is forwarded to the original connection's event loop.
 *
 * <p>The original consumer is gone, so undeliverable-here applies to the resumed link's consumer.
 */
@LoopOwned
final class CrossConnectionDelivery implements Delivery {

    private final Loop current;
    private final Loop loop;
    private final Delivery delivery;
    private final Supplier<ConsumerHandle> successor;
    private final ReloadedMessage reloaded = new ReloadedMessage();

    /**
     * @param loop the event loop on which {@code delivery} must be settled
     * @param successor supplies the resumed link's consumer, or null if it has none
     */
    CrossConnectionDelivery(Loop current, Loop loop, Delivery delivery, Supplier<ConsumerHandle> successor) {
        this.current = current;
        this.loop = loop;
        this.delivery = delivery;
        this.successor = successor;
    }

    /** Returns the underlying delivery, which must be settled on {@link #loop}. */
    Delivery delivery() {
        return delivery;
    }

    ReloadedMessage reloaded() {
        return reloaded;
    }

    Loop loop() {
        return loop;
    }

    @Override
    public Message message() {
        return reloaded.get();
    }

    @Override
    public void releaseMessage() {
        reloaded.release();
    }

    @Override
    public void reloadMessage(Loop caller, Consumer<Message> callback) {
        delivery.reloadMessage(caller, callback);
    }

    @Override
    public String queue() {
        return delivery.queue();
    }

    @Override
    public boolean redelivered() {
        return delivery.redelivered();
    }

    @Override
    public boolean acquiredBefore() {
        return delivery.acquiredBefore();
    }

    @Override
    public int deliveryCount() {
        return delivery.deliveryCount();
    }

    @Override
    public long expiresAtMillis() {
        return delivery.expiresAtMillis();
    }

    @Override
    public boolean reportsDeliveryCount() {
        return delivery.reportsDeliveryCount();
    }

    @Override
    public boolean settled() {
        return delivery.settled();
    }

    @Override
    public long remaining() {
        return delivery.remaining();
    }

    @Override
    public int windowBytes() {
        return delivery.windowBytes();
    }

    @Override
    public Delivery origin() {
        return delivery.origin();
    }

    @Override
    public void settle(Outcome outcome, Completion completion) {
        reloaded.release();
        ConsumerHandle consumer = isUndeliverableHere(outcome) ? successor.get() : null;
        if (consumer == null) {
            settleOnOwner(outcome, completion);
            return;
        }
        consumer.exclude(delivery, new Callback<>() {
            @Override
            public void onSuccess(Void result) {
                settleOnOwner(outcome, completion);
            }

            @Override
            public void onFailure(BrokerError error) {
                settleOnOwner(outcome, completion);
            }
        });
    }

    static boolean isUndeliverableHere(Outcome outcome) {
        return switch (outcome) {
            case REQUEUED_ELSEWHERE, RELEASED_ELSEWHERE, RETURNED_ELSEWHERE -> true;
            case ACCEPTED, REJECTED, POISONED, FILTERED, REQUEUED, RELEASED, RETURNED -> false;
        };
    }

    private void settleOnOwner(Outcome outcome, Completion completion) {
        current.send(loop, () -> {
            if (completion == null) {
                delivery.settle(outcome);
                return;
            }
            Completion remote = new Completion(loop) {
                @Override
                protected void complete(BrokerError refusal) {
                    if (refusal == null) {
                        completion.succeed(loop);
                    } else {
                        completion.fail(loop, refusal);
                    }
                }
            };
            remote.addPending();
            delivery.settle(outcome, remote);
            remote.seal();
        });
    }
}
