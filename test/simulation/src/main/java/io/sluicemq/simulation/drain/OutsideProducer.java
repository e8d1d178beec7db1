package io.sluicemq.simulation.drain;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.simulation.drain.DrainPlan.Identity;
import io.sluicemq.simulation.drain.DrainPlan.Limit;
import io.sluicemq.simulation.drain.DrainPlan.Tenant;
import io.sluicemq.simulation.link.SimulatedNode;
import java.util.List;

/** Fills one queue, or several through a fanout exchange. When it stops, it stays connected, so its blocked publishes compete with the workers. */
final class OutsideProducer {

    private static final int WINDOW_BYTES = 64 << 10;
    private static final int MAX_UNCONFIRMED = 64;

    private final Tenant tenant;
    private final List<String> queues;
    private final String exchange;
    private final DrainLedger ledger;
    private final DrainSender sender;
    private int unconfirmed;
    private boolean rejected;

    OutsideProducer(SimulatedNode node, Tenant tenant, List<String> queues, Identity identity, DrainLedger ledger) {
        this.tenant = tenant;
        this.queues = queues;
        exchange = queues.size() > 1 ? tenant.exchange() : "";
        this.ledger = ledger;
        sender = new DrainSender(new DrainConnection(node, identity, "producer of " + queues, tenant.flow(), false),
                exchange, queues.getFirst());
    }

    /** Fills the window of unconfirmed messages, and returns the bytes that this has added. */
    long publish() {
        boolean persistent = tenant.limit() != Limit.MEMORY;
        long bytes = 0;
        while (!rejected && unconfirmed < Math.clamp(WINDOW_BYTES / tenant.jobBytes(), 1, MAX_UNCONFIRMED)) {
            DrainJob job = new DrainJob(ledger.nextId(), 0, 0, tenant.jobBytes());
            unconfirmed++;
            bytes += job.bodyBytes();
            sender.sendConfirmed(job.toMessage(exchange, queues.getFirst(), persistent, 0), error -> {
                unconfirmed--;
                if (error == null) {
                    ledger.expect(job.id(), queues, persistent);
                } else {
                    unless(tenant.limit() == Limit.LENGTH, "a message for %s was rejected: %s", queues, error);
                    rejected = true;
                }
            });
        }
        return bytes;
    }

    void stop() {
        unconfirmed -= sender.discardUnsent();
    }

    void closeSender() {
        sender.close();
    }

    boolean isIdle() {
        return unconfirmed == 0;
    }

    @Override
    public String toString() {
        return "the producer of " + queues + " is a " + sender;
    }
}
