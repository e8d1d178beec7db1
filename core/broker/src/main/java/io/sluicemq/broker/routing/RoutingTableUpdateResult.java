package io.sluicemq.broker.routing;

import java.util.List;

/** The result of a change to a {@link RoutingTable}. */
public sealed interface RoutingTableUpdateResult<Q> {

    /**
     * The change produced a new table.
     *
     * @param deletedExchanges in deletion order, including auto-delete exchanges that lost their last binding
     * @param removedBindings including those of deleted exchanges and queues
     */
    record Applied<Q>(RoutingTable<Q> table, List<Exchange<Q>> deletedExchanges, List<Binding> removedBindings)
            implements RoutingTableUpdateResult<Q> {

        Applied(RoutingTable<Q> table) {
            this(table, List.of(), List.of());
        }
    }

    /** The table was already in the requested state. */
    record Unchanged<Q>(RoutingTable<Q> table) implements RoutingTableUpdateResult<Q> {}

    /** The change is not allowed. */
    record Rejected<Q>(RoutingTableUpdateError reason) implements RoutingTableUpdateResult<Q> {}
}
