package io.sluicemq.testkit;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Records what clients were told, and checks it against later deliveries and the final contents of the queues. */
public final class ClusterHistory {
    /** The violation that shows that the broker has lost an acknowledgement after confirming it. */
    public static final String LOST_ACKNOWLEDGEMENT = "delivered after its acknowledgement completed";

    /** A publish or a transaction, whose copies must take effect together. */
    public static final class Operation {
        final List<Copy> copies = new ArrayList<>();
        public boolean transactional;
        public boolean rolledBack;
        public boolean confirmed;
    }

    /** One message in one queue. Epochs are numbered in the order in which they began. */
    public static final class Copy {
        public Operation operation;
        long id;
        String name;
        int firstDeliveredIn = Integer.MAX_VALUE;
        public int removedIn = Integer.MAX_VALUE;
        public boolean ackSent;

        boolean wasDelivered() {
            return firstDeliveredIn != Integer.MAX_VALUE;
        }

        @Override
        public String toString() {
            return name;
        }
    }

    public final List<String> declaredQueues = new ArrayList<>();
    public final List<String> documents = new ArrayList<>();
    private final Map<String, Copy> copies = new LinkedHashMap<>();
    private long nextId;
    private long firstIdAfterSingleCrash;

    public static void check(boolean condition, String violation, Object subject) {
        if (!condition) {
            throw new AssertionError(violation + ": " + subject);
        }
    }

    public long onPublished(Operation operation, List<String> queues) {
        for (String queue : queues) {
            Copy copy = new Copy();
            copy.operation = operation;
            copy.id = nextId;
            copy.name = queue + "/" + nextId;
            operation.copies.add(copy);
            copies.put(copy.name, copy);
        }
        return nextId++;
    }

    /** Unlike a cluster, a single broker delivers before the record of the delivery is durable, and may lose it. */
    public void onSingleBrokerKilled() {
        firstIdAfterSingleCrash = nextId;
    }

    public Copy onDelivered(int epoch, String queue, long id, boolean redelivered) {
        Copy copy = copies.get(queue + "/" + id);
        check(copy != null && !copy.operation.rolledBack, "delivered but never published", id);
        check(epoch < copy.removedIn, LOST_ACKNOWLEDGEMENT, copy.name);
        check(redelivered || epoch < copy.firstDeliveredIn || id < firstIdAfterSingleCrash,
                "repeated without the redelivered flag", copy.name);
        copy.firstDeliveredIn = Math.min(copy.firstDeliveredIn, epoch);
        return copy;
    }

    /** Call after every remaining message has been delivered and acknowledged. Returns the confirmed copies. */
    public long verify() {
        for (Copy copy : copies.values()) {
            if (mayHaveVanished(copy)) {
                continue;
            }
            check(copy.ackSent || !copy.operation.confirmed, "confirmed but lost", copy.name);
            check(copy.ackSent || !copy.wasDelivered(), "delivered but uncommitted", copy.name);
            check(copy.wasDelivered() == copy.operation.copies.getFirst().wasDelivered(), "not atomic", copy.name);
        }
        return copies.values().stream().filter(copy -> copy.operation.confirmed).count();
    }

    /** A single broker delivers before a message is durable. A confirm or a completed acknowledgement proves that it is. */
    private boolean mayHaveVanished(Copy copy) {
        return copy.id < firstIdAfterSingleCrash
                && !copy.operation.confirmed
                && copy.operation.copies.stream().allMatch(each -> each.removedIn == Integer.MAX_VALUE);
    }
}
