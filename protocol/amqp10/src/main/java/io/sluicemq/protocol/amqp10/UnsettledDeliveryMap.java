package io.sluicemq.protocol.amqp10;

import io.sluicemq.protocol.common.consumer.UnackedDeliveries;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A session's unsettled deliveries by delivery-id, an increasing serial number (§2.8.10, RFC 1982). Not thread-safe. */
final class UnsettledDeliveryMap<T> {

    private final UnackedDeliveries<T, @Nullable Void> entries = new UnackedDeliveries<>();
    private long latest;

    int size() {
        return entries.size();
    }

    /** Expands a recent 32-bit ID to its 64-bit sequence number. */
    private long unwrap(int id) {
        return latest + (id - (int) latest);
    }

    /** The ID must be greater than all IDs added before. */
    void add(int id, T entry) {
        latest = unwrap(id);
        entries.add(latest, entry, null);
    }

    /** Returns the delivery, or null if absent. */
    @Nullable
    T get(int id) {
        return entries.get(unwrap(id));
    }

    /** Returns the removed delivery, or null if absent. */
    @Nullable
    T remove(int id) {
        return entries.remove(unwrap(id));
    }

    /** Visits an inclusive ID range. The action may remove entries; entries that it adds are not visited. */
    void forEach(int first, int last, Consumer<T> action) {
        entries.forEach(unwrap(first), unwrap(last), (_, entry, _) -> action.accept(entry));
    }

    /** Visits all entries. The action may remove entries; entries that it adds are not visited. */
    void forEach(Consumer<T> action) {
        entries.forEach(Long.MIN_VALUE, Long.MAX_VALUE, (_, entry, _) -> action.accept(entry));
    }
}
