package io.sluicemq.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.link.Amqp091LinkClient;
import io.sluicemq.api.link.LinkConfig;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Share;
import io.sluicemq.protocol.amqp10.OutboundLogin;
import io.sluicemq.protocol.amqp10.peer.PeerAttachment;
import io.sluicemq.protocol.amqp10.peer.PeerConnection;
import io.sluicemq.protocol.amqp10.terminus.Amqp10Error;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Open;
import org.jspecify.annotations.Nullable;

/** Presents an AMQP 0-9-1 connection to the link engine as a connection to RabbitMQ, with a channel per attachment. */
@LoopOwned
final class Amqp091PeerConnection implements PeerConnection, Amqp091LinkClient.ConnectionListener, SessionListener {

    final LinkedPeer peer;
    final Amqp091LinkClient client;
    final Share memory;
    final Set<Amqp091PeerAttachment> attachments = new LinkedHashSet<>();

    /** The senders whose next body is large. Only the first may have its body on the heap. */
    final ArrayDeque<Amqp091PeerSender> largeSenders = new ArrayDeque<>(0);

    /** The receivers whose large body waits for disk space, with the reason. All later frames wait behind that body. */
    final SequencedMap<Amqp091PeerReceiver, String> journalWaits = new LinkedHashMap<>(0);
    /** RabbitMQ reveals its own limit only when a message exceeds it. */
    long maxBodyBytes;

    private final LinkConfig config;
    private final UserPrincipal user;
    private Amqp091LinkClient.@Nullable Connection remote;
    private @Nullable BrokerSession session;
    private boolean closed;

    Amqp091PeerConnection(LinkedPeer peer, LinkConfig config, UserPrincipal user) {
        this.peer = peer;
        this.config = config;
        this.user = user;
        this.client = requireNonNull(peer.environment().amqp091());
        this.memory = client.memory(config.virtualHost());
        this.maxBodyBytes = client.maxBodyBytes(memory);
    }

    /** @param reason null ends the wait */
    void setJournalWait(Amqp091PeerReceiver receiver, @Nullable String reason) {
        if (!Objects.equals(reason, journalWaits.get(receiver))) {
            journalWaits.compute(receiver, (_, _) -> reason);
            attachments.forEach(Amqp091PeerAttachment::refreshState);
        }
    }

    void open(LinkUrl url) {
        remote = client.connect(url, config.peer(), peer.entry().label(), memory, peer.loop(), this);
    }

    @Override
    public void onOpened() {
        var spec = new Broker.SessionSpec(config.virtualHost(), user, peer.entry().label(), "AMQP 0-9-1", "SluiceMQ",
                this);
        peer.environment().broker().connect(spec, peer.loop(), Callback.of(opened -> {
            session = opened;
            if (closed) {
                closeSession();
            } else {
                peer.onSession(opened);
                peer.onOpened(this, new Open().setProperties(Map.of(Symbol.valueOf("product"), "RabbitMQ")));
            }
        }, error -> close(Amqp10Error.of(error).toCondition())));
    }

    @Override
    public void attach(Attach request, PeerAttachment.Handler handler) {
        if (closed) {
            handler.onEnded(null);
            return;
        }
        Amqp091PeerAttachment attachment = handler instanceof RouteSender sender
                ? new Amqp091PeerSender(this, sender)
                : new Amqp091PeerReceiver(this, (RouteReceiver) handler);
        attachments.add(attachment);
        attachment.open(requireNonNull(remote).openChannel(attachment));
    }

    @Override
    public int maxFrameBytes() {
        return 128 << 10; // RabbitMQ's default
    }

    @Override
    public void close(@Nullable ErrorCondition error) {
        end(error == null ? "the connection was closed" : RouteAttachment.describe(error), error != null);
    }

    @Override
    public void onClosed(String reason, boolean refused) {
        end(refused ? OutboundLogin.FAILURE_PREFIX + "the peer refused the login: " + reason : reason, refused);
    }

    @Override
    public void onCloseRequested(String reason) {
        end(reason, false);
    }

    private void end(String reason, boolean refused) {
        if (!closed) {
            closed = true;
            peer.onClosed(reason, refused, this::closeSession);
            List.copyOf(attachments).forEach(attachment -> attachment.close(null));
            requireNonNull(remote).close();
        }
    }

    private void closeSession() {
        if (session != null) {
            session.producers().abortBlockedPublishes();
            session.close(Callback.always(() -> {}));
        }
    }

    // An alarm parks the messages in transit, and the peer sends no more until they are acknowledged.

    @Override
    public void onResourceAlarm(String reason) {}

    @Override
    public void onResourceAlarmCleared() {}
}
