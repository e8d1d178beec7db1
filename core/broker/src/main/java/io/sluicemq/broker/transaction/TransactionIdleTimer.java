package io.sluicemq.broker.transaction;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import java.util.concurrent.TimeUnit;

/** Detects an abandoned transaction. Runs from the transaction's first work until its commit or rollback begins. */
@LoopOwned
final class TransactionIdleTimer {

    private final LocalTransaction.Owner session;
    private final Loop loop;
    private final Runnable onTimeout;
    private final long timeoutNanos;

    private final OneShotTimer timer;
    private long activeNanos;

    TransactionIdleTimer(LocalTransaction.Owner session, Loop loop, Runnable onTimeout) {
        this.session = session;
        this.loop = loop;
        this.timer = new OneShotTimer(loop);
        this.onTimeout = onTimeout;
        this.timeoutNanos = session.isAdmin()
                ? 0
                : TimeUnit.MILLISECONDS.toNanos(session.host().config().transactionTimeoutMillis());
    }

    void restart() {
        activeNanos = loop.nanoTime();
        if (!timer.isPending() && timeoutNanos > 0) {
            timer.start(timeoutNanos, this::check);
        }
    }

    void stop() {
        timer.cancel();
    }

    private void check() {
        long remainingNanos = timeoutNanos - (loop.nanoTime() - activeNanos);
        if (remainingNanos > 0) {
            timer.start(remainingNanos, this::check);
        } else if (session.flow().alarm().isBlocked()) {
            restart();
        } else {
            onTimeout.run();
        }
    }
}
