package io.sluicemq.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.Callback;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.bridge.HomeChannel;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.PresettledDelivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageEncoder;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageParser;
import io.sluicemq.protocol.amqp10.message.MalformedMessageException;
import io.sluicemq.protocol.amqp10.message.StoredMessageCodec;
import io.sluicemq.protocol.amqp10.peer.PeerReceiver;
import io.sluicemq.protocol.amqp10.peer.PeerSender;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Base64;
import java.util.List;
import java.util.function.Consumer;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.LinkError;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.SenderSettleMode;
import org.jspecify.annotations.Nullable;

/**
 * Carries the traffic of home queues on a data connection. Commands are lines of text in flow frames. The copies of all
 * queues share one pre-settled link per direction; the credit of each consumer bounds them, so the link never waits for
 * a queue. Any failure closes the connection, because a later copy would raise the mark above a missing one.
 */
@LoopOwned
final class HomeTransport implements HomeChannel.Transport {

    /** The source and target of the link. */
    static final String ADDRESS = BridgeQueueSpec.PREFIX + "home";

    private static final Symbol COMMANDS = LinkProperties.key("home-commands");
    private static final int MAX_LINE_CHARS = 16 << 20;
    private static final int CREDIT = 4096;

    private final BridgedPeer peer;
    private final HomeChannel channel;
    private final StringBuilder partialLine = new StringBuilder();
    private @Nullable CopySender sender;
    private boolean stopped;

    HomeTransport(BridgedPeer peer) {
        this.peer = peer;
        this.channel = peer.operations().openHomeChannel(peer.entry().name(), this);
    }

    void stop() {
        stopped = true;
        channel.close();
    }

    private void fail(Symbol condition, String reason) {
        if (!stopped) {
            stop();
            peer.connection().close(new ErrorCondition(condition, "home queues: " + reason));
        }
    }

    private void onEnded(@Nullable ErrorCondition error) {
        fail(LinkError.DETACH_FORCED, error == null ? "the link was closed" : RouteLink.describe(error));
    }

    @Override
    public void send(String queue, byte[] commands) {
        Base64.Encoder base64 = Base64.getEncoder();
        String line = base64.encodeToString(queue.getBytes(StandardCharsets.UTF_8)) + " "
                + base64.encodeToString(commands) + "\n";
        int step = peer.connection().maxFrameBytes() / 2;
        for (int from = 0; from < line.length(); from += step) {
            String part = line.substring(from, Math.min(line.length(), from + step));
            peer.connection().sendProperties(new LinkProperties().put(COMMANDS, part).map());
        }
    }

    void onProperties(LinkProperties properties) {
        if (!(properties.text(COMMANDS) instanceof String part)) {
            return;
        }
        partialLine.append(part);
        if (part.endsWith("\n")) {
            String line = partialLine.toString().stripTrailing();
            int space = Math.max(0, line.indexOf(' '));
            partialLine.setLength(0);
            try {
                channel.onCommands(
                        new String(Base64.getDecoder().decode(line.substring(0, space)), StandardCharsets.UTF_8),
                        Base64.getDecoder().decode(line.substring(space).strip()));
            } catch (IllegalArgumentException e) {
                fail(AmqpError.DECODE_ERROR, String.valueOf(e.getMessage()));
            }
        } else if (partialLine.length() > MAX_LINE_CHARS) {
            fail(AmqpError.RESOURCE_LIMIT_EXCEEDED, "the commands exceed " + MAX_LINE_CHARS + " characters");
        }
    }

    @Override
    public void send(Message copy, long expiresAtMillis) {
        if (sender == null) {
            sender = new CopySender();
            peer.connection().attach(attach(Role.SENDER).setInitialDeliveryCount(0), sender);
        }
        sender.unsent.add(new PresettledDelivery(copy, expiresAtMillis));
        sender.sendPermitted();
    }

    PeerReceiver.Handler newReceiver() {
        return new CopyReceiver();
    }

    private Attach attach(Role role) {
        return new Attach()
                .setName(peer.newLinkName())
                .setRole(role)
                .setSenderSettleMode(SenderSettleMode.SETTLED)
                .setSource(new Source().setAddress(ADDRESS))
                .setTarget(new Target().setAddress(ADDRESS));
    }

    /** The link's handler, and the source of deliveries whose limit the link sets. */
    private final class CopySender implements PeerSender.Handler, ConsumerHandle {

        private final ArrayDeque<PresettledDelivery> unsent = new ArrayDeque<>();
        private @Nullable PeerSender link;
        private long limit;
        private long sent;

        void sendPermitted() {
            while (link != null && sent < limit && !unsent.isEmpty()) {
                sent++;
                link.deliver(unsent.remove());
            }
        }

        @Override
        public void onAttach(PeerSender attached, Attach remote) {
            link = attached;
            attached.start(attach(Role.SENDER), ADDRESS, this);
        }

        @Override
        public void limit(long deliveries) {
            limit = deliveries;
            sendPermitted();
        }

        @Override
        public void encode(Delivery delivery, Amqp10MessageEncoder encoder) {
            StoredMessageCodec.encode(
                    delivery, delivery.message().path(), List.of(), peer.loop().currentTimeMillis(), encoder);
        }

        @Override
        public void onOutcome(Delivery delivery, @Nullable DeliveryState outcome) {
            delivery.message().releaseBody();
        }

        @Override
        public void onUnsent(Delivery delivery) {
            delivery.message().releaseBody();
        }

        @Override
        public void onEnded(@Nullable ErrorCondition error) {
            unsent.forEach(this::onUnsent);
            unsent.clear();
            HomeTransport.this.onEnded(error);
        }

        @Override
        public void onFlow(Flow flow) {}

        @Override
        public long dispatchLimit() {
            return Long.MAX_VALUE;
        }

        @Override
        public boolean sendsAllDispatched() {
            return true;
        }

        @Override
        public boolean convertsMessages() {
            return false;
        }

        @Override
        public boolean presettles(Delivery delivery) {
            return true;
        }

        @Override
        public long tag(Delivery delivery) {
            return 0;
        }

        @Override
        public void written(long bytes) {}

        @Override
        public void drain(Callback<@Nullable Void> callback) {
            callback.onSuccess(null);
        }

        @Override
        public void cancel(Callback<@Nullable Void> callback) {
            callback.onSuccess(null);
        }

        @Override
        public void grant(int messages) {
            throw new IllegalStateException("a link does not use shared credit");
        }

        @Override
        public void exclude(Delivery delivery, Callback<@Nullable Void> callback) {
            throw new IllegalStateException("a link holds no deliveries of an earlier consumer");
        }

        @Override
        public void pause(PauseReason pause) {
            throw new IllegalStateException("only its credit limits the link");
        }
    }

    private final class CopyReceiver implements PeerReceiver.Handler {

        private @Nullable PeerReceiver link;

        @Override
        public void onAttach(PeerReceiver attached, Attach remote) {
            link = attached;
            attached.start(attach(Role.RECEIVER), null);
            attached.updateCredit();
        }

        @Override
        public int creditChange(int credit, int messageBytes) {
            return credit > CREDIT / 2 ? 0 : CREDIT - credit;
        }

        @Override
        public void onCapacityChanged() {
            peer.loop().atIterationEnd(requireNonNull(link)::updateCredit);
        }

        @Override
        public boolean unwrapsBody(Amqp10MessageParser sections) {
            return StoredMessageCodec.wrapsBody(sections);
        }

        @Override
        public Message decode(Amqp10MessageParser parsed) throws MalformedMessageException {
            return peer.engine().codec().decode(parsed, List.of());
        }

        @Override
        public void onMessage(Message message, long tag, @Nullable Consumer<@Nullable DeliveryState> settlement) {
            try {
                channel.onCopy(message, requireNonNull(link).producer());
                link.updateCredit();
            } catch (IllegalArgumentException e) {
                fail(AmqpError.DECODE_ERROR, String.valueOf(e.getMessage()));
            }
        }

        @Override
        public void onInvalidMessage(ErrorCondition error, @Nullable Consumer<@Nullable DeliveryState> settlement) {
            onEnded(error);
        }

        @Override
        public void onEnded(@Nullable ErrorCondition error) {
            HomeTransport.this.onEnded(error);
        }

        @Override
        public void onFlow(Flow flow) {}

        @Override
        public void beforeFlow(Flow flow) {}
    }
}
