package io.sluicemq.adminapi.message;

/** The number of queues that have received a message. */
public record PublishOutcome(boolean routed, long queues) {

    public static PublishOutcome of(int queues) {
        return new PublishOutcome(queues > 0, queues);
    }
}
