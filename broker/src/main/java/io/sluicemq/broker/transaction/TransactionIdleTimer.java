package io.sluicemq.broker.transaction;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Detects an abandoned transaction. Runs from the transaction's first work until its commit or rollback begins. */
@LoopOwned
final class TransactionIdleTimer {

    private final LocalTransaction.Owner session;
    private final Loop loop;
    private final Runnable onTimeout;
    private final long timeoutNanos;

    private Loop.@Nullable Timer timer;
    private long activeNanos;

    TransactionIdleTimer(LocalTransaction.Owner session, Loop loop, Runnable onTimeout) {
        this.session = session;
        this.loop = loop;
        this.onTimeout = onTimeout;
        this.timeoutNanos = session.isAdmin() ? 0 : TimeUnit.MILLISECONDS.toNanos(session.transactionTimeoutMillis());
    }

    void restart() {
        activeNanos = loop.nanoTime();
        if (timer == null && timeoutNanos > 0) {
            timer = loop.schedule(timeoutNanos, this::check);
        }
    }

    void stop() {
        if (timer != null) {
            timer.cancel();
            timer = null;
        }
    }

    private void check() {
        timer = null;
        long remainingNanos = timeoutNanos - (loop.nanoTime() - activeNanos);
        if (remainingNanos > 0) {
            timer = loop.schedule(remainingNanos, this::check);
        } else if (session.isBlocked()) {
            restart();
        } else {
            onTimeout.run();
        }
    }
}
