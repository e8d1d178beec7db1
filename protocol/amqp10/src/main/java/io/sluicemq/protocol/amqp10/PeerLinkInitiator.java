package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.peer.PeerAttachment;
import io.sluicemq.protocol.amqp10.peer.PeerConnection;
import io.sluicemq.protocol.amqp10.peer.PeerReceiver;
import io.sluicemq.protocol.amqp10.peer.PeerSender;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Begin;
import org.apache.qpid.protonj2.types.transport.ConnectionError;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Open;
import org.apache.qpid.protonj2.types.transport.Role;
import org.jspecify.annotations.Nullable;

/**
 * Initiates sessions and links on a connection to another broker, and matches the peer's responses to them.
 *
 * <p>A session or link object is always created from the peer's frame. If that frame is a response, the object takes
 * the channel or handle reserved here and sends no response of its own.
 */
@LoopOwned
final class PeerLinkInitiator implements PeerConnection {

    /** An attach that the peer has not responded to. {@code session} is null until it is sent. */
    record Request(Attach attach, PeerAttachment.Handler handler, @Nullable Amqp10Session session) {}

    private static final int NONE = -1;

    private final Amqp10Connection connection;
    private final PeerConnection.Handler handler;
    private final BitSet channels = new BitSet();
    /** The sessions that this side initiated. Each side attaches only on its own sessions. */
    private final List<Amqp10Session> sessions = new ArrayList<>();
    private final ArrayDeque<Request> unsent = new ArrayDeque<>();
    private final Map<String, Request> sent = new LinkedHashMap<>();
    private int beginningChannel = NONE;
    private @Nullable String closeReason;
    private boolean refused;

    PeerLinkInitiator(Amqp10Connection connection, PeerConnection.Handler handler) {
        this.connection = connection;
        this.handler = handler;
    }

    void onOpened(Open remote) {
        handler.onOpened(this, remote);
    }

    @Override
    public void attach(Attach request, PeerAttachment.Handler link) {
        if (connection.running()) {
            unsent.add(new Request(request, link, null));
            sendRequests();
        } else {
            link.onEnded(null);
        }
    }

    private void beginSession() {
        if (beginningChannel == NONE) {
            beginningChannel = reserveChannel();
            connection.write(beginningChannel, Amqp10Session.newBegin(connection.options()));
        }
    }

    @Override
    public int maxFrameBytes() {
        return connection.peerFrameMax();
    }

    private void sendRequests() {
        while (!unsent.isEmpty() && beginningChannel == NONE && connection.running()) {
            Amqp10Session session = sessions.stream().filter(Amqp10Session::canInitiateLink).findFirst().orElse(null);
            if (session != null) {
                Request request = unsent.poll();
                sent.put(request.attach().getName(), new Request(request.attach(), request.handler(), session));
                connection.write(session.channel(), request.attach().setHandle(session.reserveHandle()));
            } else if (channels.nextClearBit(0) <= connection.channelMax()) {
                beginSession();
            } else {
                unsent.poll().handler().onEnded(
                        new ErrorCondition(AmqpError.RESOURCE_LIMIT_EXCEEDED, "the connection has too many links"));
            }
        }
    }

    private int reserveChannel() {
        int channel = channels.nextClearBit(0);
        channels.set(channel);
        return channel;
    }

    // ---- sessions

    boolean awaits(Begin response) {
        return response.getRemoteChannel() == beginningChannel;
    }

    /** Returns the local channel for the peer's begin frame. The two sides number their channels independently. */
    int localChannel(Begin begin) {
        return begin.hasRemoteChannel() ? beginningChannel : reserveChannel();
    }

    void onBegun(Amqp10Session session) {
        beginningChannel = NONE;
        sessions.add(session);
        sendRequests();
    }

    void onSessionEnded(Amqp10Session session) {
        sessions.remove(session);
        for (Request request : List.copyOf(sent.values())) {
            if (request.session() == session) {
                sent.remove(request.attach().getName());
                request.handler().onEnded(session.endError());
            }
        }
    }

    void freeChannel(int channel) {
        channels.clear(channel);
    }

    // ---- links

    /** Returns the request that the attach responds to, or null if the peer initiates the link. */
    @Nullable
    Request requestFor(Amqp10Session session, Attach attach) {
        Request request = sent.get(attach.getName());
        return request != null && request.session() == session && request.attach().getRole() != attach.getRole()
                ? request
                : null;
    }

    Amqp10Link newLink(Amqp10Session session, Attach attach, int handle, @Nullable Request request) {
        PeerAttachment.Handler known = request == null ? null : request.handler();
        Amqp10Link link = attach.getRole() == Role.SENDER
                ? new PeerProducerLink(session, attach, handle, (PeerReceiver.Handler) known)
                : new PeerConsumerLink(session, attach, handle, (PeerSender.Handler) known);
        if (request != null) {
            sent.remove(attach.getName());
            link.markInitiated();
        }
        return link;
    }

    /** Returns the handler for a link that the peer initiates, or refuses the link and returns null. */
    PeerAttachment.@Nullable Handler accept(Amqp10Link link, Attach request) {
        try {
            return handler.onAttach(request);
        } catch (Amqp10Exception e) {
            link.close(e.error());
            return null;
        }
    }

    // ---- shutdown

    @Override
    public void close(@Nullable ErrorCondition error) {
        if (connection.running()) {
            connection.closeWith(error);
        }
    }

    /** Records why the connection ends. The first error is the cause; {@code error} may be null. */
    void onError(@Nullable ErrorCondition error) {
        if (closeReason == null && error != null) {
            closeReason = Objects.requireNonNullElse(error.getDescription(), String.valueOf(error.getCondition()));
            refused = !ConnectionError.CONNECTION_FORCED.equals(error.getCondition());
            handler.onError(error);
        }
    }

    /** @param transportFailure null if the socket reported no error */
    void release(@Nullable String transportFailure, Runnable done) {
        String fallback = Objects.requireNonNullElse(transportFailure, "the connection was closed");
        handler.onClosed(Objects.requireNonNullElse(closeReason, fallback), refused,
                () -> connection.loop().execute(done));
        while (!unsent.isEmpty()) {
            unsent.poll().handler().onEnded(null);
        }
    }
}
