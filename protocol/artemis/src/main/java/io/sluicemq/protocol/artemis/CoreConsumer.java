package io.sluicemq.protocol.artemis;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.OutgoingCoreMessage;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.connection.FramedBody;
import io.sluicemq.protocol.common.consumer.CreditedConsumer;
import io.sluicemq.protocol.common.consumer.UnackedDeliveries;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A consumer or browser. Its credit counts packet bytes and may become negative, so one byte permits a message. */
@LoopOwned
final class CoreConsumer extends CreditedConsumer {
    /** The longest wait of a forced delivery for credit, which the client sends from another thread. */
    private static final long CREDIT_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    final boolean browses;

    private final CoreSession session;
    private final CoreConnection connection;
    private final long id;
    private final UnackedDeliveries<Delivery, CoreConsumer> unacked = new UnackedDeliveries<>();

    // The route of the latest message, and its encoded address.
    private @Nullable String exchange;
    private @Nullable String routingKey;
    private byte[] address = {0};

    private long forcedSequence;
    private boolean forcing;
    private Loop.@Nullable Timer creditWait;

    CoreConsumer(CoreSession session, long id, boolean browses) {
        super(session.connection);
        this.session = session;
        this.connection = session.connection;
        this.id = id;
        this.browses = browses;
    }

    /** Adds credit in bytes; -1 removes the limit and 0 withdraws all credit. */
    void onCredit(int bytes) {
        if (bytes == 0) {
            setCredit(UNLIMITED, 0);
            recall(session.begin(CoreSession.NO_RESPONSE));
        } else {
            setCredit(UNLIMITED, bytes < 0 ? UNLIMITED : byteCredit() + bytes);
        }
        if (creditWait != null && byteCredit() > 0) {
            creditWait.cancel();
            creditWait = null;
            drainForMarker();
        }
    }

    @Override
    protected boolean hasUnprocessedDeliveries() {
        return byteCredit() < 0;
    }

    /** Sends the available messages and then a marker, from which the client concludes that there are no more. */
    void forceDelivery(long sequence) {
        forcedSequence = sequence;
        if (!forcing) {
            forcing = true;
            drainForMarker();
        }
    }

    private void drainForMarker() {
        long sequence = forcedSequence;
        drain(() -> {
            if (sequence != forcedSequence) {
                drainForMarker();
            } else if (byteCredit() > 0 || isEnded()) {
                sendMarker();
            } else {
                creditWait = connection.loop().schedule(CREDIT_WAIT_NANOS, this::sendMarker);
            }
        });
    }

    private void sendMarker() {
        forcing = false;
        creditWait = null;
        if (!isEnded()) {
            OutgoingCoreMessage.endMarker(connection.dialect(), forcedSequence)
                    .write(connection.writer(), session.options.channel(), id, 0, address, 0);
        }
    }

    @Override
    protected long send(Delivery delivery) {
        Message message = delivery.message();
        if (!message.exchange().equals(exchange) || !message.routingKey().equals(routingKey)) {
            exchange = message.exchange();
            routingKey = message.routingKey();
            String name = connection.names().addressOf(JmsDestination.ofRoute(exchange, routingKey));
            address = new PacketWriter().nullableSimpleString(name).toBytes();
        }
        OutgoingCoreMessage outgoing = OutgoingCoreMessage.of(
                message, delivery.expiresAtMillis(), connection.dialect(), session.options.largeMessageBytes());
        long messageId = connection.nextMessageId();
        int count = 1 + Math.max(delivery.deliveryCount(), delivery.redelivered() ? 1 : 0);
        long bytes = outgoing.write(connection.writer(), session.options.channel(), id, messageId, address, count);
        if (outgoing.large()) {
            FramedBody chunks = outgoing.continuations(session.options.channel(), id);
            connection.write(chunks);
            bytes += chunks.length();
        }
        if (!delivery.settled()) {
            delivery.releaseMessage();
            if (session.options.preAcknowledge()) {
                connection.settleLater(delivery, Outcome.ACCEPTED);
            } else {
                unacked.add(messageId, delivery, this);
            }
        }
        return bytes;
    }

    // ---- settlement

    int unackedCount() {
        return unacked.size();
    }

    /** Removes a delivery and, if {@code cumulative}, all earlier ones. An unknown ID removes nothing. */
    void take(long messageId, boolean cumulative, Consumer<Delivery> action) {
        if (unacked.contains(messageId)) {
            unacked.removeRange(cumulative ? Long.MIN_VALUE : messageId, messageId,
                    (_, delivery, _) -> action.accept(delivery));
        }
    }

    /** Returns all unacknowledged deliveries to the queue. */
    void requeue(Outcome oldest, Outcome others) {
        int afterOldest = unacked.size() - 1;
        unacked.removeUpTo(Long.MAX_VALUE,
                (_, delivery, _) -> delivery.settle(unacked.size() == afterOldest ? oldest : others));
    }

    // ---- closing by the broker

    @Override
    protected void onCancelledByBroker(String reason) {
        disconnect(reason);
    }

    @Override
    protected void onTooSlow(DisconnectScope scope) {
        if (scope == DisconnectScope.CONSUMER) {
            cancel(() -> disconnect(TOO_SLOW));
        } else {
            connection.failLater(TOO_SLOW);
        }
    }

    /** The client closes the consumer silently, so only a failed commit can report the reason. */
    private void disconnect(String reason) {
        if (session.isOpen()) {
            if (session.transaction.includesAcks() && (unacked.size() > 0 || reason.equals(TOO_SLOW))) {
                session.transaction.abort(reason);
            }
            session.consumers.remove(id, this);
            session.packet(PacketType.DISCONNECT_CONSUMER).int64(id).end();
        }
        requeue(Outcome.REQUEUED, Outcome.REQUEUED);
    }

    @Override
    public void onAckTimeout(String reason) {
        connection.failLater("acknowledgement timed out. " + reason);
    }
}
