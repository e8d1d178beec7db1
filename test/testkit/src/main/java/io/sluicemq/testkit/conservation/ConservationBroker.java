package io.sluicemq.testkit.conservation;

import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.message.RemovalReason;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;

/**
 * The broker of a {@link ConservationWorkload}. It has the durable queues {@code orders} and {@code audit}, and the
 * fanout exchange {@code gateway}, which is bound to {@code amq.topic}. Every queue except {@code audit} dead-letters to
 * {@code dead}. The user {@code ann} may do everything, and the users {@code d} and {@code e} may only read
 * {@code cmd.d} and {@code cmd.e}. Each password is {@code secret}.
 */
public interface ConservationBroker {

    /** @param topic whether the source and the target are topics, not queues */
    record DivertRule(String source, String target, boolean topic, boolean exclusive) {}

    /** @param queue the queue that the message last left */
    record StoredDeadLetter(String body, String queue) {}

    /** @param stored the ready and unacknowledged messages of all queues */
    record Totals(long stored, Map<RemovalReason, Long> removed) {}

    /** A connection whose bytes are the characters of ISO 8859-1. */
    interface Wire {

        void write(String bytes);

        /** Returns what has arrived, without waiting, or null once the broker has closed the connection. */
        String read();

        void close();
    }

    Wire connect(boolean mqtt);

    /** Lets the broker do some of its work. */
    void step();

    /** Lets the broker work until the condition holds; returns false after a timeout. */
    boolean await(BooleanSupplier condition);

    /** Replaces the diverts, and returns once they apply. */
    void reload(Set<DivertRule> diverts);

    /** Starts an operation on all messages of the queue {@code dead}. */
    Future<?> apply(MessageAction.Kind action);

    List<StoredDeadLetter> deadLetters();

    Totals totals();

    /** Stops or kills the broker, and starts it with the same data and settings. */
    void restart();
}
