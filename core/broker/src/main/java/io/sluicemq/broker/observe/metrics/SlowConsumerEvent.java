package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.AddressView.ConsumerLag;
import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Describes a consumer or offline subscription that has become slow or is no longer slow.
 *
 * @param client the identity of the connection; null for an offline subscription
 * @param tag the consumer tag; empty for an offline subscription
 * @param exceeded descriptions of the exceeded thresholds; empty if it is no longer slow
 * @param sinceMillis how long it has been slow
 * @param others the number of other consumers of the queue
 */
public record SlowConsumerEvent(
        String queue, String virtualHost, @Nullable ConnectionIdentity client, String tag,
        SlowConsumerSettings settings, ConsumerLag lag, List<String> exceeded, long sinceMillis, int others) {

    /** The action taken. The constant names are exported as metric labels. */
    public enum Action {
        /** The consumer is only reported. */
        NONE,
        DISCONNECT,
        /** The durable subscription is kept because {@code delete-persistent} is not set. */
        DISCONNECT_AND_KEEP,
        /** The queue's producers are blocked. */
        BLOCK,
        /** The offline subscription is deleted. */
        DELETE,
        /** The offline subscription is kept because {@code delete-persistent} is not set. */
        KEEP,
        /** The offline subscription is kept because its owner is connected. */
        KEEP_FOR_OWNER
    }

    /** The reason a consumer or subscription is no longer slow. */
    public enum EndReason {
        /** It caught up or was stopped by its client. */
        RECOVERED,
        REMOVED,
        CONSUMER_ATTACHED,
        SETTINGS_CHANGED
    }
}
