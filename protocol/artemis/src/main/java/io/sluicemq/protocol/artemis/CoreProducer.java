package io.sluicemq.protocol.artemis;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.ProducerCredits;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.Route;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.message.CoreHeader;
import io.sluicemq.protocol.common.ClientError;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.connection.ConnectionReport;
import io.sluicemq.protocol.common.connection.ParkingProducer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A session's sends to one address, which is the scope of Core credit. Clients never return credit, so it reserves no
 * capacity: credit is withheld while the address is full, and admission control enforces the limit.
 */
@LoopOwned
final class CoreProducer extends ParkingProducer {
    private final CoreSession session;
    private final CoreConnection connection;
    private final String address;
    private final @Nullable JmsDestination prefixed;
    private final boolean generated;
    private final boolean management;
    private final CapacityProbe probe;

    private byte routingType = CoreHeader.UNSPECIFIED;
    private @Nullable Route route;
    private int lastMessageBytes = 1;
    private int owedBytes;
    private boolean closing;

    /** Whether a send without a response found the address full. The next credit reports that. */
    private boolean rejected;

    CoreProducer(CoreSession session, String address) {
        super(session.connection, FlowSupport.CREDIT);
        this.session = session;
        this.connection = session.connection;
        this.address = address;
        this.prefixed = connection.names().parseAddress(address);
        this.generated = CoreNames.isGenerated(CoreNames.withoutPrefix(address));
        this.management = CoreNames.isManagementAddress(address);
        this.probe = new CapacityProbe();
    }

    String address() {
        return address;
    }

    /** Returns the destination of the next message, or null if the caller must {@link #openRoute} first. */
    @Nullable
    PublishDestination route(byte type) {
        if (route == null || type != routingType || generated || !route.isValid()) {
            routingType = type;
            route = connection.session().addresses().route(destination());
        }
        return route.isValid() && !management ? route.current() : null;
    }

    /** Creates the missing queue of the latest {@link #route}, or reports why there is none. */
    void openRoute(Callback<Route> callback) {
        connection.session().addresses().openRoute(destination(), connection.settings().autoCreateQueues(), callback);
    }

    private Destination destination() {
        return connection.names().destinationOf(address, prefixed, routingType);
    }

    PublishResult send(Message message, @Nullable Completion completion) {
        lastMessageBytes = message.sizeBytes();
        PublishResult result =
                publish(message, completion, session.transaction.includesSends() ? session.transaction : null);
        if (connection.inbound().hasAlarm()) {
            connection.inbound().onPublishedDuringAlarm(message.sizeBytes(), connection.settings().windowBytes());
        }
        return result;
    }

    /** Logs the failure of a send for which the client requested no response. */
    void onUnreportedFailure(CoreError error) {
        rejected |= error.code() == CoreError.ADDRESS_FULL;
        connection.log().log(LogEvent.SESSION_ERROR, "Dropped an asynchronous send of {}: {}", description(),
                error.text());
    }

    // ---- credit

    void requestCredit(int bytes) {
        owedBytes = (int) Math.min(Integer.MAX_VALUE, (long) owedBytes + bytes);
        grantIfPossible();
    }

    private void grantIfPossible() {
        if (owedBytes == 0 || !isFlowActive() || !isOpen() || probe.isWaiting()) {
            return;
        }
        // The commit of a session that also consumes may be what frees the capacity.
        boolean exempt = session.transaction.includesSends() && session.consumes();
        PublishDestination destination = exempt ? null : route(routingType);
        if (destination == null || probe.hasCapacity(destination)) {
            grant();
        }
    }

    /** Grants all requested credit, because a client with too little credit waits without asking again. */
    void grant() {
        if (owedBytes > 0 && isOpen()) {
            session.packet(rejected ? PacketType.FAIL_CREDITS : PacketType.CREDITS).int32(owedBytes)
                    .simpleString(address).end();
            session.sends.onCreditGranted(address, rejected);
            owedBytes = 0;
            rejected = false;
        }
    }

    @Override
    protected void onFlowChanged(boolean active) {
        if (active) {
            loop().execute(this::grantIfPossible); // admission control may be in progress
        }
    }

    @Override
    protected void onParkedDrained() {
        loop().execute(session.sends::checkComplete);
    }

    boolean isIdle() {
        return owedBytes == 0 && isFlowActive() && !probe.isWaiting();
    }

    String blockedOn() {
        if (parkedMessages() == 0 && probe.credit() instanceof ProducerCredits credits) {
            BlockedReason reason = credits.blockedReason();
            return reason == null ? "credit for '" + address + "'" : ConnectionReport.blockedOn(reason);
        }
        return ConnectionReport.blockedOn(this);
    }

    void end() {
        release();
        probe.cancel();
    }

    @Override
    protected boolean isOpen() {
        return session.isOpen() && !closing;
    }

    @Override
    protected void close(BrokerError error) {
        closing = true;
        connection.failLater(ClientError.of(error).description());
    }

    @Override
    public void onRejected(BrokerError error) {
        onUnreportedFailure(CoreError.of(error));
    }

    @Override
    public String description() {
        return "session " + session.options.channel();
    }

    /** Waits at the address for the capacity of one message, and releases that capacity immediately. */
    private final class CapacityProbe extends Producer implements ProducerCredits.Listener {
        CapacityProbe() {
            super(connection.loop());
        }

        /** If the result is false, the credit is granted later. */
        boolean hasCapacity(PublishDestination to) {
            String key = Objects.requireNonNullElse(to.routingKey(), "");
            if (connection.session().producers().openCredit(to.exchange(), key, this, this).request(1, lastMessageBytes)
                    > 0) {
                cancel();
            }
            return !isWaiting();
        }

        boolean isWaiting() {
            return credit() != null;
        }

        void cancel() {
            if (credit() instanceof ProducerCredits credits) {
                credits.close();
            }
        }

        @Override
        public void onGranted(int messages) {
            cancel();
            grant();
        }

        @Override
        public String description() {
            return CoreProducer.this.description();
        }

        // The probe neither keeps credit nor publishes.

        @Override
        public void onRevoked(int messages) {}

        @Override
        protected void onParkedChanged() {}

        @Override
        public void onRejected(BrokerError error) {}

        @Override
        protected void onThrottleChanged(boolean throttled) {}
    }
}
