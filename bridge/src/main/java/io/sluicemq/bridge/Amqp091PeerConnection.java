package io.sluicemq.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.link.Amqp091LinkClient;
import io.sluicemq.api.link.LinkConfig;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Share;
import io.sluicemq.protocol.amqp10.OutboundLogin;
import io.sluicemq.protocol.amqp10.peer.PeerAttachment;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Presents an AMQP 0-9-1 connection to the link engine as a connection to RabbitMQ, with a channel per attachment. */
@LoopOwned
final class Amqp091PeerConnection extends SessionPeerConnection implements Amqp091LinkClient.ConnectionListener {

    final Amqp091LinkClient client;
    final Share memory;
    final Set<Amqp091PeerAttachment> attachments = new LinkedHashSet<>();

    /** The senders whose next body is large. Only the first may have its body on the heap. */
    final ArrayDeque<Amqp091PeerSender> largeSenders = new ArrayDeque<>(0);

    /** The receivers whose large body waits for disk space, with the reason. All later frames wait behind that body. */
    final SequencedMap<Amqp091PeerReceiver, String> journalWaits = new LinkedHashMap<>(0);
    /** RabbitMQ reveals its own limit only when a message exceeds it. */
    private long maxBodyBytes;

    private Amqp091LinkClient.@Nullable Connection remote;

    Amqp091PeerConnection(LinkedPeer peer, LinkConfig config, UserPrincipal user) {
        super(peer, config, user);
        this.client = requireNonNull(peer.environment().amqp091());
        this.memory = client.memory(config.virtualHost());
        this.maxBodyBytes = client.maxBodyBytes(memory);
    }

    long maxBodyBytes() {
        return maxBodyBytes;
    }

    void limitBodies(long bytes) {
        maxBodyBytes = Math.min(maxBodyBytes, bytes);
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
        connect(config.virtualHost(), this::start);
    }

    @Override
    void openAttachment(PeerAttachment.Handler handler) {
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
    public void onClosed(String reason, boolean refused) {
        end(refused ? OutboundLogin.FAILURE_PREFIX + "the peer refused the login: " + reason : reason, refused);
    }

    @Override
    void release() {
        List.copyOf(attachments).forEach(attachment -> attachment.close(null));
        requireNonNull(remote).close();
    }
}
