package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.CapacityOverdraft;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.container.DeadLetterWait;
import io.sluicemq.broker.resource.container.DeadLetterWait.Cause;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The current wait of one reroute for other queues, as edges of the wait graph. No other class adds an edge.
 * {@link DeadLetterWait} decides which limit of a cycle gives way. Owned by the loop of the source queue.
 */
@LoopOwned
final class RerouteWait implements DeadLetterWait.Waiter, CapacityOverdraft {

    private final Queue source;
    private final Runnable retry;

    /** The accounts that have given way. The request reserves all its accounts again after each wait. */
    private final List<CapacityAccount> passed = new ArrayList<>(0);

    private List<DeadLetterWait> edges = List.of();
    private @Nullable CapacityAccount awaited;
    private Runnable cancellation = () -> {};

    /** @param retry tests the request again */
    RerouteWait(Queue source, Runnable retry) {
        this.source = source;
        this.retry = retry;
    }

    /** Waits for a full address, which the consumers of these targets can free. */
    void awaitAddress(CapacityAccount full, List<QueueProxy> targets, boolean mayGiveWay) {
        begin(targets.stream()
                .filter(each -> full.kind() != CapacityAccount.Kind.QUEUE || each.queue().account() == full).toList(),
                Cause.ADDRESS_LIMIT, mayGiveWay);
        awaited = full;
        if (edges.stream().anyMatch(each -> each.closesCycle(source))) {
            onCycleClosed();
        }
    }

    /** Waits for a share or for congestion, or returns false if that gives way. The caller watches the alarms. */
    boolean tryAwaitGrowth(QueueProxy target, Cause cause, boolean mayGiveWay) {
        begin(List.of(target), cause, mayGiveWay);
        // At the ceiling, the attempt makes another limit of the cycle give way.
        if (mayGiveWay ? edges.getFirst().closesCycle(source) : edges.getFirst().tryPass(source)) {
            end();
            return false;
        }
        if (cause == Cause.CONGESTION) {
            watch(target, Queue::afterCongestion, Queue::cancelAfterCongestion);
        }
        return true;
    }

    /** Waits for room under a length limit, or returns false if that gives way. */
    boolean tryAwaitLength(QueueProxy target, Message message) {
        begin(List.of(target), Cause.LENGTH_LIMIT, true);
        if (edges.getFirst().tryPass(source)) {
            end();
            return false;
        }
        watch(target, (queue, waiter) -> queue.awaitCapacity(message, waiter), Queue::cancelAwaitCapacity);
        return true;
    }

    private void begin(List<QueueProxy> targets, Cause cause, boolean mayGiveWay) {
        end();
        edges = targets.stream().map(each -> new DeadLetterWait(this, each.queue(), cause, mayGiveWay)).toList();
        source.alarm().addWaits(edges);
    }

    private void watch(QueueProxy target, BiConsumer<Queue, Runnable> register, BiConsumer<Queue, Runnable> cancel) {
        Loop loop = source.loop();
        // The target may be in the middle of an update, and the request in the middle of its test.
        Runnable waiter = () -> target.queue().loop().send(loop, () -> loop.execute(this::wake));
        cancellation = () -> target.run(loop, () -> cancel.accept(target.queue(), waiter));
        target.run(loop, () -> register.accept(target.queue(), waiter));
    }

    private void wake() {
        if (awaited == null && !edges.isEmpty()) {
            end();
            retry.run();
        }
    }

    boolean awaitsLength() {
        return !edges.isEmpty() && edges.getFirst().cause() == Cause.LENGTH_LIMIT;
    }

    /** Call while it waits for a queue. */
    String describe() {
        return awaitsLength() ? edges.getFirst().describeTarget() : edges.getFirst().describe(source);
    }

    void end() {
        source.alarm().endWaits(this);
        edges = List.of();
        awaited = null;
        cancellation.run();
        cancellation = () -> {};
    }

    @Override
    public void onCycleClosed() {
        source.loop().execute(() -> {
            if (awaited instanceof CapacityAccount full && edges.stream().anyMatch(each -> each.tryPass(source))) {
                pass(full);
            } else {
                wake();
            }
        });
    }

    /** Lets the request exceed the limits of an account. */
    void pass(CapacityAccount full) {
        passed.add(full);
        retry.run();
    }

    @Override
    public boolean mayOverdraw(CapacityAccount full) {
        return passed.contains(full);
    }

    @Override
    public void onOverdrawn(CapacityAccount account) {}
}
