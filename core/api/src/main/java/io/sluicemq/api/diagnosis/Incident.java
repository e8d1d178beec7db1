package io.sluicemq.api.diagnosis;

import java.util.List;

/**
 * An unhealthy flow, at the queue or address where its first cause is.
 *
 * @param name a queue or, for {@link IncidentCause#UNROUTED}, the address to which the messages were sent
 * @param problem a short phrase for lists, such as {@code no consumer} or {@code bridge away blocked}
 * @param affected the first few other queues whose trouble has this cause
 */
public record Incident(
        String virtualHost, String name, IncidentCause cause, Symptom symptom, String problem, List<String> affected) {

    public boolean isAtQueue() {
        return cause != IncidentCause.UNROUTED;
    }
}
