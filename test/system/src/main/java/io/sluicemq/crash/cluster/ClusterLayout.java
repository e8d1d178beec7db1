package io.sluicemq.crash.cluster;

import java.util.List;

/** The clusters that the campaigns run. */
enum ClusterLayout {
    THREE,
    /** Five nodes with mutual TLS. */
    FIVE_TLS;

    List<String> nodes() {
        return this == THREE ? List.of("a", "b", "c") : List.of("a", "b", "c", "d", "e");
    }
}
