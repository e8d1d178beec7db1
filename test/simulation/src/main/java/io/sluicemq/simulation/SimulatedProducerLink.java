package io.sluicemq.simulation;

import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.testkit.ManualLoop;

/** Sends to one address and tracks credit as a protocol would. Owned by the client's loop. */
final class SimulatedProducerLink implements ProducerCredits.Listener {

    private final ManualLoop loop;
    private final String name;
    private final ProducerCredits credits;
    /** Credit granted, less credit revoked or spent. */
    private long credit;
    /** Messages sent without credit. */
    private long without;

    SimulatedProducerLink(ManualLoop loop, BrokerSession client, String exchange, String key,
            SimulatedProducer channel) {
        this.loop = loop;
        this.name = channel + " to '" + exchange + "' '" + key + "'";
        this.credits = client.producers().openCredit(exchange, key, channel, this);
    }

    /** Requests credit unless a request is pending. */
    void request(int messages, long bytesEach) {
        if (!credits.isRequestPending()) {
            int found = credits.request(messages, bytesEach);
            InvariantViolationError.unless(found >= 0 && found <= messages && found > 0 != credits.isRequestPending(),
                    "%s requested %d messages and was granted %d", name, messages, found);
            credit += found;
        }
    }

    boolean hasCredit() {
        return credit > 0;
    }

    /** Call before each publish, whatever its address. */
    void sends() {
        credit--;
        without += credits.messages() == 0 ? 1 : 0;
    }

    void close() {
        credits.close();
        credits.close();
    }

    /** Call at quiescence. */
    void check() {
        InvariantViolationError.unless(credit + without == credits.messages(),
                "%s has credit for %d messages, and %d sent without, but the line has %d",
                name, credit, without, credits.messages());
    }

    @Override
    public void onGranted(int messages) {
        InvariantViolationError.unless(loop.isCurrent() && messages > 0, "%s was granted %d messages", name, messages);
        credit += messages;
    }

    @Override
    public void onRevoked(int messages) {
        InvariantViolationError.unless(loop.isCurrent() && messages > 0, "%d messages of %s were revoked", messages,
                name);
        credit -= messages;
    }
}
