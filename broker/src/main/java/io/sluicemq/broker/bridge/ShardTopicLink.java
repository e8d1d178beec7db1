package io.sluicemq.broker.bridge;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.bridge.BridgeConsumerSpec;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.bridge.InboundStream;
import io.sluicemq.api.message.AddressScope;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.admission.CapacityOverdraft;
import io.sluicemq.broker.admission.MulticastAccounts;
import io.sluicemq.broker.admission.credit.CreditReservation;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.MatchingLimitException;
import io.sluicemq.broker.routing.MessageRouter;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.vhost.VirtualHost;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The part of a data connection that serves local queues. It relays the announcements of both shards, and routes each
 * of the peer's messages to the local queues only, because the peer has served the shared ones.
 *
 * <p>All topics share the link, so no message waits here. A message for a full account overdraws it, and the peer
 * blocks the account's producers until it has capacity again. Until the peer confirms that, such transfers stay
 * unsettled, so that the limit of its link queue bounds the excess. Owned by the session's loop.
 */
@LoopOwned
final class ShardTopicLink implements InboundStream, SessionBridgeOperations.Resource {

    private static final byte[] ACKNOWLEDGEMENT = {};

    private final BridgeSession session;
    private final VirtualHost host;
    private final Loop loop;
    private final Loop home;
    private final Consumer<byte[]> output;
    private final String description;
    private final BindingAnnouncer.Peer announcer;
    private final BindingMirror mirror;
    private final MessageRouter<QueueProxy> router = new MessageRouter<>();
    private final OverdrawnAccounts full;
    private final List<Completion> unsettled = new ArrayList<>();
    private int unconfirmedGates;

    ShardTopicLink(BridgeSession session, BindingAnnouncer bindings, BridgeQueueSpec spec, Consumer<byte[]> output,
            Runnable onRetained) {
        this.session = session;
        this.host = session.host();
        this.loop = session.loop();
        this.home = host.home().loop;
        this.output = output;
        this.description = "shard " + spec.link().substring(BridgeConsumerSpec.SHARD_PREFIX.length());
        this.announcer = bindings.new Peer(this::send);
        this.full = new OverdrawnAccounts(
                loop, description, account -> loop.send(home, () -> announcer.unblock(account)));
        this.mirror = new BindingMirror(session, spec, () -> home.send(loop, onRetained));
        loop.send(home, announcer::open);
    }

    private void send(byte[] batch) {
        home.send(loop, () -> output.accept(batch));
    }

    void declareQueue(CrossLoopCallback<@Nullable Void> response) {
        loop.send(home, () -> response.complete(home, mirror.open(), null));
    }

    /** @throws IllegalArgumentException if the batch is malformed */
    void onAnnouncement(byte[] batch) {
        List<TopologyRecord> records = new ArrayList<>();
        try {
            for (ByteBuffer in = ByteBuffer.wrap(batch); in.hasRemaining();) {
                int length = in.getInt();
                records.add(TopologyRecord.decode(in.slice(in.position(), length)));
                in.position(in.position() + length);
            }
        } catch (MalformedRecordException | BufferUnderflowException | IndexOutOfBoundsException e) {
            throw new IllegalArgumentException("malformed announcement of bindings", e);
        }
        loop.send(home, records.isEmpty() ? announcer::onAcknowledged : () -> {
            var _ = mirror.open(); // the link reports a failure when it attaches
            records.forEach(mirror::apply);
            send(ACKNOWLEDGEMENT);
        });
    }

    @Override
    public void publish(Message message, long number, Completion completion, Producer producer) {
        CreditReservation.spendUnreserved(producer);
        RoutingResult route = route(message);
        if (route.size() > 0) {
            completion.addPending();
            Publish publish = new Publish(completion);
            // Without a producer, a subscriber that falls behind cannot throttle the link.
            session.producers().publishRouted(
                    message, route, MulticastAccounts.of(host, message), publish, null, false);
            publish.seal();
        }
    }

    private RoutingResult route(Message message) {
        List<String> unstored = message.hiddenKeys(); // see BindingMirror.topicsOf
        if (!unstored.isEmpty()) {
            boolean multicast = !unstored.getFirst().equals(AddressScope.NONE.name())
                    && !unstored.getFirst().equals(AddressScope.ANYCAST.name());
            message.scope(AddressScope.of(false, multicast)).hiddenKeys(unstored.subList(1, unstored.size()));
        }
        RoutingTable<QueueProxy> table = host.table();
        try {
            if (table.exchange(message.exchange()) instanceof Exchange<QueueProxy> exchange) {
                router.route(table, host.rules(), exchange, message);
            }
            RoutingResult route = RoutingResult.of(router.targets(), BindingAnnouncer::isLocal);
            return route.isSelective() ? route.forMessage(message, "") : route;
        } catch (MatchingLimitException e) {
            session.context().metrics.limitExceeded("message to exchange '" + message.exchange() + "' in vhost '"
                    + host.name() + "' over the matching work limit, published on " + description);
            return RoutingResult.EMPTY;
        } finally {
            router.targets().clear();
            message.hiddenKeys(List.of());
        }
    }

    private void onGateClosed() {
        if (--unconfirmedGates == 0) {
            List<Completion> transfers = List.copyOf(unsettled);
            unsettled.clear();
            transfers.forEach(transfer -> transfer.succeed(loop));
        }
    }

    @Override
    public void close() {
        full.close();
        loop.send(home, () -> {
            announcer.close();
            mirror.close();
        });
    }

    private final class Publish extends Completion implements CapacityOverdraft {

        private final Completion transfer;
        private boolean overdrew;

        Publish(Completion transfer) {
            super(session.loop());
            this.transfer = transfer;
        }

        @Override
        public void onOverdrawn(CapacityAccount account) {
            overdrew = true;
            if (full.add(account)) {
                unconfirmedGates++;
                String reason = OverdrawnAccounts.describe(account);
                loop.send(home, () -> announcer.block(
                        account, reason, () -> home.send(loop, ShardTopicLink.this::onGateClosed)));
            }
        }

        @Override
        protected void complete(@Nullable BrokerError error) {
            // One subscriber's length limit may have rejected it; sending it again would duplicate it elsewhere.
            if (overdrew && unconfirmedGates > 0) {
                unsettled.add(transfer);
            } else {
                transfer.succeed(loop);
            }
        }
    }
}
