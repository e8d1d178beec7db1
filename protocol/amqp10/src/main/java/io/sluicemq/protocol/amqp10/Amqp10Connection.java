package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.Callback;
import io.sluicemq.api.ConnectionDetails;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.ProtocolEngine;
import io.sluicemq.api.SessionListener;
import io.sluicemq.api.TransportConnection;
import io.sluicemq.api.UserPrincipal;
import io.sluicemq.api.connection.ConnectionLogger;
import io.sluicemq.api.connection.DeferredSettlementQueue;
import io.sluicemq.api.connection.OutputFlushListener;
import io.sluicemq.api.connection.OutputFlushNotifier;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.codec.Amqp10FrameReader;
import io.sluicemq.protocol.amqp10.codec.Amqp10FrameWriter;
import io.sluicemq.protocol.amqp10.codec.ErrorDescriptionTruncator;
import io.sluicemq.protocol.amqp10.codec.PerformativeCodec;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageParser;
import io.sluicemq.protocol.amqp10.peer.PeerConnection;
import io.sluicemq.protocol.amqp10.terminus.Amqp10Error;
import io.sluicemq.protocol.amqp10.terminus.TerminusResolver;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import org.apache.qpid.protonj2.buffer.ProtonBuffer;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Begin;
import org.apache.qpid.protonj2.types.transport.Close;
import org.apache.qpid.protonj2.types.transport.ConnectionError;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Open;
import org.apache.qpid.protonj2.types.transport.Performative;

/**
 * An AMQP 1.0 connection (part 2, §2.4). Dispatches frames to sessions and holds the state they share.
 *
 * <p>Invariants: nothing is written after {@link Phase#CLOSED}; the broker session is closed exactly once, after every
 * AMQP session has released its resources.
 */
@LoopOwned
final class Amqp10Connection implements ProtocolEngine, SessionListener {

    private enum Phase {
        HANDSHAKE,
        RUNNING,
        /** The broker sends its own close once all resources are released. */
        CLOSE_RECEIVED,
        CLOSE_SENT,
        /** Nothing more is read or written. */
        CLOSED
    }

    /** Memory limit for a connection's links: enough for about 30,000 small links. */
    private static final long MAX_LINK_BYTES = 32 << 20;

    /** The product name reported by Qpid JMS (checked up to version 2.7). */
    private static final String QPID_JMS = "QpidJMS";

    private final TransportConnection transport;
    private final Loop loop;
    private final Amqp10Options options;
    private final ResumableLinkRegistry links;
    private final Amqp10FrameReader frames;
    private final PerformativeCodec performatives = new PerformativeCodec();
    private final ConnectionHandshake handshake;
    private final OutputFlushNotifier windows;
    private final DeferredSettlementQueue lateSettlements;
    private final ConnectionLogger log;
    private final LinkOutputScheduler output;
    private final CrossLoopReadThrottle readThrottle;
    private final SuspendedProducerLinks suspendedLinks = new SuspendedProducerLinks(this);
    private final DetachedTermini detachedTermini = new DetachedTermini(this);
    private final AlarmReadThrottle alarmThrottle = new AlarmReadThrottle(this);
    private final LargeTransferTracker largeMessages = new LargeTransferTracker(this);
    private final LinkNameIndex linkNames = new LinkNameIndex();
    private final Amqp10MessageParser reader = new Amqp10MessageParser();

    private Phase phase = Phase.HANDSHAKE;
    private Loop.Timer timeout;
    private IdleTimeoutMonitor idleMonitor;
    private BrokerSession client;
    private PeerLinkInitiator initiator;
    private String container;
    private boolean treatsRollbackAsInDoubt;
    private TerminusResolver termini;
    private Amqp10TransactionRegistry transactions;
    private long peerFrameMax = Amqp10FrameReader.MIN_MAX_FRAME_SIZE;
    /** Indexed by the peer's channel number. */
    private Amqp10Session[] sessions = {};
    private int unreleasedSessions;
    private int peerChannelMax;
    private PostponedBegin postponed;
    private boolean releasing;
    private boolean clientClosing;
    private boolean resourcesLow;
    private String alarmReason = "";
    private Map<String, Object> remoteProperties = Map.of();
    /** The number of performatives in the current input batch. */
    private int commands;

    private int readPauses;
    private long partialBytes;
    private long linkBytes;

    /** A begin frame for a channel whose previous session is still ending. */
    private record PostponedBegin(int channel, Begin begin) {}

    Amqp10Connection(
            TransportConnection transport, Amqp10Options options, ResumableLinkRegistry links, ConnectionLogger log,
            Function<Amqp10Connection, ConnectionHandshake> handshakes) {
        this.transport = transport;
        this.loop = transport.loop();
        this.options = options;
        this.links = links;
        this.log = log;
        this.frames = new Amqp10FrameReader(Amqp10Handshake.FRAME_MAX);
        this.handshake = handshakes.apply(this);
        this.windows = new OutputFlushNotifier(transport);
        this.lateSettlements = new DeferredSettlementQueue(loop, this::closeClientWhenReleased);
        this.output = new LinkOutputScheduler(transport);
        this.readThrottle = new CrossLoopReadThrottle(this);
        this.timeout = loop.schedule(options.handshakeTimeout().toNanos(), this::onHandshakeTimeout);
    }

    // ---- state shared with sessions and links

    Loop loop() {
        return loop;
    }

    BrokerSession client() {
        return client;
    }

    Amqp10Options options() {
        return options;
    }

    ConnectionLogger log() {
        return log;
    }

    TerminusResolver termini() {
        return termini;
    }

    Amqp10TransactionRegistry transactions() {
        return transactions;
    }

    LinkNameIndex linkNames() {
        return linkNames;
    }

    LinkOutputScheduler output() {
        return output;
    }

    PerformativeCodec performatives() {
        return performatives;
    }

    /** Returns the parser that is reused for every incoming message. */
    Amqp10MessageParser reader() {
        return reader;
    }

    UserPrincipal user() {
        return handshake.user();
    }

    /** Returns null unless the peer is another broker. */
    PeerLinkInitiator initiator() {
        return initiator;
    }

    void setPeerHandler(PeerConnection.Handler handler) {
        initiator = new PeerLinkInitiator(this, handler);
    }

    int channelMax() {
        return Math.min(peerChannelMax, options.channelMax());
    }

    String alarmReason() {
        return alarmReason;
    }

    int peerFrameMax() {
        return (int) Math.min(peerFrameMax, options.frameMax());
    }

    /** Whether the connection is open and neither side has begun to close it. */
    boolean running() {
        return phase == Phase.RUNNING;
    }

    /** Returns whether the client treats a commit rejected with {@code amqp:transaction:rollback} as in doubt. */
    boolean treatsRollbackAsInDoubt() {
        return treatsRollbackAsInDoubt;
    }

    boolean resourcesLow() {
        return resourcesLow;
    }

    /** Returns the output buffer. The caller must write complete frames to it immediately. */
    ByteBuf out() {
        if (idleMonitor != null) {
            idleMonitor.onWrite();
        }
        return transport.out();
    }

    /** Writes a performative without payload. Closes the connection if it exceeds the peer's frame size (§2.8.15). */
    void write(int channel, Performative performative) {
        int max = peerFrameMax();
        int size = performatives.write(out(), channel, performative, max);
        if (size <= max) {
            return;
        }
        Performative shorter = ErrorDescriptionTruncator.truncate(performative);
        if (shorter == null || performatives.write(out(), channel, shorter, max) > max) {
            fail(Amqp10Exception.connection(
                    AmqpError.FRAME_SIZE_TOO_SMALL,
                    name(performative) + " frame of " + size + " bytes exceeds the client's max-frame-size " + max));
        }
    }

    // ---- input

    @Override
    public void input(ByteBuf in) {
        if (idleMonitor != null) {
            idleMonitor.onRead();
        }
        while (readPauses == 0 && in.isReadable()) {
            if (phase == Phase.CLOSED) {
                in.skipBytes(in.readableBytes());
                return;
            }
            if (handshake.awaitsHeader()) {
                handshake.header(in);
                if (handshake.awaitsHeader()) {
                    return;
                }
                continue;
            }
            int previous = in.readerIndex();
            try {
                frames.read(in, this::frame);
            } catch (Amqp10Exception e) {
                fail(e);
            }
            if (in.readerIndex() == previous) {
                break; // incomplete frame
            }
        }
        transport.onCommandsRead(commands);
        commands = 0;
        if (client != null && phase == Phase.RUNNING) {
            readThrottle.check(client);
        }
    }

    private boolean frame(int type, int channel, ProtonBuffer body) throws Amqp10Exception {
        if (handshake.inSasl()) {
            if (type != Amqp10FrameReader.TYPE_SASL) {
                throw Amqp10Exception.connection(ConnectionError.FRAMING_ERROR,
                        "unexpected frame type " + type + " during SASL");
            }
            handshake.sasl(performatives.readSasl(body));
            // After the SASL outcome, the stream restarts with a protocol header.
            return readPauses == 0 && !handshake.awaitsHeader() && phase != Phase.CLOSED;
        }
        if (type != Amqp10FrameReader.TYPE_AMQP) {
            throw Amqp10Exception.connection(ConnectionError.FRAMING_ERROR, "unexpected frame type " + type);
        }
        if (body.isReadable()) {
            commands++;
            performative(channel, performatives.read(body), body);
        }
        return readPauses == 0 && phase != Phase.CLOSED;
    }

    private void performative(int channel, Performative performative, ProtonBuffer payload) throws Amqp10Exception {
        switch (phase) {
            case HANDSHAKE -> {
                if (performative instanceof Open open) {
                    handshake.open(open);
                } else if (performative instanceof Close close && handshake.connecting()) {
                    onRemoteClose(close);
                } else {
                    throw Amqp10Exception.connection(
                            AmqpError.ILLEGAL_STATE, "expected an open frame, received " + name(performative));
                }
            }
            case RUNNING -> {
                switch (performative) {
                    case Close close -> {
                        if (close.getError() != null && initiator == null) {
                            log.log(LogEvent.CLIENT_CLOSED_WITH_ERROR, "Client closed the connection with error {}",
                                    close.getError());
                        }
                        onRemoteClose(close);
                    }
                    case Open open -> throw Amqp10Exception.connection(AmqpError.ILLEGAL_STATE, "duplicate open frame");
                    case Begin begin -> begin(channel, begin);
                    default -> {
                        Amqp10Session session = session(channel);
                        if (session == null) {
                            throw Amqp10Exception.connection(
                                    AmqpError.ILLEGAL_STATE,
                                    name(performative) + " frame on channel " + channel + ", which has no session");
                        }
                        session.onPerformative(performative, payload, frames.bodyBytes());
                    }
                }
            }
            case CLOSE_SENT -> {
                if (performative instanceof Close) {
                    close();
                }
            }
            case CLOSE_RECEIVED, CLOSED -> {}
        }
    }

    private static String name(Performative performative) {
        return performative.getPerformativeType().name().toLowerCase(Locale.ROOT);
    }

    // ---- handshake callbacks

    /** Switches from the handshake frame size limit to the configured one. */
    void setMaxFrameBytes(int maxBytes) {
        frames.maxFrameBytes(maxBytes);
    }

    void authenticated() {
        transport.authenticated();
    }

    /** Called once the client is connected to its virtual host. */
    void opened(BrokerSession connected, Open remoteOpen, TerminusResolver resolver) {
        client = connected;
        container = remoteOpen.getContainerId();
        treatsRollbackAsInDoubt = Amqp10Handshake.product(remoteOpen).equals(QPID_JMS);
        remoteProperties = clientProperties(remoteOpen);
        termini = resolver;
        transactions = new Amqp10TransactionRegistry(this);
        timeout.cancel();
        phase = Phase.RUNNING;
        log.onOpened();
        if (remoteOpen.hasMaxFrameSize()) {
            peerFrameMax = Math.max(Amqp10FrameReader.MIN_MAX_FRAME_SIZE, remoteOpen.getMaxFrameSize());
        }
        peerChannelMax = remoteOpen.hasChannelMax() ? remoteOpen.getChannelMax() : options.channelMax();
        long remoteIdleMillis = remoteOpen.hasIdleTimeout() ? remoteOpen.getIdleTimeout() : 0;
        idleMonitor =
                new IdleTimeoutMonitor(loop, options.idleTimeout().toMillis(), remoteIdleMillis, new IdleListener());
        if (initiator != null) {
            initiator.onOpened(remoteOpen);
        }
    }

    private static Map<String, Object> clientProperties(Open open) {
        Map<String, Object> properties = new LinkedHashMap<>();
        properties.put("container-id", open.getContainerId());
        if (open.getProperties() != null) {
            open.getProperties().forEach((name, value) -> properties.put(name.toString(), value));
        }
        return properties;
    }

    @Override
    public ConnectionDetails details() {
        List<ConnectionDetails.Channel> all = new ArrayList<>();
        ConnectionDetails.State state =
                phase == Phase.RUNNING ? ConnectionDetails.State.RUNNING : ConnectionDetails.State.CLOSING;
        String reason = "";
        for (Amqp10Session session : sessions) {
            if (session != null) {
                ConnectionDetails.Channel details = session.details();
                all.add(details);
                if (reason.isEmpty() && !details.blockedOn().isEmpty()) {
                    reason = details.blockedOn();
                    state = state.mostSevere(ConnectionDetails.State.FLOW);
                }
                if (resourcesLow && details.links().stream().anyMatch(link -> link.role().equals("producer"))) {
                    reason = alarmReason;
                    state = state.mostSevere(ConnectionDetails.State.BLOCKED);
                }
            }
        }
        int idleSeconds = (int) options.idleTimeout().toSeconds();
        return new ConnectionDetails(
                transport.peer().address(), state, reason, transport.receivedBytes(), transport.sentBytes(),
                remoteProperties,
                channelMax(), peerFrameMax(), idleSeconds, all);
    }

    /** Set before the virtual host is opened, because an error response must also fit the peer's frame size. */
    void peerFrameMax(long bytes) {
        peerFrameMax = Math.max(Amqp10FrameReader.MIN_MAX_FRAME_SIZE, bytes);
    }

    // ---- sessions

    private Amqp10Session session(int channel) {
        return channel < sessions.length ? sessions[channel] : null;
    }

    private void begin(int channel, Begin begin) throws Amqp10Exception {
        if (channel > options.channelMax()) {
            throw Amqp10Exception.connection(
                    ConnectionError.FRAMING_ERROR,
                    "channel " + channel + " exceeds the broker's channel-max " + options.channelMax());
        }
        if (channel > peerChannelMax) {
            throw Amqp10Exception.connection(
                    AmqpError.NOT_ALLOWED,
                    "channel " + channel + " exceeds the client's channel-max " + peerChannelMax);
        }
        Amqp10Session previous = session(channel);
        if (previous != null) {
            if (!previous.isEndedByPeer()) {
                throw Amqp10Exception.connection(AmqpError.ILLEGAL_STATE,
                        "duplicate begin frame on channel " + channel);
            }
            // The peer's end freed the channel (§2.5.5), but the broker must send its own end first.
            postponed = new PostponedBegin(channel, begin);
            pauseReading();
            return;
        }
        if (begin.hasRemoteChannel() && (initiator == null || !initiator.awaits(begin))) {
            throw Amqp10Exception.connection(AmqpError.NOT_ALLOWED, "unexpected remote-channel in begin frame");
        }
        BrokerError refusal = client.openChannel();
        if (refusal != null) {
            Amqp10Error error = Amqp10Error.of(refusal);
            throw Amqp10Exception.connection(error.condition(), error.description());
        }
        if (channel >= sessions.length) {
            sessions = Arrays.copyOf(
                    sessions, Math.min(options.channelMax() + 1, Math.max(channel + 1, sessions.length * 2)));
        }
        int localChannel = initiator == null ? channel : initiator.localChannel(begin);
        Amqp10Session session = new Amqp10Session(this, localChannel, channel, begin);
        sessions[channel] = session;
        unreleasedSessions++;
        session.open();
    }

    void removeSession(Amqp10Session session) {
        if (session(session.remoteChannel()) == session) {
            sessions[session.remoteChannel()] = null;
            if (initiator != null) {
                initiator.freeChannel(session.channel());
            }
        }
        if (postponed != null && postponed.channel() == session.remoteChannel()) {
            PostponedBegin next = postponed;
            postponed = null;
            if (phase == Phase.RUNNING) {
                try {
                    begin(next.channel(), next.begin());
                } catch (Amqp10Exception e) {
                    fail(e);
                }
            }
            resumeReading();
        }
    }

    void onSessionReleased() {
        unreleasedSessions--;
        client.onChannelsChanged(-1);
        closeClientWhenReleased();
    }

    // ---- memory accounting

    boolean tryReserveLinkBytes(int bytes) {
        if (linkBytes + bytes > MAX_LINK_BYTES || client.connectionMemory().reserve(bytes) != null) {
            return false;
        }
        linkBytes += bytes;
        return true;
    }

    /** Lets another broker's link exist until it is refused, because ending its session would stop unrelated queues. */
    boolean tryOverdrawLinkBytes(int bytes) {
        if (initiator == null || linkBytes + bytes > MAX_LINK_BYTES) {
            return false;
        }
        addLinkBytes(bytes);
        return true;
    }

    /** Accounts for state that outlives a link, without checking the limit. */
    void addLinkBytes(int bytes) {
        client.connectionMemory().adjust(bytes);
        linkBytes += bytes;
    }

    void releaseLinkBytes(int bytes) {
        addLinkBytes(-bytes);
    }

    AlarmReadThrottle alarmThrottle() {
        return alarmThrottle;
    }

    boolean hasConsumers() {
        return Arrays.stream(sessions).anyMatch(session -> session != null && session.hasConsumers());
    }

    void onPublished() {
        readThrottle.onPublished();
    }

    /** Adjusts the memory used by incomplete messages; the delta may be negative. */
    void addPartialBytes(long deltaBytes) {
        partialBytes += deltaBytes;
        client.addBufferedBytes(deltaBytes);
    }

    /** Adjusts the memory used by other state, such as messages awaiting address lookup and uncommitted outcomes. */
    void addMemoryBytes(long deltaBytes) {
        if (!clientClosing) {
            client.addBufferedBytes(deltaBytes);
        }
    }

    /** Returns the size of the incomplete messages that have no memory reservation. */
    long partialBytes() {
        return partialBytes;
    }

    LargeTransferTracker largeMessages() {
        return largeMessages;
    }

    SuspendedProducerLinks suspendedLinks() {
        return suspendedLinks;
    }

    ResumableLinkRegistry links() {
        return links;
    }

    void discardSuspended(Amqp10Link link) {
        links.discard(loop, key(link));
    }

    /** Returns the broker-wide identity of a link. */
    LinkNameClaim.Key key(Amqp10Link link) {
        return new LinkNameClaim.Key(client.virtualHost(), user().name(), container, link.name(), link.fromPeer());
    }

    DetachedTermini detachedTermini() {
        return detachedTermini;
    }

    boolean readingPaused() {
        return !transport.isReading();
    }

    /** Pauses nest: each call needs one matching {@link #resumeReading}. */
    void pauseReading() {
        if (readPauses++ == 0) {
            transport.pauseReading();
        }
    }

    void resumeReading() {
        if (--readPauses == 0 && phase != Phase.CLOSED) {
            transport.resumeReading();
        }
    }

    @Override
    public void onYield(boolean yielding) {
        if (yielding) {
            pauseReading();
        } else {
            resumeReading();
        }
    }

    @Override
    public void onResourceAlarm(String reason) {
        resourcesLow = true;
        alarmReason = reason;
    }

    @Override
    public void onResourceAlarmCleared() {
        resourcesLow = false;
        alarmReason = "";
        alarmThrottle.onAlarmCleared();
        for (Amqp10Session session : sessions.clone()) {
            if (session != null) {
                session.replenishCredit();
            }
        }
    }

    // ---- deliveries

    /** Releases a consumer's buffered bytes from its window once they are flushed. */
    void releaseWindowOnFlush(OutputFlushListener owner) {
        windows.register(owner);
    }

    @Override
    public void flushed() {
        resumeOutput();
    }

    @Override
    public void writabilityChanged() {
        resumeOutput();
    }

    private void resumeOutput() {
        // Release first: a large message may keep the socket full long after other links have sent their bytes.
        windows.notifyFlushed();
        if (phase == Phase.RUNNING) {
            output.pump();
        }
        windows.notifyFlushed();
    }

    /** Settles a delivery that the client never saw. */
    void settleLater(Delivery delivery, Outcome outcome) {
        lateSettlements.add(delivery, outcome);
    }

    // ---- timeouts

    private final class IdleListener implements IdleTimeoutMonitor.Listener {
        @Override
        public void sendEmptyFrame() {
            if (transport.isWritable() && phase != Phase.CLOSED && phase != Phase.CLOSE_SENT) {
                Amqp10FrameWriter.empty(out());
            }
        }

        @Override
        public void onIdleTimeout() {
            log.log(LogEvent.IDLE_TIMEOUT, "Idle timeout: no data from the client for {} ms",
                    options.idleTimeout().toMillis());
            recordError(new ErrorCondition(ConnectionError.CONNECTION_FORCED, "idle timeout: the peer sends no data"));
            fail(Amqp10Exception.connection(AmqpError.RESOURCE_LIMIT_EXCEEDED, "connection idle timeout expired"));
        }

        @Override
        public boolean readingPaused() {
            return !transport.isReading();
        }
    }

    private void onHandshakeTimeout() {
        recordError(new ErrorCondition(ConnectionError.CONNECTION_FORCED, "AMQP handshake timeout"));
        log.log(LogEvent.HANDSHAKE_TIMEOUT, "Handshake timeout after {} s", options.handshakeTimeout().toSeconds());
        abort();
    }

    private void onCloseTimeout() {
        log.debug("Close timeout: no response from the client in {} s", options.closeTimeout().toSeconds());
        abort();
    }

    // ---- shutdown

    /** Closes the connection because of a client error. */
    void fail(Amqp10Exception fault) {
        recordError(fault.error());
        switch (phase) {
            case HANDSHAKE -> {
                log.log(LogEvent.CONNECTION_ERROR,
                        "Handshake failed with error {}: {}", fault.condition(), fault.getMessage());
                handshake.refuse(fault.error());
            }
            case RUNNING -> {
                log.log(LogEvent.CONNECTION_ERROR, "Connection error {}: {}", fault.condition(), fault.getMessage());
                closeWith(fault.error());
            }
            case CLOSE_RECEIVED -> {
                // The peer has already sent its close, so there is no response to wait for.
                log.log(LogEvent.CONNECTION_ERROR,
                        "Connection error {} after the client's close frame: {}", fault.condition(),
                        fault.getMessage());
                write(0, new Close().setError(fault.error()));
                close();
            }
            case CLOSE_SENT -> close();
            case CLOSED -> {}
        }
    }

    private void recordError(ErrorCondition error) {
        if (initiator != null) {
            initiator.onError(error);
        }
    }

    /** @param error null for an orderly close */
    void closeWith(ErrorCondition error) {
        recordError(error);
        timeout.cancel();
        write(0, new Close().setError(error));
        phase = Phase.CLOSE_SENT;
        handshake.stop();
        timeout = loop.schedule(options.closeTimeout().toNanos(), this::onCloseTimeout);
        release();
        Symbol condition = error == null ? null : error.getCondition();
        if (condition == ConnectionError.FRAMING_ERROR || condition == AmqpError.DECODE_ERROR) {
            // Frame boundaries can no longer be trusted.
            close();
        }
    }

    /** Handles the client's close (§2.4.3). The response is sent after its exclusive resources are deleted. */
    private void onRemoteClose(Close close) {
        recordError(close.getError());
        timeout.cancel();
        phase = Phase.CLOSE_RECEIVED;
        handshake.stop();
        release();
    }

    /** Stops writing and closes the socket after flushing pending output. */
    void close() {
        markClosed();
        transport.close();
        release();
    }

    private void abort() {
        markClosed();
        transport.abort();
        release();
    }

    @Override
    public void closed() {
        markClosed();
        release();
    }

    private void markClosed() {
        phase = Phase.CLOSED;
        handshake.stop();
        timeout.cancel();
        if (idleMonitor != null) {
            idleMonitor.stop();
        }
    }

    private void release() {
        if (releasing) {
            return;
        }
        releasing = true;
        output.stop();
        if (initiator != null) {
            initiator.release(transport.failure(), this::closeClientWhenReleased);
        }
        boolean orderly = phase == Phase.CLOSE_RECEIVED;
        // Stop all sessions before releasing any, so that requeued messages are not dispatched to a sibling session.
        Amqp10Session[] stopped = Arrays.stream(sessions).filter(each -> each != null && each.stop()).toArray(
                Amqp10Session[]::new);
        if (client != null) {
            client.abortBlockedPublishes();
            transactions.end();
        }
        for (Amqp10Session session : stopped) {
            session.release(orderly);
        }
        closeClientWhenReleased();
    }

    private void closeClientWhenReleased() {
        if (!releasing || clientClosing || unreleasedSessions > 0 || !lateSettlements.isEmpty()
                || (initiator != null && !initiator.isReleased())) {
            return;
        }
        clientClosing = true;
        if (client == null) {
            clientClosed();
            return;
        }
        termini.close();
        client.close(new Callback<>() {
            @Override
            public void onSuccess(Void result) {
                clientClosed();
            }

            @Override
            public void onFailure(BrokerError error) {
                clientClosed();
            }
        });
    }

    private void clientClosed() {
        if (phase == Phase.CLOSE_RECEIVED) {
            write(0, new Close());
            markClosed();
            transport.close();
        }
    }

    @Override
    public void shutdown(String reason) {
        forceClose(reason);
    }

    @Override
    public void onCloseRequested(String reason) {
        forceClose(reason);
    }

    /** Closes the connection on the broker's initiative (§2.8.16, connection-forced). */
    private void forceClose(String reason) {
        switch (phase) {
            case RUNNING -> closeWith(new ErrorCondition(ConnectionError.CONNECTION_FORCED, reason));
            case HANDSHAKE -> close();
            case CLOSE_RECEIVED, CLOSE_SENT, CLOSED -> {}
        }
    }
}
