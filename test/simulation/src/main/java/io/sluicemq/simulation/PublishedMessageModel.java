package io.sluicemq.simulation;

import java.util.ArrayList;
import java.util.List;

/** A published message as seen by its producer. */
final class PublishedMessageModel {

    final long id;
    /** The scope within which messages must arrive in {@link #id} order. */
    final String producer;
    final boolean durable;
    final int priority;
    final long ttlMillis;
    /** The transaction that it was published in; null if none. */
    final TransactionModel tx;
    final List<QueuedMessageModel> copies = new ArrayList<>(1);
    /** The exchange it is published to. */
    final String exchange;
    /** The index of the oldest limits that may apply. */
    final int limitsFrom;
    /** When it may be delivered first, in milliseconds since 1970; 0 for at once. */
    long notBeforeMillis;
    /** The group of messages that it belongs to; negative for none. */
    int group = -1;
    /** The charge in each queue's account. */
    int bytes;
    /** Whether a confirm was requested. */
    boolean confirmed = true;

    PublishedMessageModel(
            long id, String producer, boolean durable, int priority, long ttlMillis, TransactionModel tx,
            String exchange,
            int limitsFrom) {
        this.exchange = exchange;
        this.limitsFrom = limitsFrom;
        this.id = id;
        this.producer = producer;
        this.durable = durable;
        this.priority = priority;
        this.ttlMillis = ttlMillis;
        this.tx = tx;
    }

    /** The addresses whose limits apply. */
    List<String> addresses() {
        List<String> all = new ArrayList<>();
        copies.forEach(copy -> all.add(copy.queue.name));
        if (!exchange.isEmpty()) {
            all.add(exchange);
        }
        return all;
    }

    @Override
    public String toString() {
        return "message " + id + " of " + producer + (durable ? "" : " (transient)");
    }
}
