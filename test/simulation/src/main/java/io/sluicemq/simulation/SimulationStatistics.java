package io.sluicemq.simulation;

/** Counts flow control events, to show that the runs exercise them. */
final class SimulationStatistics {

    private long runs;
    private long limitChanges;
    private long waited;
    private long granted;
    private long refused;
    private long dropped;
    private long vanished;
    private long deadLetterCount;
    private long backingOff;
    private long idleLooks;
    private long creditWaited;
    private long creditHeld;
    private long disconnects;
    private long heldFor;
    private long pagedUnacked;
    private long deadLetterBacklogs;
    private long indexBlocks;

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

    void deadLettersBlocked() {
        deadLetterCount++;
    }

    void backedOff(long times) {
        backingOff += times;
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

    void disconnected() {
        disconnects++;
    }

    void blockedBySlowConsumer() {
        heldFor++;
    }

    void pagedOut(boolean unacked, boolean deadLetters) {
        pagedUnacked += unacked ? 1 : 0;
        deadLetterBacklogs += deadLetters ? 1 : 0;
    }

    long pagedUnackedSamples() {
        return pagedUnacked;
    }

    long deadLetterBacklogSamples() {
        return deadLetterBacklogs;
    }

    void crashedWithIndexBlocks(long blocks) {
        indexBlocks += blocks;
    }

    long indexBlocksAtCrashes() {
        return indexBlocks;
    }

    void ran() {
        runs++;
    }

    void add(SimulationStatistics other) {
        runs += other.runs;
        indexBlocks += other.indexBlocks;
        limitChanges += other.limitChanges;
        waited += other.waited;
        granted += other.granted;
        refused += other.refused;
        disconnects += other.disconnects;
        heldFor += other.heldFor;
        pagedUnacked += other.pagedUnacked;
        deadLetterBacklogs += other.deadLetterBacklogs;
        dropped += other.dropped;
        vanished += other.vanished;
        deadLetterCount += other.deadLetterCount;
        backingOff += other.backingOff;
        idleLooks += other.idleLooks;
        creditWaited += other.creditWaited;
        creditHeld += other.creditHeld;
    }

    @Override
    public String toString() {
        return "limits: " + limitChanges + " changes; publishes: " + waited + " blocked, " + granted + " unblocked, "
                + refused + " rejected, " + dropped + " dropped, " + vanished + " abandoned; samples: "
                + deadLetterCount
                + " blocked dead-lettering, " + backingOff + " backing off, " + creditWaited + " links without credit, "
                + creditHeld + " credits, " + heldFor + " queues blocked by a slow consumer; " + idleLooks
                + " account comparisons; " + disconnects + " slow consumers disconnected; " + indexBlocks
                + " index blocks at crashes";
    }

    long blockedLinkSamples() {
        return creditWaited;
    }

    long creditSamples() {
        return creditHeld;
    }

    long consumersDisconnected() {
        return disconnects;
    }

    long blockedQueueSamples() {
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
