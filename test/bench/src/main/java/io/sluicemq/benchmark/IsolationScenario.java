package io.sluicemq.benchmark;

import java.util.Locale;

/** The loads that run beside the bystander, in the order of execution. The last scenario leaves the disk full. */
enum IsolationScenario {
    ALONE("Alone", "none"),
    RECONNECT_STORM("Reconnect storm", "%,d logins/s"),
    FLOODING_PRODUCER("Flooding producer", "%,d msg/s"),
    STALLED_SUBSCRIBERS("Stalled subscribers", "%,d msg/s"),
    ABANDONED_QUEUE("Abandoned queue", "%,d MiB stored");

    final String title;
    private final String loadFormat;

    IsolationScenario(String title, String loadFormat) {
        this.title = title;
        this.loadFormat = loadFormat;
    }

    /** Describes what the broker did for the neighbour, from its operations before and after the measurement. */
    String describeLoad(long before, long after, double seconds) {
        return String.format(Locale.ROOT, loadFormat, this == ABANDONED_QUEUE
                ? after * IsolationNeighbour.ABANDONED_BYTES >> 20
                : Math.round((after - before) / seconds));
    }
}
