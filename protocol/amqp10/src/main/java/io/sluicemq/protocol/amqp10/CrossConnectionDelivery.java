package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.consumer.ReloadedDelivery;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A delivery resumed from another connection. Settlement is forwarded to the original connection's event loop.
 *
 * <p>The original consumer is gone, so undeliverable-here applies to the resumed link's consumer.
 */
@LoopOwned
final class CrossConnectionDelivery extends ReloadedDelivery {

    private final Loop current;
    private final Loop loop;
    private final Supplier<@Nullable ConsumerHandle> successor;

    /**
     * @param loop the event loop on which {@code delivery} must be settled
     * @param successor supplies the resumed link's consumer, or null if it has none
     */
    CrossConnectionDelivery(Loop current, Loop loop, Delivery delivery, Supplier<@Nullable ConsumerHandle> successor) {
        super(delivery);
        this.current = current;
        this.loop = loop;
        this.successor = successor;
    }

    /** Returns the event loop on which the {@link #original} must be settled. */
    Loop loop() {
        return loop;
    }

    @Override
    public void settle(Outcome outcome, @Nullable Completion completion) {
        releaseMessage();
        ConsumerHandle consumer = isUndeliverableHere(outcome) ? successor.get() : null;
        if (consumer == null) {
            settleOnOwner(outcome, completion);
            return;
        }
        consumer.exclude(original(), Callback.always(() -> settleOnOwner(outcome, completion)));
    }

    static boolean isUndeliverableHere(Outcome outcome) {
        return switch (outcome) {
            case REQUEUED_ELSEWHERE, RELEASED_ELSEWHERE, RETURNED_ELSEWHERE -> true;
            default -> false;
        };
    }

    private void settleOnOwner(Outcome outcome, @Nullable Completion completion) {
        current.send(loop, () -> {
            if (completion == null) {
                original().settle(outcome);
                return;
            }
            Completion remote = Completion.of(loop, refusal -> completion.finish(loop, refusal));
            remote.addPending();
            original().settle(outcome, remote);
            remote.seal();
        });
    }
}
