package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.CapacityOverdraft;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.container.DeadLetterWait;
import io.sluicemq.broker.resource.container.DeadLetterWait.Cause;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One dead letter's waits for full addresses, as edges of the wait graph, and the addresses that have given way to it in
 * a cycle. Owned by the loop of the source queue.
 */
@LoopOwned
final class AddressWaits implements DeadLetterWait.Waiter, CapacityOverdraft {

    private final Queue source;
    private final Runnable resume;
    /** Kept until admission, because the dead letter reserves all its accounts again after each wait. */
    private final List<CapacityAccount> passed = new ArrayList<>(0);
    private List<DeadLetterWait> waits = List.of();
    private @Nullable CapacityAccount awaited;

    /** @param resume runs when the address has given way */
    AddressWaits(Queue source, Runnable resume) {
        this.source = source;
        this.resume = resume;
    }

    /** Begins a wait. The messages that fill a shared account are taken to be in the targets. */
    void begin(CapacityAccount full, QueueProxy[] targets, boolean mayGiveWay) {
        awaited = full;
        waits = Arrays.stream(targets).map(QueueProxy::queue)
                .filter(each -> full.kind() != CapacityAccount.Kind.QUEUE || each.account() == full)
                .map(each -> new DeadLetterWait(this, each, Cause.ADDRESS_LIMIT, mayGiveWay)).toList();
        source.alarm().addWaits(waits);
        if (waits.stream().anyMatch(each -> each.closesCycle(source))) {
            onCycleClosed();
        }
    }

    void end() {
        awaited = null;
        source.alarm().endWaits(this);
    }

    @Override
    public void onCycleClosed() {
        source.loop().execute(() -> {
            if (awaited instanceof CapacityAccount full && waits.stream().anyMatch(each -> each.tryPass(source))) {
                passed.add(full);
                resume.run();
            }
        });
    }

    @Override
    public boolean mayOverdraw(CapacityAccount full) {
        return passed.contains(full);
    }

    @Override
    public void onOverdrawn(CapacityAccount account) {}
}
