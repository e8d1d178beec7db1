package io.sluicemq.broker.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.BrokerAdmin.GetMode;
import io.sluicemq.api.admin.MessageState;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Gets messages from a queue one by one for an admin request and settles them together. Owned by the session's loop.
 *
 * <p>Invariant: each message is settled once: as requested, or released if the request was cancelled.
 */
@LoopOwned
final class GetOperation {

    private final AdminActions.AdminAction<List<MessageView>> action;
    private final String queue;
    private final int max;
    private final GetMode mode;
    private final int maxBodyBytes;
    private final long maxBytes;
    private final Function<List<MessageView>, CompletableFuture<Boolean>> recipient;
    private final List<Delivery> taken = new ArrayList<>();
    private final List<MessageView> views = new ArrayList<>();
    private long bytes;

    GetOperation(AdminActions.AdminAction<List<MessageView>> action, String queue, int max, GetMode mode,
            int maxBodyBytes, long maxBytes, Function<List<MessageView>, CompletableFuture<Boolean>> recipient) {
        this.action = action;
        this.queue = queue;
        this.max = max;
        this.maxBytes = maxBytes;
        this.mode = mode;
        this.maxBodyBytes = maxBodyBytes;
        this.recipient = recipient;
    }

    void next() {
        if (action.isDone()) {
            release();
        } else {
            action.session().consumers().get(queue, false,
                    Callback.<@Nullable Delivery>of(this::onDelivery, this::fail));
        }
    }

    private void fail(BrokerError error) {
        release();
        action.failed(error);
    }

    private void onDelivery(@Nullable Delivery delivery) {
        if (delivery != null) {
            taken.add(delivery);
        }
        if (action.isDone()) {
            release();
            return;
        }
        if (delivery == null) {
            handOver();
            return;
        }
        action.session().context().storage().bodies().loadPart(
                delivery.message(), 0, maxBodyBytes, Callback.of(message -> onLoaded(delivery, message), this::fail));
    }

    private void onLoaded(Delivery delivery, Message message) {
        views.add(new MessageView("", "", MessageState.READY, message, delivery.message().bodyBytes(),
                delivery.redelivered(), delivery.deliveryCount(), delivery.remaining()));
        bytes += message.memoryBytes();
        delivery.releaseMessage();
        if (action.isDone() || taken.size() < max && bytes < maxBytes) {
            action.loop().execute(() -> action.guarded(this::next)); // yield to other work
        } else {
            handOver();
        }
    }

    private void release() {
        taken.forEach(each -> each.settle(Delivery.Outcome.RELEASED));
        taken.clear();
    }

    private void handOver() {
        recipient.apply(List.copyOf(views)).thenAccept(received -> action.loop().execute(() -> action.guarded(() -> {
            if (received && !action.isDone()) {
                settle();
            } else {
                release();
                action.failed(new BrokerError.Unavailable("the messages did not reach the caller"));
            }
        })));
    }

    private void settle() {
        Delivery.Outcome outcome = switch (mode) {
            case ACCEPT -> Delivery.Outcome.ACCEPTED;
            case REQUEUE -> Delivery.Outcome.REQUEUED;
            case REJECT -> Delivery.Outcome.REJECTED;
        };
        Completion settled = Completion.of(action.loop(), rejection -> action.complete(rejection, List.copyOf(views)));
        // Reverse order saves the queue a search for each requeue position. Dead letters must keep their order.
        for (Delivery each : mode == GetMode.REQUEUE ? taken.reversed() : taken) {
            settled.addPending();
            each.settle(outcome, settled);
        }
        taken.clear();
        settled.seal();
    }
}
