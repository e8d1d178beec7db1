package io.sluicemq.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.link.LinkConfig;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.peer.PeerAttachment;
import io.sluicemq.protocol.amqp10.peer.PeerConnection;
import io.sluicemq.protocol.amqp10.terminus.Amqp10Error;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Open;
import org.jspecify.annotations.Nullable;

/** Presents a virtual host of this broker to the link engine as the destination of a shovel. */
@LoopOwned
final class LocalPeerConnection implements PeerConnection, SessionListener {

    final Set<LocalPeerSender> attachments = new LinkedHashSet<>();

    private final LinkedPeer peer;
    private final LinkConfig config;
    private final UserPrincipal user;
    /** The session of the source, and then that of the destination. */
    private final List<BrokerSession> sessions = new ArrayList<>(2);
    private boolean closed;

    LocalPeerConnection(LinkedPeer peer, LinkConfig config, UserPrincipal user) {
        this.peer = peer;
        this.config = config;
        this.user = user;
    }

    void open() {
        connect(config.virtualHost(), source -> connect(requireNonNull(config.peer().virtualHost()), _ -> {
            peer.onSession(source);
            // A shovel's addresses and outcomes are those of RabbitMQ.
            peer.onOpened(this, new Open().setProperties(Map.of(Symbol.valueOf("product"), "RabbitMQ")));
        }));
    }

    private void connect(String virtualHost, Consumer<BrokerSession> then) {
        var spec = new Broker.SessionSpec(virtualHost, user, peer.entry().label(), "AMQP 0-9-1", "SluiceMQ", this);
        peer.environment().broker().connect(spec, peer.loop(), Callback.of(opened -> {
            sessions.add(opened);
            if (closed) {
                closeSessions();
            } else {
                then.accept(opened);
            }
        }, error -> close(Amqp10Error.of(error).toCondition())));
    }

    @Override
    public void attach(Attach request, PeerAttachment.Handler handler) {
        if (closed) {
            handler.onEnded(null);
        } else {
            LocalPeerSender attachment = new LocalPeerSender(this, (RouteSender) handler, sessions.getLast());
            attachments.add(attachment);
            attachment.open(requireNonNull(config.shovel()));
        }
    }

    @Override
    public int maxFrameBytes() {
        return Integer.MAX_VALUE;
    }

    @Override
    public void close(@Nullable ErrorCondition error) {
        end(error == null ? "the connection was closed" : RouteAttachment.describe(error), error != null);
    }

    @Override
    public void onCloseRequested(String reason) {
        end(reason, false);
    }

    private void end(String reason, boolean refused) {
        if (!closed) {
            closed = true;
            peer.onClosed(reason, refused, this::closeSessions);
            List.copyOf(attachments).forEach(attachment -> attachment.close(null));
        }
    }

    private void closeSessions() {
        while (!sessions.isEmpty()) {
            BrokerSession session = sessions.removeLast();
            session.producers().abortBlockedPublishes();
            session.close(Callback.always(() -> {}));
        }
    }

    // An alarm parks the messages in transit, and the source dispatches no more until they are stored.

    @Override
    public void onResourceAlarm(String reason) {}

    @Override
    public void onResourceAlarmCleared() {}
}
