package io.sluicemq.api.diagnosis;

import io.sluicemq.api.link.LinkStatus;
import java.util.List;

/** The topology, the recent traffic and the consumers of all queues. Immutable. */
public interface FlowSnapshot {

    /**
     * Computes the verdict from nothing but this snapshot and the links. It works on the calling thread, in time
     * proportional to the queues, so do not call it on an event loop.
     */
    Verdict diagnose(List<LinkStatus> links);
}
