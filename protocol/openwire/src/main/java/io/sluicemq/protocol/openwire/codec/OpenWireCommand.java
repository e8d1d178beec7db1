package io.sluicemq.protocol.openwire.codec;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.session.XaId;
import io.sluicemq.base.KeyOrder;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.producer.StoredBody;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The fields of a client's command that the broker uses. */
public sealed interface OpenWireCommand {
    /** A command with its envelope. {@code sizeBytes} is the size of its frame. */
    record CommandEnvelope(int id, boolean responseRequired, int sizeBytes, OpenWireCommand command) {}

    /** Identifies a producer or consumer. Its connection ID is ignored, so a client cannot name another's objects. */
    record SessionMemberId(long session, long value) implements Comparable<SessionMemberId> {
        @Override
        public String toString() {
            return session + ":" + value;
        }

        @Override
        public int compareTo(SessionMemberId other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    sealed interface TransactionKey {}

    record LocalKey(long value) implements TransactionKey {}

    record XaKey(XaId xid) implements TransactionKey {}

    /**
     * A message ID in an acknowledgement.
     *
     * @param deliveryId the broker sequence ID with which the message was dispatched
     * @param fingerprint a hash of the producer's ID and sequence, which is the same on every connection
     */
    record MessageRef(long deliveryId, long fingerprint) {}

    /** In wire order. */
    enum AckType { DELIVERED, POISON, STANDARD, REDELIVERED, INDIVIDUAL, UNMATCHED, EXPIRED }

    /** In wire order. */
    enum TransactionStep {
        BEGIN, PREPARE, COMMIT_ONE_PHASE, COMMIT_TWO_PHASE, ROLLBACK, RECOVER, FORGET, END
    }

    record NegotiateWireFormat(int version, Map<String, @Nullable Object> options) implements OpenWireCommand {}

    record OpenConnection(
            String connectionId, String clientId, String password, String user, boolean faultTolerant,
            boolean reconnected)
            implements OpenWireCommand {}

    record AddSession(long session) implements OpenWireCommand {}

    record AddProducer(SessionMemberId id, @Nullable JmsDestination destination, int windowBytes)
            implements OpenWireCommand {}

    record AddConsumer(
            SessionMemberId id,
            boolean browser,
            JmsDestination destination,
            int prefetch,
            int maxPending,
            String selector,
            @Nullable String subscription,
            boolean noLocal,
            boolean exclusive,
            int priority,
            boolean network)
            implements OpenWireCommand {}

    /** @param type the {@link OpenWireType} of the ID */
    record RemoveResource(int type, SessionMemberId id, long lastDeliveredId) implements OpenWireCommand {}

    record ChangeDestination(JmsDestination destination, boolean add) implements OpenWireCommand {}

    record RemoveSubscription(String name) implements OpenWireCommand {}

    record ControlTransaction(@Nullable TransactionKey key, TransactionStep step) implements OpenWireCommand {}

    /**
     * @param payloadBytes the size of the content and the properties
     * @param refusal the size limit that made the broker discard the body, or null
     * @param denied the missing permission that made the broker discard the body, or null
     */
    record SendMessage(
            OpenWireHeader header, byte[] body, StoredBody stored, long payloadBytes, @Nullable String refusal,
            @Nullable BrokerError denied)
            implements OpenWireCommand {}

    record AcknowledgeMessages(
            @Nullable TransactionKey transaction,
            SessionMemberId consumer,
            AckType type,
            @Nullable MessageRef first,
            @Nullable MessageRef last,
            int count,
            @Nullable String poisonCause)
            implements OpenWireCommand {}

    /** @param timeoutMillis 0 to wait indefinitely; negative not to wait */
    record PullMessage(SessionMemberId consumer, long timeoutMillis) implements OpenWireCommand {}

    record SetPrefetch(SessionMemberId consumer, int prefetch) implements OpenWireCommand {}

    /** A command of which only the {@link OpenWireType} is decoded. */
    record UndecodedCommand(int type) implements OpenWireCommand {}
}
