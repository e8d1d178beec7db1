package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.Authenticator;
import io.sluicemq.api.Broker;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Client;
import io.sluicemq.api.ClientDetails;
import io.sluicemq.api.ClientEvents;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Principal;
import io.sluicemq.api.ProtocolSession;
import io.sluicemq.api.Reply;
import io.sluicemq.api.Wire;
import io.sluicemq.api.connection.ConnectionLog;
import io.sluicemq.api.connection.LateSettlements;
import io.sluicemq.api.connection.WindowOwner;
import io.sluicemq.api.connection.WindowReturns;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.AmqpFault;
import io.sluicemq.protocol.amqp10.codec.FrameReader;
import io.sluicemq.protocol.amqp10.codec.FrameWriter;
import io.sluicemq.protocol.amqp10.codec.Performatives;
import io.sluicemq.protocol.amqp10.codec.Shortened;
import io.sluicemq.protocol.amqp10.message.IncomingMessage;
import io.sluicemq.protocol.amqp10.terminus.Termini;
import io.sluicemq.protocol.amqp10.terminus.TerminusError;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.qpid.protonj2.buffer.ProtonBuffer;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Begin;
import org.apache.qpid.protonj2.types.transport.Close;
import org.apache.qpid.protonj2.types.transport.ConnectionError;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Open;
import org.apache.qpid.protonj2.types.transport.Performative;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An AMQP 1.0 connection (part 2, §2.4). Dispatches frames to sessions and holds the state they share.
 *
 * <p>Invariants: nothing is written after {@link Phase#CLOSED}; the broker session is closed exactly once, after every
 * AMQP session has released its resources.
 */
@LoopOwned
final class ConnectionSession implements ProtocolSession, ClientEvents {

    private enum Phase {
        HANDSHAKE,
        RUNNING,
        /** The broker sends its own close once all resources are released. */
        CLOSING_BY_PEER,
        CLOSING_BY_US,
        /** Nothing more is read or written. */
        CLOSED
    }

    private static final Logger LOG = LoggerFactory.getLogger(ConnectionSession.class);

    /** Memory limit for a connection's links: enough for about 30,000 small links. */
    private static final long MOST_LINK_BYTES = 32 << 20;

    /** The product name reported by Qpid JMS (checked up to version 2.7). */
    private static final String QPID_JMS = "QpidJMS";

    private final Wire wire;
    private final Loop loop;
    private final Amqp10Options options;
    private final LinkRegistry links;
    private final FrameReader frames;
    private final Performatives performatives = new Performatives();
    private final Handshake handshake;
    private final WindowReturns windows;
    private final LateSettlements lateSettlements;
    private final ConnectionLog log;
    private final Output output;
    private final Congestion congestion;
    private final SuspendedLinks suspendedLinks = new SuspendedLinks(this);
    private final LeftTermini leftTermini = new LeftTermini(this);
    private final LargeMessages largeMessages = new LargeMessages(this);
    private final LinkNames linkNames = new LinkNames();
    private final IncomingMessage reader = new IncomingMessage();

    private Phase phase = Phase.HANDSHAKE;
    private Loop.Timer limit;
    private IdleTimes idleTimes;
    private Client client;
    private String container;
    private boolean doubtsRollback;
    private Termini termini;
    private Transactions transactions;
    private long peerFrameMax = FrameReader.LEAST_MAX_FRAME;
    private AmqpSession[] sessions = {};
    private int unreleasedSessions;
    private int peerChannelMax;
    private PostponedBegin postponed;
    private boolean releasing;
    private boolean clientClosing;
    private boolean resourcesLow;
    private String shortage = "";
    private Map<String, Object> peersProperties = Map.of();
    /** The number of performatives in the current input batch. */
    private int commands;

    private int readingHolds;
    private long partialBytes;
    private long linkBytes;

    /** A begin frame for a channel whose previous session is still ending. */
    private record PostponedBegin(int channel, Begin begin) {}

    ConnectionSession(
            Wire wire, Broker broker, Authenticator authenticator, Amqp10Options options, LinkRegistry links,
            LogLimit strangers) {
        this.wire = wire;
        this.loop = wire.loop();
        this.options = options;
        this.links = links;
        this.log = new ConnectionLog(loop, wire.name(), strangers, LOG);
        this.frames = new FrameReader(Handshake.FRAME_MAX);
        this.handshake = new Handshake(this, wire, broker, authenticator, options);
        this.windows = new WindowReturns(wire);
        this.lateSettlements = new LateSettlements(loop, this::closeClientWhenReleased);
        this.output = new Output(wire);
        this.congestion = new Congestion(this);
        this.limit = loop.schedule(options.handshakeLimit().toNanos(), this::handshakeTooSlow);
    }

    // ---- state shared with sessions and links

    Loop loop() {
        return loop;
    }

    Client client() {
        return client;
    }

    Amqp10Options options() {
        return options;
    }

    ConnectionLog log() {
        return log;
    }

    Termini termini() {
        return termini;
    }

    Transactions transactions() {
        return transactions;
    }

    LinkNames linkNames() {
        return linkNames;
    }

    Output output() {
        return output;
    }

    Performatives performatives() {
        return performatives;
    }

    /** Returns the parser that is reused for every incoming message. */
    IncomingMessage reader() {
        return reader;
    }

    Principal user() {
        return handshake.user();
    }

    int peerFrameMax() {
        return (int) Math.min(peerFrameMax, options.frameMax());
    }

    /** Whether the connection is open and neither side has begun to close it. */
    boolean running() {
        return phase == Phase.RUNNING;
    }

    /** Returns whether the client treats a commit rejected with {@code amqp:transaction:rollback} as in doubt. */
    boolean doubtsRollback() {
        return doubtsRollback;
    }

    boolean resourcesLow() {
        return resourcesLow;
    }

    /** Returns the output buffer. The caller must write complete frames to it immediately. */
    ByteBuf out() {
        if (idleTimes != null) {
            idleTimes.wrote();
        }
        return wire.out();
    }

    /** Writes a performative without payload. Closes the connection if it exceeds the peer's frame size (§2.8.15). */
    void write(int channel, Performative performative) {
        int most = peerFrameMax();
        int size = performatives.write(out(), channel, performative, most);
        if (size <= most) {
            return;
        }
        Performative shorter = Shortened.of(performative);
        if (shorter == null || performatives.write(out(), channel, shorter, most) > most) {
            fail(AmqpFault.connection(
                    AmqpError.FRAME_SIZE_TOO_SMALL,
                    name(performative) + " frame of " + size + " bytes exceeds the client's max-frame-size " + most));
        }
    }

    // ---- input

    @Override
    public void input(ByteBuf in) {
        if (idleTimes != null) {
            idleTimes.read();
        }
        while (readingHolds == 0 && in.isReadable()) {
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
            int before = in.readerIndex();
            try {
                frames.read(in, this::frame);
            } catch (AmqpFault e) {
                fail(e);
            }
            if (in.readerIndex() == before) {
                break; // incomplete frame
            }
        }
        wire.commands(commands);
        commands = 0;
        if (client != null && phase == Phase.RUNNING) {
            congestion.check(client);
        }
    }

    private boolean frame(int type, int channel, ProtonBuffer body) throws AmqpFault {
        if (handshake.inSasl()) {
            if (type != FrameReader.TYPE_SASL) {
                throw AmqpFault.connection(ConnectionError.FRAMING_ERROR, "unexpected frame type " + type + " during SASL");
            }
            handshake.sasl(performatives.readSasl(body));
            // After the SASL outcome, the stream restarts with a protocol header.
            return readingHolds == 0 && !handshake.awaitsHeader() && phase != Phase.CLOSED;
        }
        if (type != FrameReader.TYPE_AMQP) {
            throw AmqpFault.connection(ConnectionError.FRAMING_ERROR, "unexpected frame type " + type);
        }
        if (body.isReadable()) {
            commands++;
            performative(channel, performatives.read(body), body);
        }
        return readingHolds == 0 && phase != Phase.CLOSED;
    }

    private void performative(int channel, Performative performative, ProtonBuffer payload) throws AmqpFault {
        switch (phase) {
            case HANDSHAKE -> {
                if (performative instanceof Open open) {
                    handshake.open(open);
                } else if (performative instanceof Close && handshake.connecting()) {
                    closeAsked();
                } else {
                    throw AmqpFault.connection(
                            AmqpError.ILLEGAL_STATE, "expected an open frame, received " + name(performative));
                }
            }
            case RUNNING -> {
                switch (performative) {
                    case Close close -> {
                        if (close.getError() != null) {
                            log.line(LogEvent.CLIENT_CLOSED_WITH_ERROR, "Client closed the connection with error {}", close.getError());
                        }
                        closeAsked();
                    }
                    case Open open -> throw AmqpFault.connection(AmqpError.ILLEGAL_STATE, "duplicate open frame");
                    case Begin begin -> begin(channel, begin);
                    default -> {
                        AmqpSession session = session(channel);
                        if (session == null) {
                            throw AmqpFault.connection(
                                    AmqpError.ILLEGAL_STATE,
                                    name(performative) + " frame on channel " + channel + ", which has no session");
                        }
                        session.onPerformative(performative, payload, frames.bodyBytes());
                    }
                }
            }
            case CLOSING_BY_US -> {
                if (performative instanceof Close) {
                    close();
                }
            }
            case CLOSING_BY_PEER, CLOSED -> {}
        }
    }

    private static String name(Performative performative) {
        return performative.getPerformativeType().name().toLowerCase(Locale.ROOT);
    }

    // ---- handshake callbacks

    /** Switches from the handshake frame size limit to the configured one. */
    void framesOf(int maxBytes) {
        frames.maxFrameBytes(maxBytes);
    }

    void authenticated() {
        wire.authenticated();
    }

    /** Called once the client is connected to its virtual host. */
    void opened(Client connected, Open peersOpen, Termini ofClient) {
        client = connected;
        container = peersOpen.getContainerId();
        doubtsRollback = Handshake.product(peersOpen).equals(QPID_JMS);
        peersProperties = plain(peersOpen);
        termini = ofClient;
        transactions = new Transactions(this);
        limit.cancel();
        phase = Phase.RUNNING;
        log.known();
        if (peersOpen.hasMaxFrameSize()) {
            peerFrameMax = Math.max(FrameReader.LEAST_MAX_FRAME, peersOpen.getMaxFrameSize());
        }
        peerChannelMax = peersOpen.hasChannelMax() ? peersOpen.getChannelMax() : options.channelMax();
        long peersIdle = peersOpen.hasIdleTimeout() ? peersOpen.getIdleTimeout() : 0;
        idleTimes = new IdleTimes(loop, options.idleTimeout().toMillis(), peersIdle, new IdlePeer());
    }

    private static Map<String, Object> plain(Open open) {
        Map<String, Object> properties = new LinkedHashMap<>();
        properties.put("container-id", open.getContainerId());
        if (open.getProperties() != null) {
            open.getProperties().forEach((name, value) -> properties.put(name.toString(), value));
        }
        return properties;
    }

    @Override
    public ClientDetails details() {
        List<ClientDetails.Channel> all = new ArrayList<>();
        ClientDetails.State state = phase == Phase.RUNNING ? ClientDetails.State.RUNNING : ClientDetails.State.CLOSING;
        String why = "";
        for (AmqpSession session : sessions) {
            if (session != null) {
                ClientDetails.Channel details = session.details();
                all.add(details);
                if (why.isEmpty() && !details.waitsFor().isEmpty()) {
                    why = details.waitsFor();
                    state = state.and(ClientDetails.State.FLOW);
                }
                if (resourcesLow && details.links().stream().anyMatch(link -> link.role().equals("producer"))) {
                    why = shortage;
                    state = state.and(ClientDetails.State.BLOCKED);
                }
            }
        }
        int idleSeconds = (int) options.idleTimeout().toSeconds();
        return new ClientDetails(
                wire.peer().address(), state, why, wire.receivedBytes(), wire.sentBytes(), peersProperties,
                Math.min(peerChannelMax, options.channelMax()), peerFrameMax(), idleSeconds, all);
    }

    /** Set before the virtual host is opened, because an error response must also fit the peer's frame size. */
    void peerFrameMax(long bytes) {
        peerFrameMax = Math.max(FrameReader.LEAST_MAX_FRAME, bytes);
    }

    // ---- sessions

    private AmqpSession session(int channel) {
        return channel < sessions.length ? sessions[channel] : null;
    }

    private void begin(int channel, Begin begin) throws AmqpFault {
        if (channel > options.channelMax()) {
            throw AmqpFault.connection(
                    ConnectionError.FRAMING_ERROR,
                    "channel " + channel + " exceeds the broker's channel-max " + options.channelMax());
        }
        if (channel > peerChannelMax) {
            throw AmqpFault.connection(
                    AmqpError.NOT_ALLOWED,
                    "channel " + channel + " exceeds the client's channel-max " + peerChannelMax);
        }
        AmqpSession before = session(channel);
        if (before != null) {
            if (!before.isEndedByPeer()) {
                throw AmqpFault.connection(AmqpError.ILLEGAL_STATE, "duplicate begin frame on channel " + channel);
            }
            // The peer's end freed the channel (§2.5.5), but the broker must send its own end first.
            postponed = new PostponedBegin(channel, begin);
            holdReading();
            return;
        }
        if (begin.hasRemoteChannel()) {
            throw AmqpFault.connection(AmqpError.NOT_ALLOWED, "unexpected remote-channel in begin frame");
        }
        BrokerError refusal = client.openChannel();
        if (refusal != null) {
            TerminusError error = TerminusError.of(refusal);
            throw AmqpFault.connection(error.condition(), error.description());
        }
        if (channel >= sessions.length) {
            sessions = Arrays.copyOf(
                    sessions, Math.min(options.channelMax() + 1, Math.max(channel + 1, sessions.length * 2)));
        }
        AmqpSession session = new AmqpSession(this, channel, begin);
        sessions[channel] = session;
        unreleasedSessions++;
        session.open();
    }

    void forget(AmqpSession session) {
        if (session(session.channel()) == session) {
            sessions[session.channel()] = null;
        }
        if (postponed != null && postponed.channel() == session.channel()) {
            PostponedBegin next = postponed;
            postponed = null;
            if (phase == Phase.RUNNING) {
                try {
                    begin(next.channel(), next.begin());
                } catch (AmqpFault e) {
                    fail(e);
                }
            }
            readAgain();
        }
    }

    void sessionReleased() {
        unreleasedSessions--;
        client.channelsChanged(-1);
        closeClientWhenReleased();
    }

    // ---- memory accounting

    boolean takesLink(int bytes) {
        if (linkBytes + bytes > MOST_LINK_BYTES) {
            return false;
        }
        linkBytes += bytes;
        return true;
    }

    /** Accounts for state that outlives a link, without checking the limit. */
    void holdsLink(int bytes) {
        linkBytes += bytes;
    }

    void linkGone(int bytes) {
        linkBytes -= bytes;
    }

    void published() {
        congestion.published();
    }

    /** Adjusts the memory used by incomplete messages; the delta may be negative. */
    void holdsPartial(long differenceBytes) {
        partialBytes += differenceBytes;
        client.holds(differenceBytes);
    }

    /** Adjusts the memory used by other state, such as messages awaiting address lookup and uncommitted outcomes. */
    void holdsMemory(long differenceBytes) {
        if (!clientClosing) {
            client.holds(differenceBytes);
        }
    }

    /** Returns the size of the incomplete messages that have no memory reservation. */
    long partialBytes() {
        return partialBytes;
    }

    LargeMessages largeMessages() {
        return largeMessages;
    }

    SuspendedLinks suspendedLinks() {
        return suspendedLinks;
    }

    LinkRegistry links() {
        return links;
    }

    void forgetKept(Link link) {
        links.forget(loop, key(link));
    }

    /** Returns the broker-wide identity of a link. */
    LinkClaim.Key key(Link link) {
        return new LinkClaim.Key(client.virtualHost(), user().name(), container, link.name(), link.fromPeer());
    }

    LeftTermini leftTermini() {
        return leftTermini;
    }

    boolean readingPaused() {
        return !wire.isReading();
    }

    /** Pauses nest: each call needs one matching {@link #readAgain}. */
    void holdReading() {
        if (readingHolds++ == 0) {
            wire.pauseReading();
        }
    }

    void readAgain() {
        if (--readingHolds == 0 && phase != Phase.CLOSED) {
            wire.resumeReading();
        }
    }

    @Override
    public void resourcesLow(String reason) {
        resourcesLow = true;
        shortage = reason;
    }

    @Override
    public void resourcesRecovered() {
        resourcesLow = false;
        shortage = "";
        for (AmqpSession session : sessions.clone()) {
            if (session != null) {
                session.regulateCredit();
            }
        }
    }

    // ---- deliveries

    /** Releases a consumer's buffered bytes from its window once they are flushed. */
    void owes(WindowOwner owner) {
        windows.owe(owner);
    }

    @Override
    public void flushed() {
        useRoom();
    }

    @Override
    public void writabilityChanged() {
        useRoom();
    }

    private void useRoom() {
        // Release first: a large message may keep the socket full long after other links have sent their bytes.
        windows.giveBack();
        if (phase == Phase.RUNNING) {
            output.pump();
        }
        windows.giveBack();
    }

    /** Settles a delivery that the client never saw. */
    void settleLater(Delivery delivery, Outcome outcome) {
        lateSettlements.add(delivery, outcome);
    }

    // ---- timeouts

    private final class IdlePeer implements IdleTimes.Peer {
        @Override
        public void sendEmptyFrame() {
            if (wire.isWritable() && phase != Phase.CLOSED && phase != Phase.CLOSING_BY_US) {
                FrameWriter.empty(out());
            }
        }

        @Override
        public void silent() {
            log.line(LogEvent.PEER_SILENT, "Idle timeout: no data from the client for {} ms", options.idleTimeout().toMillis());
            fail(AmqpFault.connection(AmqpError.RESOURCE_LIMIT_EXCEEDED, "connection idle timeout expired"));
        }

        @Override
        public boolean readingPaused() {
            return !wire.isReading();
        }
    }

    private void handshakeTooSlow() {
        log.line(LogEvent.HANDSHAKE_LATE, "Handshake timeout after {} s", options.handshakeLimit().toSeconds());
        abort();
    }

    private void closeTooSlow() {
        log.debug("Close timeout: no response from the client in {} s", options.closeLimit().toSeconds());
        abort();
    }

    // ---- shutdown

    /** Closes the connection because of a client error. */
    void fail(AmqpFault fault) {
        switch (phase) {
            case HANDSHAKE -> {
                log.line(LogEvent.CONNECTION_ERROR,
                        "Handshake failed with error {}: {}", fault.condition(), fault.getMessage());
                handshake.refuse(fault.error());
            }
            case RUNNING -> {
                log.line(LogEvent.CONNECTION_ERROR, "Connection error {}: {}", fault.condition(), fault.getMessage());
                closeWith(fault.error());
            }
            case CLOSING_BY_PEER -> {
                // The peer has already sent its close, so there is no response to wait for.
                log.line(LogEvent.CONNECTION_ERROR,
                        "Connection error {} after the client's close frame: {}", fault.condition(), fault.getMessage());
                write(0, new Close().setError(fault.error()));
                close();
            }
            case CLOSING_BY_US -> close();
            case CLOSED -> {}
        }
    }

    private void closeWith(ErrorCondition error) {
        limit.cancel();
        write(0, new Close().setError(error));
        phase = Phase.CLOSING_BY_US;
        handshake.stop();
        limit = loop.schedule(options.closeLimit().toNanos(), this::closeTooSlow);
        release();
        if (error.getCondition() == ConnectionError.FRAMING_ERROR || error.getCondition() == AmqpError.DECODE_ERROR) {
            // Frame boundaries can no longer be trusted.
            close();
        }
    }

    /** Handles the client's close (§2.4.3). The response is sent after its exclusive resources are deleted. */
    private void closeAsked() {
        limit.cancel();
        phase = Phase.CLOSING_BY_PEER;
        handshake.stop();
        release();
    }

    /** Stops writing and closes the socket after flushing pending output. */
    void close() {
        ended();
        wire.close();
        release();
    }

    private void abort() {
        ended();
        wire.abort();
        release();
    }

    @Override
    public void closed() {
        ended();
        release();
    }

    private void ended() {
        phase = Phase.CLOSED;
        handshake.stop();
        limit.cancel();
        if (idleTimes != null) {
            idleTimes.stop();
        }
    }

    private void release() {
        if (releasing) {
            return;
        }
        releasing = true;
        output.stop();
        boolean orderly = phase == Phase.CLOSING_BY_PEER;
        // Stop all sessions before releasing any, so that requeued messages are not dispatched to a sibling session.
        AmqpSession[] stopped = Arrays.stream(sessions).filter(each -> each != null && each.stop()).toArray(
                AmqpSession[]::new);
        if (client != null) {
            client.abandon();
            transactions.end();
        }
        for (AmqpSession session : stopped) {
            session.release(orderly);
        }
        closeClientWhenReleased();
    }

    private void closeClientWhenReleased() {
        if (!releasing || clientClosing || unreleasedSessions > 0 || !lateSettlements.isEmpty()) {
            return;
        }
        clientClosing = true;
        if (client == null) {
            clientClosed();
            return;
        }
        termini.clientGone();
        client.close(new Reply<>() {
            @Override
            public void done(Void result) {
                clientClosed();
            }

            @Override
            public void failed(BrokerError error) {
                clientClosed();
            }
        });
    }

    private void clientClosed() {
        if (phase == Phase.CLOSING_BY_PEER) {
            write(0, new Close());
            ended();
            wire.close();
        }
    }

    @Override
    public void shutdown(String reason) {
        forceClose(reason);
    }

    @Override
    public void closeRequested(String reason) {
        forceClose(reason);
    }

    /** Closes the connection on the broker's initiative (§2.8.16, connection-forced). */
    private void forceClose(String reason) {
        switch (phase) {
            case RUNNING -> closeWith(new ErrorCondition(ConnectionError.CONNECTION_FORCED, reason));
            case HANDSHAKE -> close();
            case CLOSING_BY_PEER, CLOSING_BY_US, CLOSED -> {}
        }
    }
}
