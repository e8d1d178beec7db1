package io.sluicemq.broker.memory;

import io.sluicemq.api.producer.ProducerOperations.Reservation;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;

/** Memory requested for one large incoming message. Owned by the session's loop. */
@LoopOwned
final class MemoryReservation implements Reservation {

    private final MemoryBudget budget;
    private final Loop loop;
    private final long bytes;
    private final Runnable onGranted;
    private boolean acquired;
    private boolean released;

    MemoryReservation(MemoryBudget budget, Loop loop, long bytes, Runnable onGranted) {
        this.budget = budget;
        this.loop = loop;
        this.bytes = bytes;
        this.onGranted = onGranted;
    }

    Loop loop() {
        return loop;
    }

    long bytes() {
        return bytes;
    }

    void grant() {
        if (released) {
            budget.release(loop, bytes);
        } else {
            acquired = true;
            onGranted.run();
        }
    }

    @Override
    public void release() {
        loop.assertCurrent();
        if (released) {
            throw new IllegalStateException("memory reservation is already released");
        }
        released = true;
        if (acquired) {
            budget.release(loop, bytes);
        } else {
            budget.cancel(loop, this);
        }
    }
}
