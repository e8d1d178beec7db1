package io.sluicemq.simulation;

/** Counts flow control events, to show that the runs exercise them. */
final class Statistics {

    private long runs;
    private long limitChanges;
    private long waited;
    private long granted;
    private long refused;
    private long dropped;
    private long vanished;
    private long letters;
    private long aside;
    private long idleLooks;
    private long creditWaited;
    private long creditHeld;
    private long cuts;
    private long heldFor;

    void limitsChanged(long times) {
        limitChanges += times;
    }

    void waits() {
        waited++;
    }

    void unparked() {
        granted++;
    }

    void refused() {
        refused++;
    }

    void dropped(long messages) {
        dropped += messages;
    }

    /** Counts publishes that were blocked when their client disconnected. */
    void vanished(long publishes) {
        vanished += publishes;
    }

    void lettersWait() {
        letters++;
    }

    void stoodAside(long times) {
        aside += times;
    }

    void creditWaits() {
        creditWaited++;
    }

    void creditHeld(long messages) {
        creditHeld += messages;
    }

    void compared() {
        idleLooks++;
    }

    void cut() {
        cuts++;
    }

    void heldForAConsumer() {
        heldFor++;
    }

    void ran() {
        runs++;
    }

    void add(Statistics other) {
        runs += other.runs;
        limitChanges += other.limitChanges;
        waited += other.waited;
        granted += other.granted;
        refused += other.refused;
        cuts += other.cuts;
        heldFor += other.heldFor;
        dropped += other.dropped;
        vanished += other.vanished;
        letters += other.letters;
        aside += other.aside;
        idleLooks += other.idleLooks;
        creditWaited += other.creditWaited;
        creditHeld += other.creditHeld;
    }

    @Override
    public String toString() {
        return "limits: " + limitChanges + " changes; publishes: " + waited + " blocked, " + granted + " unblocked, "
                + refused + " rejected, " + dropped + " dropped, " + vanished + " abandoned; samples: " + letters
                + " blocked dead-lettering, " + aside + " backing off, " + creditWaited + " links without credit, "
                + creditHeld + " credits, " + heldFor + " queues blocked by a slow consumer; " + idleLooks
                + " account comparisons; " + cuts + " slow consumers disconnected";
    }

    long looksAtLinksWithoutCredit() {
        return creditWaited;
    }

    long looksAtCredit() {
        return creditHeld;
    }

    long consumersCut() {
        return cuts;
    }

    long looksAtQueuesHeldForAConsumer() {
        return heldFor;
    }

    long waitedPublishes() {
        return waited;
    }

    long refusedPublishes() {
        return refused;
    }

    long droppedMessages() {
        return dropped;
    }

    long changesOfLimits() {
        return limitChanges;
    }
}
