package io.sluicemq.protocol.common.connection;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.LoopTimeScheduler;
import org.jspecify.annotations.Nullable;

/** Charges a connection's work to its user's share of the event loop, and pauses the connection while others have a turn. */
@LoopOwned
public final class ConnectionTurns {
    private final ProtocolConnection connection;
    /** Null until the login is complete. */
    private LoopTimeScheduler.@Nullable Meter meter;

    private boolean awaitsTime;
    private boolean awaitsMatching;
    private boolean outputPaused;

    ConnectionTurns(ProtocolConnection connection) {
        this.connection = connection;
    }

    void open(LoopTimeScheduler.Meter opened) {
        meter = opened;
    }

    /** Runs work that calls {@link #check} between its steps. */
    void run(Runnable work) {
        if (!(meter instanceof LoopTimeScheduler.Meter own)) {
            work.run();
            return;
        }
        LoopTimeScheduler.Meter outer = own.start();
        try {
            work.run();
        } finally {
            own.stop(outer);
        }
    }

    /** Runs work for a delivery that is out of proportion to its size. Further deliveries may wait for a turn. */
    public void runForDelivery(Runnable work) {
        run(() -> {
            work.run();
            check();
        });
        if (awaitsTime) {
            outputPaused = true;
            connection.output().setYielding(true);
        }
    }

    /** Pauses the input if the user's time in this iteration is used up. Has an effect only during {@link #run}. */
    public void check() {
        if (meter != null && !awaitsTime && connection.running() && meter.mustYield()) {
            awaitsTime = true;
            connection.pauses().add(WaitReason.YIELDING);
            meter.awaitTurn(this::onTurn);
        }
    }

    private void onTurn() {
        awaitsTime = false;
        if (outputPaused) {
            outputPaused = false;
            connection.output().setYielding(false);
            if (connection.running()) {
                connection.transport().out(); // schedules the flush that resumes the deliveries
            }
        }
        resumeIfDue();
    }

    /** See {@link io.sluicemq.api.session.SessionListener#onYield}. */
    void onMatchingWaitChanged(boolean waiting) {
        awaitsMatching = waiting;
        if (waiting) {
            requireNonNull(meter).countYield();
            connection.pauses().add(WaitReason.YIELDING);
        } else {
            resumeIfDue();
        }
    }

    private void resumeIfDue() {
        if (!awaitsTime && !awaitsMatching) {
            connection.pauses().remove(WaitReason.YIELDING);
            connection.resumeChannels();
            connection.continueCloseLater();
        }
    }
}
