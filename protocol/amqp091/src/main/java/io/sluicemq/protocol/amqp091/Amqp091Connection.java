package io.sluicemq.protocol.amqp091;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.Authenticator;
import io.sluicemq.api.Broker;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.ConnectionDetails;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.ProtocolEngine;
import io.sluicemq.api.SessionListener;
import io.sluicemq.api.TransportConnection;
import io.sluicemq.api.connection.ConnectionLogger;
import io.sluicemq.api.connection.DeferredSettlementQueue;
import io.sluicemq.api.connection.OutputFlushListener;
import io.sluicemq.api.connection.OutputFlushNotifier;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.ReadPauseTracker.Reason;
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
final class Amqp091Connection implements ProtocolEngine, SessionListener, FrameHandler {

    private enum Phase {
        HANDSHAKE,
        RUNNING,
        /** The client sent connection.close; its earlier frames are still being processed. */
        CLOSING_BY_PEER,
        /** The broker sent connection.close and is waiting for close-ok. */
        CLOSING_BY_BROKER,
        CLOSED
    }

    /** Lower bound of the per-connection limit on incomplete messages, regardless of the maximum message size. */
    private static final long MIN_PARTIAL_LIMIT_BYTES = 16L << 20;

    private static final int MAX_RETAINED_PROPERTY_BYTES = 512;

    private static final Logger LOG = LoggerFactory.getLogger(Amqp091Connection.class);

    private final TransportConnection transport;
    private final Loop loop;
    private final Amqp091Options options;
    private final ShortStringCache strings = new ShortStringCache();
    private final FrameDecoder decoder = new FrameDecoder(strings);
    private final ReadPauseTracker pauses;
    private final Amqp091Handshake handshake;
    private final PublisherBackpressure backpressure;
    private final ParkedPublishLimiter parkedPublishes;
    private final OutputFlushNotifier windows;
    private final ChunkedBodyTracker chunkedBodies = new ChunkedBodyTracker();
    private final DeferredSettlementQueue lateSettlements;
    private final ConnectionLogger log;

    private Phase phase = Phase.HANDSHAKE;
    /** Whether close-ok waits until parked publishes are stored and confirmed. */
    private boolean closeDeferred;
    private Loop.Timer timeout;
    private HeartbeatMonitor heartbeats;
    private BrokerSession session;
    private int frameMax;
    private int channelMax;
    private Amqp091Channel[] channels = {};
    private int unreleasedChannels;
    private boolean releasing;
    private boolean sessionClosing;
    private long parkedBytes;
    private long partialBytes;
    private long reportedBytes;
    private PublishMetadata metadata;
    private List<Runnable> writableWaiters = new ArrayList<>(0);

    Amqp091Connection(TransportConnection transport, Broker broker, Authenticator authenticator, Amqp091Options options,
            LogRateLimiter preLoginLogLimiter, LogRateLimiter fullAddressLogLimiter) {
        this.transport = transport;
        this.loop = transport.loop();
        this.options = options;
        this.log = new ConnectionLogger(loop, transport.name(), preLoginLogLimiter, LOG);
        this.pauses = new ReadPauseTracker(transport, decoder);
        this.handshake = new Amqp091Handshake(this, transport, broker, authenticator, options, pauses);
        ConnectionBlockedNotifier blocked = new ConnectionBlockedNotifier(this);
        this.backpressure = new PublisherBackpressure(pauses, blocked);
        this.parkedPublishes = new ParkedPublishLimiter(this, pauses, blocked, fullAddressLogLimiter);
        this.windows = new OutputFlushNotifier(transport);
        this.lateSettlements = new DeferredSettlementQueue(loop, this::closeSessionIfReleased);
        this.timeout = loop.schedule(options.handshakeTimeout().toNanos(), this::onHandshakeTimeout);
        decoder.frameMax(options.handshakeFrameMax());
    }

    // ---- accessors

    Loop loop() {
        return loop;
    }

    BrokerSession session() {
        return session;
    }

    String virtualHost() {
        return session.virtualHost();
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

    ConnectionLogger log() {
        return log;
    }

    Amqp091ClientCapabilities peer() {
        return handshake.peer();
    }

    /** Whether the connection is open and neither side has begun to close it. */
    boolean running() {
        return phase == Phase.RUNNING;
    }

    /** Returns the output buffer. Callers write complete frames immediately and do not retain it. */
    ByteBuf out() {
        recordWrite();
        return transport.out();
    }

    private void recordWrite() {
        if (heartbeats != null) {
            heartbeats.onWrite();
        }
    }

    /** Queues large output after the bytes already buffered. */
    void write(ChunkedBodyFrames frames) {
        recordWrite();
        if (phase != Phase.CLOSED) {
            transport.write(chunkedBodies.track(frames, session));
        }
    }

    /** Returns the total bytes of chunked output passed to the socket. */
    long sentBytes() {
        return chunkedBodies.sentBytes();
    }

    PublishMetadata publishMetadata(BasicProperties properties) {
        if (properties.length() > MAX_RETAINED_PROPERTY_BYTES) {
            return PublishMetadata.of(properties, handshake.user(), peer().qpidJms());
        }
        if (metadata == null || metadata.properties() != properties) {
            metadata = PublishMetadata.of(properties, handshake.user(), peer().qpidJms());
        }
        return metadata;
    }

    // ---- input

    @Override
    public void input(ByteBuf in) {
        if (heartbeats != null) {
            heartbeats.onRead();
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
        transport.onCommandsRead(decoder.takeMethodCount());
        if (session != null) {
            reportMemoryUsage();
        }
        checkPublishers();
    }

    private void checkPublishers() {
        if (phase == Phase.RUNNING) {
            backpressure.check(session);
        }
    }

    // ---- connection methods

    @Override
    public void onConnectionMethod(ConnectionMethod method) {
        switch (phase) {
            case HANDSHAKE -> {
                if (method instanceof ConnectionMethod.Close) {
                    onPeerClose();
                } else {
                    handshake.process(method);
                }
            }
            case RUNNING -> {
                switch (method) {
                    case ConnectionMethod.Close m -> onPeerClose();
                    case ConnectionMethod.UpdateSecret m -> {
                        metadata = null;
                        handshake.updateSecret(m);
                    }
                    default -> outOfOrder(method);
                }
            }
            case CLOSING_BY_BROKER -> {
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
        log.debug("Login refused for mechanism {}: {}", mechanism, Amqp091ErrorMapper.of(error, 0).text());
        // Qpid JMS supports this without declaring it, and stalls if the socket is simply closed.
        if (peer().supports("authentication_failure_close") || peer().qpidJms()) {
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
    public ConnectionDetails details() {
        List<ConnectionDetails.Channel> all = new ArrayList<>();
        ConnectionDetails.State state =
                phase == Phase.RUNNING ? ConnectionDetails.State.RUNNING : ConnectionDetails.State.CLOSING;
        String reason = backpressure.reason();
        if (!reason.isEmpty()) {
            state = state.mostSevere(ConnectionDetails.State.BLOCKED);
        }
        for (Amqp091Channel channel : channels) {
            if (channel != null) {
                ConnectionDetails.Channel details = channel.details();
                all.add(details);
                if (!details.blockedOn().isEmpty()) {
                    reason = reason.isEmpty() ? details.blockedOn() : reason;
                    state = state.mostSevere(pauses.has(Reason.FULL_ADDRESS)
                            ? ConnectionDetails.State.BLOCKED
                            : ConnectionDetails.State.FLOW);
                }
            }
        }
        String pause = pauses.describe();
        if (!pause.isEmpty()) {
            state = state.mostSevere(ConnectionDetails.State.FLOW);
            reason = reason.isEmpty() ? pause : reason;
        }
        return new ConnectionDetails(
                transport.peer().address(), state, reason, transport.receivedBytes(), transport.sentBytes(),
                handshake.clientProperties(),
                channelMax, frameMax, heartbeats == null ? 0 : heartbeats.seconds(), all);
    }

    /** Applies the negotiated limits; {@code heartbeat} is in seconds, 0 to disable. */
    void onTuned(int agreedChannelMax, int agreedFrameMax, int heartbeat) {
        channelMax = agreedChannelMax;
        frameMax = agreedFrameMax;
        decoder.frameMax(frameMax);
        if (heartbeat > 0) {
            heartbeats = new HeartbeatMonitor(loop, heartbeat, new HeartbeatPeer());
        }
    }

    /** Completes the handshake once the virtual host is open. */
    void onOpened(BrokerSession connected) {
        session = connected;
        timeout.cancel();
        phase = Phase.RUNNING;
        log.onOpened();
        FrameEncoder.connectionOpenOk(out());
    }

    // ---- channel frames

    @Override
    public void onChannelMethod(int number, ChannelMethod method) {
        Amqp091Channel channel = channel(number);
        boolean opens = method instanceof ChannelMethod.ChannelOpen;
        if (opens && phase == Phase.RUNNING && (channel == null || channel.mayBeReplaced())) {
            if (channel != null) {
                channel.onReplaced();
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

    private Amqp091Channel channel(int number) {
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
        BrokerError error = session.openChannel();
        if (error != null) {
            fail(ProtocolFault.at(
                    MethodId.CHANNEL_OPEN, ReplyCode.NOT_ALLOWED,
                    Amqp091ErrorMapper.of(error, MethodId.CHANNEL_OPEN).text()));
            return;
        }
        if (number >= channels.length) {
            channels = Arrays.copyOf(channels, Math.min(channelMax + 1, Math.max(number + 1, channels.length * 2)));
        }
        channels[number] = new Amqp091Channel(this, number);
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
            case CLOSING_BY_PEER, CLOSING_BY_BROKER, CLOSED -> {}
        }
    }

    @Override
    public void onPublish(
            int number, ShortString exchange, ShortString routingKey, boolean mandatory, boolean immediate) {
        Amqp091Channel channel = channel(number);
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
        Amqp091Channel channel = channel(number);
        if (channel == null) {
            notOpen(number, method);
        } else {
            channel.onSettle(kind, tag, multiple, requeue);
        }
    }

    @Override
    public void onContentHeader(int number, long bodySize, BasicProperties properties) {
        Amqp091Channel channel = channel(number);
        if (channel == null) {
            notOpen(number, 0);
        } else {
            channel.onHeader(bodySize, properties);
        }
    }

    @Override
    public void onContentBody(int number, ByteBuf buffer, int index, int length) {
        Amqp091Channel channel = channel(number);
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

    void onFrameParked(int bytes) {
        parkedBytes += bytes;
        if (parkedBytes > parkedLimit()) {
            pauses.add(Reason.PARKED);
        }
    }

    /** Pauses before a body that would exceed the limit, or each blocked connection would overshoot by a frame. */
    void onHeaderParked(long bodyBytes) {
        if (blocksPublishes() && bodyBytes > parkedLimit() - parkedBytes) {
            pauses.add(Reason.PARKED);
        }
    }

    void onFrameUnparked(int bytes) {
        parkedBytes -= bytes;
        if (parkedBytes <= parkedLimit() / 2) {
            pauses.remove(Reason.PARKED);
        }
    }

    private long parkedLimit() {
        return Math.min(options.maxParkedBytes(), session.fairShareBytes());
    }

    /** Returns the payload size of the frame being decoded. */
    int payloadBytes() {
        return decoder.payloadBytes();
    }

    /** Reports this connection's buffered bytes to the broker, once per batch of frames. */
    private void reportMemoryUsage() {
        long used = parkedBytes + partialBytes;
        if (used != reportedBytes && !sessionClosing) {
            long delta = used - reportedBytes;
            reportedBytes = used; // first: the report may clear an alarm, which re-enters this method
            session.addBufferedBytes(delta);
        }
    }

    /** Whether the broker is restricting reads, in which case the client must not be timed out. */
    boolean readingPaused() {
        return !transport.isReading() || parkedPublishes.isThrottlingReads();
    }

    void onChannelDrained() {
        reportMemoryUsage();
        checkPublishers();
        if (phase == Phase.CLOSING_BY_PEER) {
            closeIfIdle();
        }
    }

    /** Reserves memory for an incomplete message; closes the connection and returns false if over the limit. */
    boolean reservePartial(int bytes) {
        long allowed = Math.max(options.maxMessageBytes() * 2, MIN_PARTIAL_LIMIT_BYTES);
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

    void onPublished() {
        backpressure.onPublished();
    }

    boolean blocksPublishes() {
        return backpressure.blocksPublishes();
    }

    boolean onlyPublishes(Amqp091Channel channel) {
        return unreleasedChannels == 1 && channel.onlyPublishes();
    }

    ParkedPublishLimiter parkedPublishes() {
        return parkedPublishes;
    }

    /** Whether any channel has consumers or unacknowledged deliveries. */
    boolean consumes() {
        for (Amqp091Channel channel : channels) {
            if (channel != null && channel.consumes()) {
                return true;
            }
        }
        return false;
    }

    /** Continues a deferred close in a later task, so that the confirms are written first. */
    void onParkedDrained() {
        if (phase == Phase.CLOSING_BY_PEER) {
            loop.execute(() -> {
                if (phase == Phase.CLOSING_BY_PEER) {
                    closeIfIdle();
                }
            });
        }
    }

    void onConfirmsSent() {
        if (closeDeferred) {
            onParkedDrained();
        }
    }

    void pausePublisher() {
        pauses.add(Reason.THROTTLED);
    }

    void resumePublisher() {
        pauses.remove(Reason.THROTTLED);
    }

    @Override
    public void onResourceAlarm(String reason) {
        backpressure.onAlarmRaised(reason);
    }

    @Override
    public void onResourceAlarmCleared() {
        backpressure.onAlarmCleared();
        drainChannels();
    }

    @Override
    public void onYield(boolean yielding) {
        if (yielding) {
            pauses.add(Reason.YIELDING);
        } else {
            pauses.remove(Reason.YIELDING);
            drainChannels();
        }
    }

    private void drainChannels() {
        for (Amqp091Channel channel : channels.clone()) {
            if (channel != null) {
                channel.drain();
            }
        }
    }

    // ---- deliveries

    /** Releases a consumer's buffered bytes to its window once they have been flushed. */
    void deferWindowRelease(OutputFlushListener owner) {
        windows.register(owner);
    }

    /** While this is false, deliveries are queued instead of being encoded into the output buffer. */
    boolean isWritable() {
        return transport.isWritable();
    }

    /** Runs {@code resume} once, when the connection becomes writable. */
    void whenWritable(Runnable resume) {
        writableWaiters.add(resume);
    }

    /** A response can be much larger than its request, so request processing stops until the client reads it. */
    void onLargeResponse() {
        if (!transport.isWritable()) {
            pauses.add(Reason.OUTPUT);
        }
    }

    /** Whether parked frames must wait, whatever the state of their channel. */
    boolean defersParkedFrames() {
        return pauses.has(Reason.OUTPUT) || pauses.has(Reason.YIELDING);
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
        // Release windows first: a large message can keep the socket unwritable long after earlier deliveries left.
        windows.notifyFlushed();
        if (!writableWaiters.isEmpty() && transport.isWritable()) {
            List<Runnable> due = writableWaiters;
            writableWaiters = new ArrayList<>(0);
            due.forEach(Runnable::run);
        }
        if (pauses.has(Reason.OUTPUT) && transport.isWritable()) {
            pauses.remove(Reason.OUTPUT);
            drainChannels();
        }
        windows.notifyFlushed();
    }

    /** Settles a delivery that was never sent to the client. */
    void settleLater(Delivery delivery, Outcome outcome) {
        lateSettlements.add(delivery, outcome);
    }

    // ---- heartbeats and timeouts

    private final class HeartbeatPeer implements HeartbeatMonitor.Peer {
        @Override
        public void sendHeartbeat() {
            if (transport.isWritable()) {
                FrameEncoder.heartbeat(out());
            }
        }

        @Override
        public void onTimeout(int seconds) {
            log.log(LogEvent.IDLE_TIMEOUT, "Closing connection: missed heartbeats from client, timeout: {}s", seconds);
            abort();
        }

        @Override
        public boolean readingPaused() {
            return !transport.isReading();
        }
    }

    private void onHandshakeTimeout() {
        log.log(LogEvent.HANDSHAKE_TIMEOUT,
                "Handshake timeout after {} s in state {}; closing connection",
                options.handshakeTimeout().toSeconds(), stateName());
        abort();
    }

    private void onCloseTimeout() {
        log.debug("Timeout waiting for connection.close-ok after {} s", options.closeTimeout().toSeconds());
        abort();
    }

    // ---- closing

    /** Closes the connection because of a client error. */
    void fail(ProtocolFault fault) {
        switch (phase) {
            case HANDSHAKE, RUNNING, CLOSING_BY_PEER -> {
                log.log(LogEvent.CONNECTION_ERROR, "Connection error in state {}, {}: {}",
                        stateName(),
                        MethodId.name(fault.classId() << 16 | fault.methodId()),
                        Amqp091ErrorMapper.replyText(fault));
                closeWith(fault);
            }
            case CLOSING_BY_BROKER -> {
                if (fault.streamLost()) {
                    close();
                }
            }
            case CLOSED -> {}
        }
    }

    /** Sends connection.close, and waits for close-ok only if the client is authenticated and framing is intact. */
    private void closeWith(ProtocolFault fault) {
        timeout.cancel();
        FrameEncoder.connectionClose(
                out(), fault.code().code(), Amqp091ErrorMapper.replyText(fault),
                fault.classId() << 16 | fault.methodId());
        if (fault.streamLost() || handshake.user() == null) {
            close();
            return;
        }
        phase = Phase.CLOSING_BY_BROKER;
        handshake.stop();
        timeout = loop.schedule(options.closeTimeout().toNanos(), this::onCloseTimeout);
        pauses.removeAll();
        parkedPublishes.end();
        release();
    }

    /** Handles connection.close. The close-ok is sent after the client's exclusive queues have been deleted. */
    private void onPeerClose() {
        timeout.cancel();
        phase = Phase.CLOSING_BY_PEER;
        handshake.stop();
        closeIfIdle();
    }

    private boolean isIdle() {
        for (Amqp091Channel channel : channels) {
            if (channel != null && (!channel.isIdle() || closeDeferred && channel.hasPendingConfirms())) {
                return false;
            }
        }
        return true;
    }

    /** Continues a client-initiated close once all earlier frames have been processed. */
    private void closeIfIdle() {
        if (!parkedPublishes.isEmpty()) {
            closeDeferred = true;
            return;
        }
        if (!isIdle()) {
            return;
        }
        release();
    }

    /** Closes the socket after flushing pending output. */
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
        chunkedBodies.onClosed();
        release();
    }

    private void markClosed() {
        phase = Phase.CLOSED;
        handshake.stop();
        pauses.reset();
        parkedPublishes.end();
        timeout.cancel();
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
        List<Amqp091Channel> stopped = new ArrayList<>();
        for (Amqp091Channel channel : channels) {
            if (channel != null && channel.stop()) {
                stopped.add(channel);
            }
        }
        if (session != null) {
            session.abortBlockedPublishes();
        }
        stopped.forEach(Amqp091Channel::release);
        closeSessionIfReleased();
    }

    void channelReleased() {
        unreleasedChannels--;
        session.onChannelsChanged(-1);
        closeSessionIfReleased();
    }

    private void closeSessionIfReleased() {
        if (!releasing || sessionClosing || unreleasedChannels > 0 || !lateSettlements.isEmpty()) {
            return;
        }
        sessionClosing = true;
        if (session == null) {
            onSessionClosed();
        } else {
            session.close(NoOpCallbackFactory.always(this::onSessionClosed));
        }
    }

    private void onSessionClosed() {
        if (phase == Phase.CLOSING_BY_PEER) {
            FrameEncoder.connectionCloseOk(out());
            markClosed();
            transport.close();
        }
    }

    /** Completes a client-initiated channel close. */
    void channelClosed(Amqp091Channel channel) {
        removeChannel(channel);
        if (phase == Phase.RUNNING) {
            FrameEncoder.channelCloseOk(out(), channel.number());
        }
    }

    void removeChannel(Amqp091Channel channel) {
        if (channels[channel.number()] == channel) {
            channels[channel.number()] = null;
        }
    }

    void logChannelFault(Amqp091Channel channel, ProtocolFault fault) {
        log.log(LogEvent.CHANNEL_ERROR, "Channel {} error, {}: {}",
                channel.number(),
                MethodId.name(fault.classId() << 16 | fault.methodId()),
                Amqp091ErrorMapper.replyText(fault));
    }

    @Override
    public void shutdown(String reason) {
        forceClose(reason);
    }

    @Override
    public void onCloseRequested(String reason) {
        forceClose(reason);
    }

    @Override
    public void onOutputStalled(String reason) {
        abort(); // connection.close would wait behind the unsent body
    }

    /** Closes the connection with 320 (connection-forced). */
    private void forceClose(String reason) {
        switch (phase) {
            case RUNNING -> closeWith(ProtocolFault.at(0, ReplyCode.CONNECTION_FORCED, reason));
            case HANDSHAKE -> close();
            case CLOSING_BY_PEER -> {
                if (!parkedPublishes.isEmpty() || !isIdle()) {
                    // The address may stay full indefinitely, and close-ok would imply that everything was processed.
                    closeWith(ProtocolFault.at(0, ReplyCode.CONNECTION_FORCED, reason));
                }
            }
            case CLOSING_BY_BROKER, CLOSED -> {}
        }
    }
}
