package io.sluicemq.broker.host;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.HeapSizeEstimator;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Charges one virtual host's queues, exchanges and bindings to topology memory, and remembers the holder of each.
 *
 * <p>A definition is charged to the connection that declared it, so one that leaks definitions is refused before the
 * other connections of its application. After a restart, a queue and its bindings are charged to that application, and
 * other definitions to an unknown application of the user.
 */
@LoopOwned
final class TopologyBudget {

    /** Identifies a queue, an exchange or an address. A {@link Binding} identifies itself. */
    record Named(Kind kind, String name) {}

    private record Charge(Holder holder, long bytes) {}

    private static final int JMS_MAX_PRIORITY = 9;
    private static final long PRIORITY_LEVEL_BYTES = 128;

    private final Share memory;
    private final Map<Object, Charge> charges = new MixedKeyMap<>();

    TopologyBudget(Share memory) {
        this.memory = memory;
    }

    static long bytesOf(QueueSpec spec, QueueOptions options) {
        return HeapSizeEstimator.ofQueue(spec, options.filter())
                + PRIORITY_LEVEL_BYTES * Math.max(0, options.maxPriority() - JMS_MAX_PRIORITY);
    }

    /** The table must contain the binding's source. */
    static long bytesOf(Binding binding, RoutingTable<?> table) {
        return HeapSizeEstimator.ofBinding(binding, table.typeOf(binding));
    }

    Share shareOf(Holder holder) {
        return memory.ledger().share(holder);
    }

    /** @param user null if it was not recorded */
    Holder recoveredHolder(@Nullable String user, String application) {
        return user == null || user.equals(BrokerQueueOwner.USER)
                ? memory.holder().user(user == null ? "" : user)
                : memory.holder().user(user).application(application);
    }

    /** Charges a new definition regardless of the limit. */
    void charge(Object definition, Holder holder, long bytes) {
        charges.put(definition, new Charge(holder, bytes));
        shareOf(holder).acquire(bytes);
    }

    /** Charges a recovered definition. May be called on the start-up thread. */
    void restore(Object definition, @Nullable String user, long bytes) {
        charge(definition, recoveredHolder(user, ""), bytes);
    }

    /** Charges a binding to the application of its queue, if both have the same user. */
    void restore(Binding binding, @Nullable String user, RoutingTable<QueueProxy> table, long bytes) {
        if (binding.kind() == Binding.Kind.QUEUE && table.queue(binding.destination()) instanceof QueueProxy queue
                && user != null && user.equals(queue.declaredBy())) {
            charge(binding, requireNonNull(queue.queue().holder().parent()), bytes);
        } else {
            restore(binding, user, bytes);
        }
    }

    /** Does nothing for a predeclared exchange, which is not charged. */
    void release(Object definition) {
        if (charges.remove(definition) instanceof Charge charge) {
            shareOf(charge.holder).release(charge.bytes);
        }
    }

    /** Returns the user to whom a definition is charged, or null. */
    @Nullable
    String userOf(Object definition) {
        return charges.get(definition) instanceof Charge charge ? charge.holder.nameOf(Holder.Kind.USER) : null;
    }
}
