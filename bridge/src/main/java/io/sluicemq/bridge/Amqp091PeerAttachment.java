package io.sluicemq.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.link.Amqp091LinkClient;
import io.sluicemq.api.link.ShovelOptions;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.peer.PeerAttachment;
import io.sluicemq.protocol.amqp10.terminus.Amqp10Error;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.LinkError;
import org.jspecify.annotations.Nullable;

/** The life cycle of an attachment that is an AMQP 0-9-1 channel. */
@LoopOwned
abstract class Amqp091PeerAttachment implements PeerAttachment, Amqp091LinkClient.ChannelListener {

    final Amqp091PeerConnection connection;
    final LinkedPeer peer;
    final QueueRoute route;
    final Amqp091Address address;

    private final RouteAttachment handler;
    private Amqp091LinkClient.@Nullable Channel channel;

    Amqp091PeerAttachment(Amqp091PeerConnection connection, RouteAttachment handler) {
        this.connection = connection;
        this.handler = handler;
        this.peer = connection.peer;
        this.route = handler.route;
        this.address = Amqp091Address.parse(route.remoteAddress());
    }

    abstract void onOpened();

    abstract void release();

    final void open(Amqp091LinkClient.Channel opened) {
        channel = opened;
        if (address.queue() instanceof String queue) {
            if (peer.entry().shovel() instanceof ShovelOptions shovel && shovel.peerArguments() != null) {
                opened.declareIfMissing(queue, shovel.peerArguments());
            } else {
                opened.checkQueue(queue);
            }
        }
        then(this::onOpened);
    }

    final Amqp091LinkClient.Channel channel() {
        return requireNonNull(channel);
    }

    final void refreshState() {
        handler.schedule();
    }

    final boolean isOpen() {
        return connection.attachments.contains(this);
    }

    /** Runs a task after the channel's earlier requests, unless the attachment has ended by then. */
    final void then(Runnable task) {
        channel().then(() -> {
            if (isOpen()) {
                task.run();
            }
        });
    }

    @Override
    public void onFailed(String reason) {
        close(new ErrorCondition(LinkError.DETACH_FORCED, reason));
    }

    public final void onFailed(BrokerError error) {
        close(Amqp10Error.of(error).toCondition());
    }

    @Override
    public final void close(@Nullable ErrorCondition error) {
        if (connection.attachments.remove(this)) {
            release();
            channel().close();
            handler.onEnded(error);
        }
    }
}
