package io.sluicemq.protocol.amqp091;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.Authenticator;
import io.sluicemq.api.Broker;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Client;
import io.sluicemq.api.ClientDetails;
import io.sluicemq.api.ClientEvents;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.LateBytes;
import io.sluicemq.api.ProtocolSession;
import io.sluicemq.api.Wire;
import io.sluicemq.api.connection.ConnectionLog;
import io.sluicemq.api.connection.LateSettlements;
import io.sluicemq.api.connection.WindowOwner;
import io.sluicemq.api.connection.WindowReturns;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.ReadingPauses.Reason;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.ChannelMethod;
import io.sluicemq.protocol.amqp091.codec.ConnectionMethod;
import io.sluicemq.protocol.amqp091.codec.FrameDecoder;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.FrameHandler;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.ProtocolFault;
import io.sluicemq.protocol.amqp091.codec.ProtocolFaultException;
import io.sluicemq.protocol.amqp091.codec.ReplyCode;
import io.sluicemq.protocol.amqp091.codec.ShortString;
import io.sluicemq.protocol.amqp091.codec.ShortStringCache;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One AMQP 0-9-1 connection. Dispatches frames to channels, enforces connection-wide limits and handles closing.
 *
 * <p>Invariant: nothing is written after {@link Phase#CLOSED}. The broker session is closed once, after all channels
 * have been released.
 */
@LoopOwned
final class ConnectionSession implements ProtocolSession, ClientEvents, FrameHandler {

    private enum Phase {
        HANDSHAKE,
        RUNNING,
        /** The client sent connection.close; its earlier frames are still being processed. */
        CLOSING_BY_PEER,
        /** The broker sent connection.close and is waiting for close-ok. */
        CLOSING_BY_US,
        CLOSED
    }

    /** Lower bound of the per-connection limit on incomplete messages, regardless of the maximum message size. */
    private static final long LEAST_PARTIAL_BYTES = 16L << 20;

    private static final Logger LOG = LoggerFactory.getLogger(ConnectionSession.class);

    private final Wire wire;
    private final Loop loop;
    private final Amqp091Options options;
    private final ShortStringCache strings = new ShortStringCache();
    private final FrameDecoder decoder = new FrameDecoder(strings);
    private final ReadingPauses pauses;
    private final Handshake handshake;
    private final PublisherHold publisherHold;
    private final ParkedPublishes parkedPublishes;
    private final WindowReturns windows;
    private long sentBytes;
    private final LateSettlements lateSettlements;
    private final ConnectionLog log;

    private Phase phase = Phase.HANDSHAKE;
    /** Whether close-ok waits until parked publishes are stored and confirmed. */
    private boolean closesWhenStored;
    private Loop.Timer limit;
    private Heartbeats heartbeats;
    private Client client;
    private int frameMax;
    private int channelMax;
    private Channel[] channels = {};
    private int unreleasedChannels;
    private boolean releasing;
    private boolean clientClosing;
    private long parkedBytes;
    private long partialBytes;
    private long reportedHeldBytes;
    private PublishFacts facts;
    private List<Runnable> waitingForRoom = new ArrayList<>(0);

    ConnectionSession(Wire wire, Broker broker, Authenticator authenticator, Amqp091Options options,
            LogLimit strangers, LogLimit fullAddresses) {
        this.wire = wire;
        this.loop = wire.loop();
        this.options = options;
        this.log = new ConnectionLog(loop, wire.name(), strangers, LOG);
        this.pauses = new ReadingPauses(wire, decoder);
        this.handshake = new Handshake(this, wire, broker, authenticator, options, pauses);
        BlockedNotice blocked = new BlockedNotice(this);
        this.publisherHold = new PublisherHold(pauses, blocked);
        this.parkedPublishes = new ParkedPublishes(this, pauses, blocked, fullAddresses);
        this.windows = new WindowReturns(wire);
        this.lateSettlements = new LateSettlements(loop, this::closeClientWhenReleased);
        this.limit = loop.schedule(options.handshakeLimit().toNanos(), this::handshakeTooSlow);
        decoder.frameMax(options.handshakeFrameMax());
    }

    // ---- accessors

    Loop loop() {
        return loop;
    }

    Client client() {
        return client;
    }

    String virtualHost() {
        return client.virtualHost();
    }

    Amqp091Options options() {
        return options;
    }

    /** Returns the negotiated maximum frame size in bytes. */
    int frameMax() {
        return frameMax;
    }

    ShortStringCache strings() {
        return strings;
    }

    ConnectionLog log() {
        return log;
    }

    PeerTraits peer() {
        return handshake.peer();
    }

    /** Whether the connection is open and neither side has begun to close it. */
    boolean running() {
        return phase == Phase.RUNNING;
    }

    /** Returns the output buffer. Callers write complete frames immediately and do not retain it. */
    ByteBuf out() {
        heartbeatsWrote();
        return wire.out();
    }

    private void heartbeatsWrote() {
        if (heartbeats != null) {
            heartbeats.wrote();
        }
    }

    /** Queues large output after the bytes already buffered. */
    void write(LateBytes bytes) {
        heartbeatsWrote();
        wire.write(new CountedBytes(bytes));
    }

    /** Returns the total bytes of chunked output passed to the socket. */
    long sentBytes() {
        return sentBytes;
    }

    private final class CountedBytes implements LateBytes {

        private final LateBytes bytes;
        private long reached;

        CountedBytes(LateBytes bytes) {
            this.bytes = bytes;
        }

        @Override
        public long length() {
            return bytes.length();
        }

        @Override
        public void copy(long position, ByteBuffer target) {
            int before = target.position();
            bytes.copy(position, target);
            long end = position + target.position() - before;
            if (end > reached) {
                sentBytes += end - reached;
                reached = end;
            }
        }
    }

    PublishFacts publishFacts(BasicProperties properties) {
        if (facts == null || facts.properties() != properties) {
            facts = PublishFacts.of(properties, handshake.user(), peer().qpidJms());
        }
        return facts;
    }

    // ---- input

    @Override
    public void input(ByteBuf in) {
        if (heartbeats != null) {
            heartbeats.read();
        }
        if (handshake.awaitsHeader()) {
            handshake.header(in);
            if (handshake.awaitsHeader()) {
                return;
            }
        }
        while (!pauses.any() && in.isReadable()) {
            if (phase == Phase.CLOSED) {
                in.skipBytes(in.readableBytes());
                return;
            }
            try {
                decoder.decode(in, this);
                break;
            } catch (ProtocolFaultException e) {
                fail(e.fault());
            }
        }
        wire.commands(decoder.takeMethods());
        if (client != null) {
            reportHeld();
        }
        checkPublishers();
    }

    private void checkPublishers() {
        if (phase == Phase.RUNNING) {
            publisherHold.check(client);
        }
    }

    // ---- connection methods

    @Override
    public void onConnectionMethod(ConnectionMethod method) {
        switch (phase) {
            case HANDSHAKE -> {
                if (method instanceof ConnectionMethod.Close) {
                    closeAsked();
                } else {
                    handshake.process(method);
                }
            }
            case RUNNING -> {
                switch (method) {
                    case ConnectionMethod.Close m -> closeAsked();
                    case ConnectionMethod.UpdateSecret m -> {
                        facts = null;
                        handshake.renew(m);
                    }
                    default -> outOfOrder(method);
                }
            }
            case CLOSING_BY_US -> {
                switch (method) {
                    case ConnectionMethod.CloseOk m -> close();
                    case ConnectionMethod.Close m -> FrameEncoder.connectionCloseOk(out());
                    default -> {}
                }
            }
            case CLOSING_BY_PEER, CLOSED -> {}
        }
    }

    void outOfOrder(ConnectionMethod method) {
        fail(ProtocolFault.at(
                method.id(),
                ReplyCode.COMMAND_INVALID,
                "unexpected " + MethodId.name(method.id()) + " in connection state " + stateName()));
    }

    private String stateName() {
        return phase == Phase.HANDSHAKE
                ? handshake.stepName()
                : phase.name().toLowerCase(Locale.ROOT);
    }

    // ---- handshake events

    /** Closes the connection, with a reason if the client supports RabbitMQ's authentication_failure_close. */
    void loginRefused(String mechanism, int method, BrokerError error) {
        // The authenticator already logs the failure, with rate limiting.
        log.debug("Login refused for mechanism {}: {}", mechanism, BrokerFaults.of(error, 0).text());
        // Qpid JMS supports this without declaring it, and stalls if the socket is simply closed.
        if (peer().can("authentication_failure_close") || peer().qpidJms()) {
            closeWith(ProtocolFault.at(
                    method,
                    ReplyCode.ACCESS_REFUSED,
                    "Login was refused using authentication mechanism " + mechanism
                            + ". For details see the broker logfile."));
        } else {
            close();
        }
    }

    // ---- management

    @Override
    public ClientDetails details() {
        List<ClientDetails.Channel> all = new ArrayList<>();
        ClientDetails.State state = phase == Phase.RUNNING ? ClientDetails.State.RUNNING : ClientDetails.State.CLOSING;
        String why = publisherHold.reason();
        if (!why.isEmpty()) {
            state = state.and(ClientDetails.State.BLOCKED);
        }
        for (Channel channel : channels) {
            if (channel != null) {
                ClientDetails.Channel details = channel.details();
                all.add(details);
                if (!details.waitsFor().isEmpty()) {
                    why = why.isEmpty() ? details.waitsFor() : why;
                    state = state.and(pauses.has(Reason.FULL_ADDRESS)
                            ? ClientDetails.State.BLOCKED
                            : ClientDetails.State.FLOW);
                }
            }
        }
        String pause = pauses.inWords();
        if (!pause.isEmpty()) {
            state = state.and(ClientDetails.State.FLOW);
            why = why.isEmpty() ? pause : why;
        }
        return new ClientDetails(
                wire.peer().address(), state, why, wire.receivedBytes(), wire.sentBytes(), handshake.clientProperties(),
                channelMax, frameMax, heartbeats == null ? 0 : heartbeats.seconds(), all);
    }

    /** Applies the negotiated limits; {@code heartbeat} is in seconds, 0 to disable. */
    void tuned(int agreedChannelMax, int agreedFrameMax, int heartbeat) {
        channelMax = agreedChannelMax;
        frameMax = agreedFrameMax;
        decoder.frameMax(frameMax);
        if (heartbeat > 0) {
            heartbeats = new Heartbeats(loop, heartbeat, new HeartbeatPeer());
        }
    }

    /** Completes the handshake once the virtual host is open. */
    void opened(Client connected) {
        client = connected;
        limit.cancel();
        phase = Phase.RUNNING;
        log.known();
        FrameEncoder.connectionOpenOk(out());
    }

    // ---- channel frames

    @Override
    public void onChannelMethod(int number, ChannelMethod method) {
        Channel channel = channel(number);
        boolean opens = method instanceof ChannelMethod.ChannelOpen;
        if (opens && phase == Phase.RUNNING && (channel == null || channel.mayBeReplaced())) {
            if (channel != null) {
                channel.replaced();
            }
            openChannel(number);
        } else if (channel != null) {
            channel.onMethod(method);
        } else if (phase == Phase.RUNNING && method instanceof ChannelMethod.ChannelCloseOk) {
            log.debug("Ignoring channel.close-ok on closed channel {}", number);
        } else {
            notOpen(number, method.id());
        }
    }

    private Channel channel(int number) {
        return number < channels.length ? channels[number] : null;
    }

    private void openChannel(int number) {
        if (number > channelMax) {
            fail(ProtocolFault.at(
                    MethodId.CHANNEL_OPEN,
                    ReplyCode.NOT_ALLOWED,
                    "channel " + number + " is above the negotiated channel_max (" + channelMax + ")"));
            return;
        }
        BrokerError refusal = client.openChannel();
        if (refusal != null) {
            fail(ProtocolFault.at(
                    MethodId.CHANNEL_OPEN, ReplyCode.NOT_ALLOWED,
                    BrokerFaults.of(refusal, MethodId.CHANNEL_OPEN).text()));
            return;
        }
        if (number >= channels.length) {
            channels = Arrays.copyOf(channels, Math.min(channelMax + 1, Math.max(number + 1, channels.length * 2)));
        }
        channels[number] = new Channel(this, number);
        unreleasedChannels++;
        FrameEncoder.channelOpenOk(out(), number);
    }

    /** A frame on an unopened channel is a connection error (spec §4.2.3), unless the connection is closing. */
    private void notOpen(int number, int method) {
        switch (phase) {
            case RUNNING -> fail(ProtocolFault.at(method, ReplyCode.CHANNEL_ERROR, "expected 'channel.open'"));
            case HANDSHAKE ->
                fail(ProtocolFault.at(
                        method,
                        ReplyCode.UNEXPECTED_FRAME,
                        "unexpected frame on channel " + number + " in connection state " + stateName()));
            case CLOSING_BY_PEER, CLOSING_BY_US, CLOSED -> {}
        }
    }

    @Override
    public void onPublish(
            int number, ShortString exchange, ShortString routingKey, boolean mandatory, boolean immediate) {
        Channel channel = channel(number);
        if (channel == null) {
            notOpen(number, MethodId.BASIC_PUBLISH);
        } else {
            channel.onPublish(exchange, routingKey, mandatory, immediate);
        }
    }

    @Override
    public void onAck(int number, long deliveryTag, boolean multiple) {
        onSettle(number, MethodId.BASIC_ACK, ParkedFrame.SettleKind.ACK, deliveryTag, multiple, false);
    }

    @Override
    public void onNack(int number, long deliveryTag, boolean multiple, boolean requeue) {
        onSettle(number, MethodId.BASIC_NACK, ParkedFrame.SettleKind.NACK, deliveryTag, multiple, requeue);
    }

    @Override
    public void onReject(int number, long deliveryTag, boolean requeue) {
        onSettle(number, MethodId.BASIC_REJECT, ParkedFrame.SettleKind.REJECT, deliveryTag, false, requeue);
    }

    private void onSettle(
            int number, int method, ParkedFrame.SettleKind kind, long tag, boolean multiple, boolean requeue) {
        Channel channel = channel(number);
        if (channel == null) {
            notOpen(number, method);
        } else {
            channel.onSettle(kind, tag, multiple, requeue);
        }
    }

    @Override
    public void onContentHeader(int number, long bodySize, BasicProperties properties) {
        Channel channel = channel(number);
        if (channel == null) {
            notOpen(number, 0);
        } else {
            channel.onHeader(bodySize, properties);
        }
    }

    @Override
    public void onContentBody(int number, ByteBuf buffer, int index, int length) {
        Channel channel = channel(number);
        if (channel == null) {
            notOpen(number, 0);
        } else {
            channel.onBody(buffer, index, length);
        }
    }

    @Override
    public void onHeartbeat() {
        // All input counts as activity and has already been recorded.
    }

    // ---- memory limits shared by the channels

    void parked(int bytes) {
        parkedBytes += bytes;
        if (parkedBytes > parkedLimit()) {
            pauses.add(Reason.PARKED);
        }
    }

    void unparked(int bytes) {
        parkedBytes -= bytes;
        if (parkedBytes <= parkedLimit() / 2) {
            pauses.remove(Reason.PARKED);
        }
    }

    private long parkedLimit() {
        return Math.min(options.maxParkedBytes(), client.fairShareBytes());
    }

    /** Returns the payload size of the frame being decoded. */
    int payloadBytes() {
        return decoder.payloadBytes();
    }

    /** Reports this connection's buffered bytes to the broker, once per batch of frames. */
    private void reportHeld() {
        long held = parkedBytes + partialBytes;
        if (held != reportedHeldBytes && !clientClosing) {
            client.holds(held - reportedHeldBytes);
            reportedHeldBytes = held;
        }
    }

    /** Whether the broker is restricting reads, in which case the client must not be timed out. */
    boolean readingPaused() {
        return !wire.isReading() || parkedPublishes.slowsReading();
    }

    void drained() {
        reportHeld();
        checkPublishers();
        if (phase == Phase.CLOSING_BY_PEER) {
            closeIfQuiet();
        }
    }

    /** Reserves memory for an incomplete message; closes the connection and returns false if over the limit. */
    boolean reservePartial(int bytes) {
        long allowed = Math.max(options.maxMessageBytes() * 2, LEAST_PARTIAL_BYTES);
        if (partialBytes + bytes > allowed) {
            fail(ProtocolFault.at(
                    MethodId.BASIC_PUBLISH,
                    ReplyCode.RESOURCE_ERROR,
                    "partially received messages on this connection exceed the limit of " + allowed + " bytes"));
            return false;
        }
        partialBytes += bytes;
        return true;
    }

    void freePartial(int bytes) {
        partialBytes -= bytes;
    }

    // ---- publisher flow control

    void published() {
        publisherHold.published();
    }

    boolean holdsPublisher() {
        return publisherHold.holds();
    }

    boolean onlyPublishes(Channel channel) {
        return unreleasedChannels == 1 && channel.onlyPublishes();
    }

    ParkedPublishes parkedPublishes() {
        return parkedPublishes;
    }

    /** Whether any channel has consumers or unacknowledged deliveries. */
    boolean consumes() {
        for (Channel channel : channels) {
            if (channel != null && channel.consumes()) {
                return true;
            }
        }
        return false;
    }

    /** Continues a deferred close in a later task, so that the confirms are written first. */
    void noneParked() {
        if (phase == Phase.CLOSING_BY_PEER) {
            loop.execute(() -> {
                if (phase == Phase.CLOSING_BY_PEER) {
                    closeIfQuiet();
                }
            });
        }
    }

    void confirmed() {
        if (closesWhenStored) {
            noneParked();
        }
    }

    void pausePublisher() {
        pauses.add(Reason.PACE);
    }

    void resumePublisher() {
        pauses.remove(Reason.PACE);
    }

    @Override
    public void resourcesLow(String reason) {
        publisherHold.resourcesLow(reason);
    }

    @Override
    public void resourcesRecovered() {
        publisherHold.resourcesRecovered();
        drainChannels();
    }

    private void drainChannels() {
        for (Channel channel : channels.clone()) {
            if (channel != null) {
                channel.drain();
            }
        }
    }

    // ---- deliveries

    /** Releases a consumer's buffered bytes to its window once they have been flushed. */
    void owes(WindowOwner owner) {
        windows.owe(owner);
    }

    /** While this is false, deliveries are queued instead of being encoded into the output buffer. */
    boolean hasRoom() {
        return wire.isWritable();
    }

    /** Runs {@code resume} once, when the connection becomes writable. */
    void whenRoom(Runnable resume) {
        waitingForRoom.add(resume);
    }

    /** A response can be much larger than its request, so request processing stops until the client reads it. */
    void answeredAtLength() {
        if (!wire.isWritable()) {
            pauses.add(Reason.OUTPUT);
        }
    }

    boolean answersWait() {
        return pauses.has(Reason.OUTPUT);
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
        // Release windows first: a large message can keep the socket unwritable long after earlier deliveries left.
        windows.giveBack();
        if (!waitingForRoom.isEmpty() && wire.isWritable()) {
            List<Runnable> due = waitingForRoom;
            waitingForRoom = new ArrayList<>(0);
            due.forEach(Runnable::run);
        }
        if (pauses.has(Reason.OUTPUT) && wire.isWritable()) {
            pauses.remove(Reason.OUTPUT);
            drainChannels();
        }
        windows.giveBack();
    }

    /** Settles a delivery that was never sent to the client. */
    void settleLater(Delivery delivery, Outcome outcome) {
        lateSettlements.add(delivery, outcome);
    }

    // ---- heartbeats and timeouts

    private final class HeartbeatPeer implements Heartbeats.Peer {
        @Override
        public void sendHeartbeat() {
            if (wire.isWritable()) {
                FrameEncoder.heartbeat(out());
            }
        }

        @Override
        public void silent(int seconds) {
            log.line(LogEvent.PEER_SILENT, "Closing connection: missed heartbeats from client, timeout: {}s", seconds);
            abort();
        }

        @Override
        public boolean readingPaused() {
            return !wire.isReading();
        }
    }

    private void handshakeTooSlow() {
        log.line(LogEvent.HANDSHAKE_LATE,
                "Handshake timeout after {} s in state {}; closing connection",
                options.handshakeLimit().toSeconds(), stateName());
        abort();
    }

    private void closeTooSlow() {
        log.debug("Timeout waiting for connection.close-ok after {} s", options.closeLimit().toSeconds());
        abort();
    }

    // ---- closing

    /** Closes the connection because of a client error. */
    void fail(ProtocolFault fault) {
        switch (phase) {
            case HANDSHAKE, RUNNING, CLOSING_BY_PEER -> {
                log.line(LogEvent.CONNECTION_ERROR, "Connection error in state {}, {}: {}",
                        stateName(),
                        MethodId.name(fault.classId() << 16 | fault.methodId()),
                        BrokerFaults.replyText(fault));
                closeWith(fault);
            }
            case CLOSING_BY_US -> {
                if (fault.streamLost()) {
                    close();
                }
            }
            case CLOSED -> {}
        }
    }

    /** Sends connection.close, and waits for close-ok only if the client is authenticated and framing is intact. */
    private void closeWith(ProtocolFault fault) {
        limit.cancel();
        FrameEncoder.connectionClose(
                out(), fault.code().code(), BrokerFaults.replyText(fault), fault.classId() << 16 | fault.methodId());
        if (fault.streamLost() || handshake.user() == null) {
            close();
            return;
        }
        phase = Phase.CLOSING_BY_US;
        handshake.stop();
        limit = loop.schedule(options.closeLimit().toNanos(), this::closeTooSlow);
        pauses.removeAll();
        parkedPublishes.end();
        release();
    }

    /** Handles connection.close. The close-ok is sent after the client's exclusive queues have been deleted. */
    private void closeAsked() {
        limit.cancel();
        phase = Phase.CLOSING_BY_PEER;
        handshake.stop();
        closeIfQuiet();
    }

    private boolean isQuiet() {
        for (Channel channel : channels) {
            if (channel != null && (!channel.quiet() || closesWhenStored && channel.owesConfirms())) {
                return false;
            }
        }
        return true;
    }

    /** Continues a client-initiated close once all earlier frames have been processed. */
    private void closeIfQuiet() {
        if (!parkedPublishes.isEmpty()) {
            closesWhenStored = true;
            return;
        }
        if (!isQuiet()) {
            return;
        }
        release();
    }

    /** Closes the socket after flushing pending output. */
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
        pauses.forget();
        parkedPublishes.end();
        limit.cancel();
        if (heartbeats != null) {
            heartbeats.stop();
        }
    }

    private void release() {
        if (releasing) {
            return;
        }
        releasing = true;
        // Stop all channels first, so that a message requeued by one is not delivered on another.
        List<Channel> stopped = new ArrayList<>();
        for (Channel channel : channels) {
            if (channel != null && channel.stop()) {
                stopped.add(channel);
            }
        }
        if (client != null) {
            client.abandon();
        }
        stopped.forEach(Channel::release);
        closeClientWhenReleased();
    }

    void channelReleased() {
        unreleasedChannels--;
        client.channelsChanged(-1);
        closeClientWhenReleased();
    }

    private void closeClientWhenReleased() {
        if (!releasing || clientClosing || unreleasedChannels > 0 || !lateSettlements.isEmpty()) {
            return;
        }
        clientClosing = true;
        if (client == null) {
            clientClosed();
        } else {
            client.close(Answers.either(this::clientClosed));
        }
    }

    private void clientClosed() {
        if (phase == Phase.CLOSING_BY_PEER) {
            FrameEncoder.connectionCloseOk(out());
            ended();
            wire.close();
        }
    }

    /** Completes a client-initiated channel close. */
    void channelClosed(Channel channel) {
        forget(channel);
        if (phase == Phase.RUNNING) {
            FrameEncoder.channelCloseOk(out(), channel.number());
        }
    }

    void forget(Channel channel) {
        if (channels[channel.number()] == channel) {
            channels[channel.number()] = null;
        }
    }

    void logChannelFault(Channel channel, ProtocolFault fault) {
        log.line(LogEvent.CHANNEL_ERROR, "Channel {} error, {}: {}",
                channel.number(),
                MethodId.name(fault.classId() << 16 | fault.methodId()),
                BrokerFaults.replyText(fault));
    }

    @Override
    public void shutdown(String reason) {
        forceClose(reason);
    }

    @Override
    public void closeRequested(String reason) {
        forceClose(reason);
    }

    /** Closes the connection with 320 (connection-forced). */
    private void forceClose(String reason) {
        switch (phase) {
            case RUNNING -> closeWith(ProtocolFault.at(0, ReplyCode.CONNECTION_FORCED, reason));
            case HANDSHAKE -> close();
            case CLOSING_BY_PEER -> {
                if (!parkedPublishes.isEmpty() || !isQuiet()) {
                    // The address may stay full indefinitely, and close-ok would imply that everything was processed.
                    closeWith(ProtocolFault.at(0, ReplyCode.CONNECTION_FORCED, reason));
                }
            }
            case CLOSING_BY_US, CLOSED -> {}
        }
    }
}
