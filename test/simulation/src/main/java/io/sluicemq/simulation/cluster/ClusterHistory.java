package io.sluicemq.simulation.cluster;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Records what clients were told, and checks it against later deliveries and the final contents of the queues. */
final class ClusterHistory {
    /** A publish or a transaction, whose copies must take effect together. */
    static final class Operation {
        final List<Copy> copies = new ArrayList<>();
        boolean transactional;
        boolean rolledBack;
        boolean confirmed;
    }

    /** One message in one queue. Epochs are numbered in the order in which they began. */
    static final class Copy {
        Operation operation;
        String name;
        int firstDeliveredIn = Integer.MAX_VALUE;
        int removedIn = Integer.MAX_VALUE;
        boolean ackSent;

        boolean wasDelivered() {
            return firstDeliveredIn != Integer.MAX_VALUE;
        }
    }

    final List<String> declaredQueues = new ArrayList<>();
    final List<String> documents = new ArrayList<>();
    private final Map<String, Copy> copies = new LinkedHashMap<>();
    private long nextId;

    static void check(boolean condition, String violation, Object subject) {
        if (!condition) {
            throw new AssertionError(violation + ": " + subject);
        }
    }

    long onPublished(Operation operation, List<String> queues) {
        for (String queue : queues) {
            Copy copy = new Copy();
            copy.operation = operation;
            copy.name = queue + "/" + nextId;
            operation.copies.add(copy);
            copies.put(copy.name, copy);
        }
        return nextId++;
    }

    Copy onDelivered(int epoch, String queue, long id, boolean redelivered) {
        Copy copy = copies.get(queue + "/" + id);
        check(copy != null && !copy.operation.rolledBack, "delivered but never published", id);
        check(epoch < copy.removedIn, "delivered after its acknowledgement completed", copy.name);
        check(redelivered || epoch < copy.firstDeliveredIn, "repeated without the redelivered flag", copy.name);
        copy.firstDeliveredIn = Math.min(copy.firstDeliveredIn, epoch);
        return copy;
    }

    /** Call after every remaining message has been delivered and acknowledged. Returns the confirmed copies. */
    long verify() {
        for (Copy copy : copies.values()) {
            check(copy.ackSent || !copy.operation.confirmed, "confirmed but lost", copy.name);
            check(copy.ackSent || !copy.wasDelivered(), "delivered but uncommitted", copy.name);
            check(copy.wasDelivered() == copy.operation.copies.getFirst().wasDelivered(), "not atomic", copy.name);
        }
        return copies.values().stream().filter(copy -> copy.operation.confirmed).count();
    }
}
