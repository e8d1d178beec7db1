package io.sluicemq.simulation;

/** The expected state of one message in one queue: certainly present, certainly gone, or undetermined. */
final class QueuedMessageModel {

    final PublishedMessageModel sent;
    final QueueModel queue;
    /** Whether the enqueue was confirmed. */
    boolean certain;
    boolean delivered;
    /** Whether an operation that may remove it has started. */
    boolean mayBeGone;
    /** Whether it was rejected and so may have been dead-lettered. */
    boolean rejected;
    /** Whether it must not be seen again. */
    boolean gone;
    String goneWhy;
    /** Whether its removal may not be durable, so that it can reappear after a crash. */
    boolean mayReturn;
    /** The transaction that is to accept it. */
    TransactionModel ending;
    /** Whether it exists only if the message was dead-lettered. */
    boolean deadLetter;
    /** The broker generation in which its queue was deleted. */
    int deletedIn = -1;
    /** The index of the oldest limits that may have removed it. */
    int limitsFrom;
    /** The exclusive end index of the limits that may have dropped it on arrival. */
    int limitsEnd = Integer.MAX_VALUE;
    /** The earliest expiry time, or {@link Long#MAX_VALUE}. */
    long expiresNanos = Long.MAX_VALUE;
    /** The client that holds it unsettled, if that is known. */
    SimulatedClient holder;
    /** The broker generation in which it was accepted. */
    int acceptedIn = -1;

    QueuedMessageModel(PublishedMessageModel sent, QueueModel queue) {
        this.sent = sent;
        this.queue = queue;
        this.limitsFrom = sent.limitsFrom;
    }

    boolean isDurable() {
        return sent.durable && queue.durable;
    }

    boolean mayBeExpired(long nowNanos) {
        return nowNanos >= expiresNanos;
    }

    void gone(String why) {
        gone = true;
        goneWhy = why;
    }

    @Override
    public String toString() {
        return sent + " in queue " + queue.name + (sent.tx == null ? "" : " by " + sent.tx);
    }
}
