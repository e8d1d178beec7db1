package io.sluicemq.simulation.feature;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.base.RateLimiter;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Publishes, commits and deliveries never exceed the rates of their queue, and none waits forever. */
final class RateLimitWorkload extends FeatureWorkload {
    private static final String QUEUE = "rate-limited";
    private static final long PUBLISH_RATE = 10;
    private static final long DISPATCH_RATE = 8;

    /** The times at which the confirmed messages were sent. */
    private final List<Long> admissions = new ArrayList<>();
    /** The start of the current drain. */
    private long sinceNanos;
    private long delivered;

    RateLimitWorkload(FeatureSimulation simulation) {
        super(simulation, QUEUE);
    }

    @Override
    List<AddressRule> rules() {
        return List.of(AddressRule.of(QUEUE).with(AddressConfigKeys.MAX_PUBLISH_RATE, PUBLISH_RATE)
                .with(AddressConfigKeys.MAX_DISPATCH_RATE, DISPATCH_RATE));
    }

    @Override
    void connect() {
        super.connect();
        admissions.clear();
    }

    @Override
    void act() {
        FeatureClient client = simulation.pick(clients);
        for (int i = random.nextInt(4); i > 0 && mayPublish(); i--) {
            TrackedMessage message = newMessage(QUEUE);
            long sentNanos = simulation.nanoTime();
            Runnable confirmed = () -> onConfirmed(message, sentNanos);
            if (random.nextInt(3) == 0) {
                commit(client, message.toMessage(), confirmed, client::onCommitFailed);
            } else {
                publish(client, message.toMessage(), confirmed, client::onUnexpected);
            }
        }
    }

    private void onConfirmed(TrackedMessage message, long sentNanos) {
        message.confirmed = true;
        admissions.add(sentNanos);
        long count = admissions.stream().filter(each -> each >= sentNanos).count();
        checkRate("confirmed", count, sentNanos, PUBLISH_RATE);
    }

    @Override
    void verify() {

        // A cancelled commit leaves a gap in the schedule, which must not look like the end of the messages.
        simulation.broker().driveUntil(() -> unconfirmed == 0, TimeUnit.SECONDS.toNanos(2));
        sinceNanos = simulation.nanoTime();
        delivered = 0;
        drain();
    }

    @Override
    HeldDelivery onDelivered(FeatureClient client, Delivery delivery) {
        delivered++;
        checkRate("delivered", delivered, sinceNanos, DISPATCH_RATE);
        return super.onDelivered(client, delivery);
    }

    private void checkRate(String event, long count, long startNanos, long perSecond) {
        long nanos = simulation.nanoTime() - startNanos;
        long allowed = 1 + (nanos + RateLimiter.BURST_NANOS) * perSecond / TimeUnit.SECONDS.toNanos(1);
        unless(count <= allowed, "%d messages were %s in %d ns", count, event, nanos);
        simulation.count(FeatureEvent.RATE_LIMITS_REACHED, count == allowed ? 1 : 0);
    }
}
