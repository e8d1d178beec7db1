package io.sluicemq.broker.queue.bridge;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.bridge.HomeCommand.Kind;
import io.sluicemq.broker.queue.dispatch.Dispatcher;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.ArrayDeque;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Connects a consumer, a browser or a get on this shard with its proxy at the home. It mirrors the consumer's credit,
 * and passes on the copies that the home has dispatched to the proxy.
 *
 * <p>When the consumer returns a message, the later ones that are still on their way must not overtake it. The relay
 * <em>recalls</em> them: it starts a new epoch, and returns every copy of an earlier one.
 */
@LoopOwned
final class ConsumerRelay {

    private static final long NOT_DRAINED = -1;

    private record Copy(CopyHeader header, QueueEntry entry) {}

    private record Drain(int limitChanges, Runnable callback) {}

    final long id;
    final QueueConsumer consumer;

    private final CopyStream stream;
    private final QueueState queue;
    private final Dispatcher dispatcher;
    private final ArrayDeque<Copy> pending = new ArrayDeque<>(0);
    private final ArrayDeque<Drain> drains = new ArrayDeque<>(0);
    /** Answers the subscription; null once it has run. */
    private @Nullable Consumer<@Nullable BrokerError> response;
    private Loop.@Nullable Timer responseTimer;
    /** Null unless this is a get that has not been answered. */
    private @Nullable Runnable ifEmpty;
    private int lastBytes = 16 << 10;
    private boolean delivering;
    private boolean closed;

    // The state of the current session.
    private long epoch;
    private long lastNumber;
    /** The copies, and their bytes, that were delivered or returned. */
    private long done;
    private long doneBytes;
    private long sentLimit;
    private long sentBytes;
    private boolean recalled;
    private boolean drainSent;
    private boolean discardedInDrain;
    /** The number of deliveries with which the home has completed the drain. */
    private long drainedAt = NOT_DRAINED;

    ConsumerRelay(CopyStream stream, long id, QueueConsumer consumer) {
        this.stream = stream;
        this.queue = stream.queue;
        this.dispatcher = stream.home.links.dispatcher;
        this.id = id;
        this.consumer = consumer;
        consumer.withheld++;
    }

    /** @param answer null if the consumer is already subscribed to the local queue */
    void subscribe(@Nullable Consumer<@Nullable BrokerError> answer) {
        response = answer;
        if (stream.session == null) {
            respond();
        } else {
            onSessionStarted();
            stream.schedule();
            responseTimer = queue.loop().schedule(HomeQueue.RESPONSE_NANOS * 3 / 2, this::respond);
        }
    }

    private void respond() {
        if (responseTimer != null) {
            responseTimer.cancel();
        }
        if (response instanceof Consumer<@Nullable BrokerError> answer) {
            response = null;
            stream.home.finishSubscribe(consumer, answer);
        }
    }

    void get(Runnable onEmpty) {
        ifEmpty = onEmpty;
        if (stream.session == null) {
            close();
        } else {
            stream.send(HomeCommand.of(Kind.GET, id));
        }
    }

    void drain(Runnable callback) {
        drains.add(new Drain(consumer.limitChanges(), callback));
        if (stream.session == null) {
            finishDrain();
        }
        stream.schedule();
    }

    void onSessionStarted() {
        epoch = 0;
        lastNumber = 0;
        done = 0;
        doneBytes = 0;
        sentLimit = 0;
        sentBytes = 0;
        recalled = false;
        ConsumerSpec spec = consumer.spec();
        int flags = (spec.exclusive() ? HomeCommand.EXCLUSIVE : 0)
                | (spec.arguments().containsKey(ConsumerSpec.SINGLE_ACTIVE) ? HomeCommand.SINGLE_ACTIVE : 0)
                | (spec.browseOnly() ? HomeCommand.BROWSES : 0);
        stream.send(new HomeCommand(
                Kind.SUBSCRIBE, spec.filter() == null ? "" : spec.filter().text(), id, spec.priority(), flags));
    }

    void onSessionEnded() {
        discardPending();
        respond();
        while (!drains.isEmpty()) {
            finishDrain();
        }
        if (ifEmpty != null) {
            close();
        }
    }

    void apply(HomeCommand command) {
        switch (command.kind()) {
            case SUBSCRIBED -> respond();
            case REFUSED -> onRefused(command.text());
            case TOO_SLOW -> {
                DisconnectScope scope = command.values()[1] != 0 ? DisconnectScope.CONSUMER : DisconnectScope.CHANNEL;
                respond();
                consumer.send(queue.loop(), () -> consumer.sink().disconnectSlowConsumer(scope));
            }
            default -> {
                drainedAt = command.values()[1];
                sentLimit = -1; // the home has discarded the credit
                if (ifEmpty != null) {
                    close();
                }
            }
        }
    }

    private void onRefused(String reason) {
        Consumer<@Nullable BrokerError> answer = response;
        response = null;
        queue.cancel(consumer);
        close();
        if (answer != null) {
            answer.accept(reason.isEmpty()
                    ? new BrokerError.ExclusiveUse(queue.name(), queue.account().virtualHost())
                    : new BrokerError.Unavailable(reason));
        } else {
            String text =
                    reason.isEmpty() ? "queue '" + queue.name() + "' is in exclusive use on another shard" : reason;
            consumer.send(queue.loop(), () -> consumer.sink().onCancelled(text));
        }
    }

    // ---- copies

    void onCopy(CopyHeader header, QueueEntry entry) {
        lastBytes = header.windowBytes();
        if (header.epoch() != epoch) {
            discard(new Copy(header, entry), Outcome.RELEASED);
        } else if (!consumer.canReceive(entry)) {
            discard(new Copy(header, entry), Outcome.RELEASED_ELSEWHERE);
            if (ifEmpty != null) {
                close();
            }
        } else {
            entry.assignTo(consumer); // keeps its content in memory
            pending.add(new Copy(header, entry));
            stream.waiting.add(this);
            deliver();
        }
        stream.schedule();
    }

    void deliver() {
        if (delivering || response != null) {
            return;
        }
        delivering = true;
        while (!pending.isEmpty() && (ifEmpty != null || consumer.canTake())) {
            deliver(pending.remove());
        }
        delivering = false;
        if (pending.isEmpty()) {
            stream.waiting.remove(this);
        } else {
            consumer.requestCredit(queue.loop());
        }
    }

    private void deliver(Copy copy) {
        QueueEntry entry = copy.entry;
        countDone(copy);
        if (consumer.browses()) {
            dispatcher.deliverCopy(entry, consumer);
            stream.giveBack(entry, Outcome.RELEASED);
            return;
        }
        lastNumber = copy.header.number();
        stream.home.acks.unhold(entry);
        if (consumer.isPresettled()) {
            stream.onConsumed(entry);
        }
        if (ifEmpty != null) {
            ifEmpty = null;
            close();
        }
        dispatcher.deliverUnlisted(entry, consumer);
    }

    private void countDone(Copy copy) {
        done++;
        doneBytes += copy.header.windowBytes();
    }

    private void discard(Copy copy, Outcome outcome) {
        countDone(copy);
        discardedInDrain = true;
        stream.giveBack(copy.entry, outcome);
    }

    private void discardPending() {
        stream.waiting.remove(this);
        while (!pending.isEmpty()) {
            discard(pending.remove(), Outcome.RELEASED);
        }
    }

    void recall() {
        if (!recalled && !consumer.browses()) {
            recalled = true;
            stream.send(HomeCommand.of(Kind.RECALL, id, ++epoch, lastNumber));
            discardPending();
            stream.schedule();
        }
    }

    /** Sends the credit and advances the drains. Runs at the end of an iteration, in a session. */
    void report() {
        if (!pending.isEmpty() && consumer.isStopped()) {
            recall(); // other consumers can take them meanwhile
        }
        recalled = false;
        if (drainedAt != NOT_DRAINED && done + pending.size() >= drainedAt
                && (pending.isEmpty() || !consumer.hasDemand())) {
            drainSent = false;
            drainedAt = NOT_DRAINED;
            // Discarded copies have used credit that the consumer still has.
            if (!discardedInDrain || !consumer.hasDemand()) {
                finishDrain();
            }
        }
        if (closed || ifEmpty != null || response != null) {
            return;
        }
        long limit = done + consumer.demand(lastBytes);
        if (limit != sentLimit || doneBytes != sentBytes) {
            sentLimit = limit;
            sentBytes = doneBytes;
            stream.send(HomeCommand.of(Kind.CREDIT, id, limit, doneBytes));
        }
        if (!drainSent && !drains.isEmpty()) {
            drainSent = true;
            discardedInDrain = false;
            stream.send(HomeCommand.of(Kind.DRAIN, id));
        }
    }

    private void finishDrain() {
        drainSent = false;
        drainedAt = NOT_DRAINED;
        if (drains.poll() instanceof Drain drain) {
            consumer.limitToDelivered(drain.limitChanges);
            drain.callback.run();
        }
    }

    /** Cancels the proxy. The consumer keeps its unsettled copies, and receives from the local queue if it goes on. */
    void close() {
        if (closed) {
            return;
        }
        closed = true;
        recall();
        stream.send(HomeCommand.of(Kind.CANCEL, id));
        stream.remove(this);
        discardPending();
        respond();
        while (!drains.isEmpty()) {
            finishDrain();
        }
        if (ifEmpty instanceof Runnable onEmpty) {
            ifEmpty = null;
            onEmpty.run();
        }
        consumer.withheld--;
        dispatcher.reoffer(consumer);
    }
}
