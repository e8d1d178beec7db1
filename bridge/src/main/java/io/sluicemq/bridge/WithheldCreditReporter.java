package io.sluicemq.bridge;

import io.sluicemq.api.bridge.BridgeState;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Reports why a receiver withholds credit, to its route and to the sender.
 *
 * <p>A busy link runs out of credit many times per second, and a full queue with a slow consumer grants one credit at a
 * time. The reported state is therefore sampled after a delay, and only while the link is or was without credit.
 */
@LoopOwned
final class WithheldCreditReporter {

    private static final long FIRST_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Limits the cost of describing many full queues to about 100 per second. */
    private static final long NANOS_PER_ROUTE = TimeUnit.MILLISECONDS.toNanos(10);

    private final QueueRoute route;
    private final BridgedPeer peer;
    private final Supplier<BridgeState> state;
    private final Supplier<String> blockedOn;
    private final Runnable onChanged;
    private final OneShotTimer timer;
    private BridgeState reported = BridgeState.FLOWING;
    private List<String> reasons = List.of();
    private boolean describing;
    private boolean closed;

    WithheldCreditReporter(
            QueueRoute route, Supplier<BridgeState> state, Supplier<String> blockedOn, Runnable onChanged) {
        this.route = route;
        this.peer = route.peer();
        this.state = state;
        this.blockedOn = blockedOn;
        this.onChanged = onChanged;
        this.timer = new OneShotTimer(peer.loop());
    }

    void update() {
        BridgeState now = state.get();
        if (now == BridgeState.NO_DEMAND || reported == BridgeState.NO_DEMAND) {
            report(now == BridgeState.NO_DEMAND ? now : BridgeState.FLOWING, List.of());
        }
        route.setState(reported, reasons);
        if (!describing && (now != reported || now == BridgeState.NO_CREDIT)) {
            long refresh = Math.max(REFRESH_NANOS, peer.fullRoutes() * NANOS_PER_ROUTE);
            timer.start(reported == BridgeState.FLOWING ? FIRST_NANOS : refresh, this::sample);
        }
    }

    private void sample() {
        BridgeState now = state.get();
        if (now != BridgeState.NO_CREDIT) {
            report(now, List.of());
            update();
            return;
        }
        describing = true;
        String fallback = blockedOn.get();
        var _ = peer.describeFullQueue(route.queue()).whenComplete((lines, failure) -> peer.loop().execute(() -> {
            describing = false;
            if (!closed) {
                report(now, failure != null || lines.isEmpty() ? List.of(fallback) : lines);
                update();
            }
        }));
    }

    private void report(BridgeState newState, List<String> newReasons) {
        if (newState != reported || !newReasons.equals(reasons)) {
            peer.addFullRoutes(
                    (newState == BridgeState.NO_CREDIT ? 1 : 0) - (reported == BridgeState.NO_CREDIT ? 1 : 0));
            reported = newState;
            reasons = newReasons;
            onChanged.run();
        }
    }

    void write(LinkProperties flow) {
        if (reported != BridgeState.FLOWING) {
            List<String> sent = reasons;
            while (!LinkProperties.fits(String.join(",", sent), peer.connection().maxFrameBytes())) {
                sent = sent.subList(0, sent.size() - 1);
            }
            flow.put(LinkProperties.STATE, reported).putList(LinkProperties.REASONS, sent);
        }
    }

    void close() {
        closed = true;
        timer.cancel();
        report(BridgeState.FLOWING, List.of());
    }
}
