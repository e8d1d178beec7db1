package io.sluicemq.simulation;

import java.util.List;

/** An exchange and routing key with the queues they should reach. */
record SimulatedDestination(String exchange, String key, List<QueueModel> queues) {

    /** Part of the ordering scope: 0-9-1 §4.7 guarantees order only through one exchange. */
    String path() {
        return exchange.isEmpty() ? "" : " by " + exchange;
    }
}
