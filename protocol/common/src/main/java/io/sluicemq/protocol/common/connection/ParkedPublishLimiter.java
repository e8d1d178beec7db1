package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.ProducerOperations;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.api.session.WaitReason;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory used by one connection's parked publishes, which wait for a full address or an alarm so that the
 * connection's other traffic can continue. What the broker has moved to the journal does not count.
 *
 * <p>The soft limit covers the data in flight when a client is stopped, and is lower for clients that do not support
 * flow control. Above it, the address's settings select the last resort: close the channel with the most parked bytes,
 * or pause reading. A closed channel's publishes stay parked, so reading always pauses at four times the soft limit.
 *
 * <p>A paused connection is still read in periodic slices, up to a hard limit, to keep acknowledgements, heartbeats and
 * other channels working. A slice ends only when more publishes are parked. Normal reading resumes at half the soft
 * limit.
 *
 * <p>If the pause would delay {@linkplain #hasOtherTraffic other traffic}, the address can also choose to reject the further blocked
 * publishes of a producer that cannot be stopped. Nothing more is parked, so the current slice does not end.
 *
 * <p>During an alarm, reading also pauses for input that the broker cannot park: a body that would exceed the limit,
 * uncommitted messages, and messages for which the client had credit.
 *
 * <p>Invariant: at most four times the soft limit plus two messages is parked. Reading is paused for
 * {@link WaitReason#FULL_ADDRESS} if and only if the state is {@link ReadState#STOPPED}.
 */
@LoopOwned
public final class ParkedPublishLimiter {

    /** The soft limit for clients that support flow control; normally larger than the socket buffers. */
    static final long FLOW_AWARE_LIMIT_BYTES = 8L << 20;

    /** The bytes that may be parked during one slice. */
    static final long SLICE_BYTES = 32 * 1024;

    static final int HARD_LIMIT_FACTOR = 4;

    private static final long SLICE_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Shorter for a connection that also consumes, because its acknowledgements may free the capacity. */
    private static final long CONSUMERS_SLICE_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** The first pause of a connection with other traffic. If capacity returns meanwhile, no publish is rejected. */
    private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private enum ReadState {
        NORMAL,
        STOPPED,
        SLICE
    }

    private final ProtocolConnection connection;
    private final ReadPauseTracker pauses;
    /** The producers with parked publishes. */
    private final Set<ParkingProducer> producers = new LinkedHashSet<>(0);

    final ChannelStopPolicy stops;

    private long bytes;
    /** Whether more than half of the soft limit is used. */
    private boolean nearLimit;
    private boolean full;
    private ReadState readState = ReadState.NORMAL;
    private long hardLimit;
    private long sliceLeft;
    private Loop.@Nullable Timer nextSlice;
    private boolean ended;
    /** Whether a producer with flow control has parked a publish since none was parked. */
    private boolean flowAware;
    /** Whether a publish has moved to the journal since none was parked. */
    private boolean usesDisk;
    /** Whether the connection has had other traffic since none was parked. */
    private boolean otherTraffic;

    /** The bytes that the broker has accepted in spite of the current alarm. */
    private long acceptedBytes;
    /** The condition under which reading stays paused for {@link WaitReason#ALARM}; null if it is not. */
    private @Nullable BooleanSupplier alarmPause;

    ParkedPublishLimiter(ProtocolConnection connection, ReadPauseTracker pauses) {
        this.connection = connection;
        this.pauses = pauses;
        this.stops = new ChannelStopPolicy(connection.loop(), producers, this::updateFlows);
    }

    public boolean isEmpty() {
        return producers.isEmpty();
    }

    /** Returns whether more than half of the limit above which reading pauses is used. */
    public boolean isNearLimit() {
        return nearLimit;
    }

    /** Returns whether a read pause would delay a consumer, or a producer or a destination that is not blocked. */
    public boolean hasOtherTraffic() {
        if (otherTraffic || connection.consumes()) {
            return true;
        }
        long blocked = producers.stream().filter(ParkingProducer::isOpen).count();
        return connection.channels().stream().mapToInt(ProtocolChannel::producerCount).sum() > Math.max(1, blocked);
    }

    /** Records that a publish has overtaken the parked publishes of its producer. */
    void onOvertaken() {
        otherTraffic = true;
    }

    private void updateFlows() {
        producers.forEach(each -> each.updateFlow(nearLimit));
    }

    /** Returns whether a blocked channel that may be part of a pool can be stopped. Near a read pause, all can. */
    boolean mayStop(ParkingProducer channel) {
        return stops.mayStop(channel) || bytes > softLimit() - softLimit() / 8;
    }

    boolean isExceeded() {
        return readState != ReadState.NORMAL;
    }

    /** See {@link Producer#refuseParking}. */
    @Nullable
    BrokerError refuse(ParkingProducer producer) {
        BlockedReason reason = Objects.requireNonNull(producer.blockedReason());
        if (!rejects(reason)) {
            return null;
        }
        otherTraffic = true;
        report(LogEvent.PRODUCER_CLOSED, "Rejected a publish of blocked " + producer.description(), reason);
        return limitError(reason);
    }

    private boolean rejects(BlockedReason reason) {
        return reason.action() == UncooperativeProducerAction.REJECT && hasOtherTraffic();
    }

    private static BrokerError limitError(BlockedReason reason) {
        String text = reason.limit() + ", and the limit on blocked publishes is exceeded";
        return reason.isAlarm()
                ? new BrokerError.Unavailable(text)
                : new BrokerError.AddressFull(reason.address(), reason.virtualHost(), text);
    }

    boolean hasCapacity() {
        return bytes < softLimit();
    }

    private long softLimit() {
        if (usesDisk) {
            return Math.min(FLOW_AWARE_LIMIT_BYTES, connection.session().producers().parkingLimitBytes());
        }
        return Math.min(
                flowAware ? FLOW_AWARE_LIMIT_BYTES : connection.limits().maxParkedBytes(),
                connection.session().producers().fairShareBytes());
    }

    void onParkedChanged(ParkingProducer producer, long deltaBytes, int deltaMessages) {
        if (ended) {
            return;
        }
        bytes += deltaBytes;
        if (deltaMessages > 0) {
            usesDisk = producer.chargedBytes() < producer.parkedBytes() || (usesDisk && !isEmpty());
            flowAware = producer.supportsFlow() || (flowAware && !isEmpty());
            producers.add(producer);
            connection.onPublishParked();
            onParked(producer, deltaBytes);
        } else {
            if (producer.parkedMessages() == 0) {
                producers.remove(producer);
            }
            onUnparked(producer);
        }
    }

    private void onParked(ParkingProducer producer, long addedBytes) {
        long limit = softLimit();
        full = bytes >= limit;
        if (producer.mayBePooled()) {
            boolean allowanceEnded = bytes > limit / 2 || connection.session().producers().isDiskAllowanceLow();
            stops.onParked(producer, bytes, allowanceEnded);
        }
        if (!nearLimit && bytes > limit / 2) {
            nearLimit = true;
            producers.forEach(each -> each.updateFlow(true));
        } else {
            producer.updateFlow(nearLimit);
        }
        BlockedReason reason = Objects.requireNonNull(producer.blockedReason());
        if (reason.closesChannel() && bytes > limit && bytesOfOpenChannels() > limit) {
            closeLargestProducer();
        }
        if (readState == ReadState.NORMAL && bytes > (reason.closesChannel() ? limit * HARD_LIMIT_FACTOR : limit)) {
            hardLimit = reason.closesChannel() ? bytes : bytes + (HARD_LIMIT_FACTOR - 1) * limit;
            if (producer.mayRejectExcess() && rejects(reason)) {
                nextSlice = connection.loop().schedule(GRACE_NANOS, this::readSlice);
            }
            stopReading();
            connection.inbound().setFullAddress(describe(reason));
            report(LogEvent.PRODUCER_READS_PAUSED, "Paused reading because of blocked " + producer.description(),
                    reason);
        }
        if (readState == ReadState.SLICE) {
            sliceLeft -= addedBytes;
            if (sliceLeft <= 0) {
                stopReading();
            }
        }
    }

    private void onUnparked(ParkingProducer producer) {
        stops.onUnparked(bytes);
        long resumeAt = softLimit() / 2;
        if (bytes <= resumeAt) {
            nearLimit = false;
        }
        if (readState != ReadState.NORMAL) {
            if (bytes <= resumeAt) {
                resumeReading();
            } else if (readState == ReadState.STOPPED) {
                scheduleSlice();
            }
        }
        producer.updateFlow(nearLimit);
        if (full && hasCapacity()) {
            full = false;
            // A channel whose stop has timed out may now be allowed one more publish.
            updateFlows();
        }
        if (producer.parkedMessages() == 0) {
            producer.onParkedDrained();
        }
        if (isEmpty()) {
            otherTraffic = false;
            connection.continueCloseLater();
        }
    }

    // ---- resource alarms

    /**
     * Pauses reading if an alarm would keep a body of this size in memory beyond the limit. Otherwise each blocked
     * connection would exceed its limit by a message. Other traffic must not wait, so a shared connection continues.
     */
    public void beforeBody(String exchange, String routingKey, boolean persistent, long bodyBytes) {
        ProducerOperations broker = connection.session().producers();
        if (broker.isResourceAlarmActive()) {
            pauseWhile(() -> bodyBytes > softLimit() - bytes - broker.transactionBytes()
                    && !broker.canParkOnDisk(bodyBytes) && !hasOtherTraffic()
                    && broker.isUnderAlarm(exchange, routingKey, persistent));
        }
    }

    public void beforeBody(PublishDestination to, boolean persistent, long bodyBytes) {
        beforeBody(to.exchange(), Objects.requireNonNullElse(to.routingKey(), ""), persistent, bodyBytes);
    }

    /** Counts a message that has joined a transaction. Only the commit waits in the broker. */
    public void onUncommitted(Message message) {
        if (connection.inbound().hasAlarm()) {
            beforeBody(message.exchange(), message.routingKey(), message.durable(), 0);
            count(message.sizeBytes(), 0, connection.session().producers()::transactionsExceedShare);
        }
    }

    /**
     * Counts these bytes of the latest publish if an alarm applies to it, and pauses reading beyond the connection's fair
     * share.
     *
     * @param consumerAllowanceBytes additional bytes for a connection whose acknowledgements may end the alarm
     */
    public void onAcceptedDuringAlarm(long sizeBytes, long consumerAllowanceBytes) {
        count(sizeBytes, consumerAllowanceBytes, connection.session().producers()::isLatestPublishUnderAlarm);
    }

    private void count(long sizeBytes, long consumerAllowanceBytes, BooleanSupplier applies) {
        if (applies.getAsBoolean()) {
            acceptedBytes += sizeBytes;
            long excessBytes = acceptedBytes - connection.session().producers().fairShareBytes();
            if (excessBytes > 0 && (excessBytes > consumerAllowanceBytes || !connection.consumes())) {
                pauseWhile(applies);
            }
        }
    }

    private void pauseWhile(BooleanSupplier condition) {
        if (condition.getAsBoolean()) {
            alarmPause = condition;
            connection.inbound().onPublished();
            pauses.add(WaitReason.ALARM);
        }
    }

    void onAlarmChanged() {
        if (!connection.inbound().hasAlarm() || (alarmPause != null && !alarmPause.getAsBoolean())) {
            alarmPause = null;
            acceptedBytes = 0;
            pauses.remove(WaitReason.ALARM);
        }
    }

    // ---- the last resort

    /** Publishes left by closed channels stay parked, but must not cause another channel to be closed. */
    private long bytesOfOpenChannels() {
        long sum = 0;
        for (ParkingProducer each : producers) {
            if (each.isOpen()) {
                sum += each.chargedBytes();
            }
        }
        return sum;
    }

    private void closeLargestProducer() {
        ParkingProducer largest = null;
        for (ParkingProducer each : producers) {
            boolean larger = largest == null || each.chargedBytes() > largest.chargedBytes();
            if (each.isOpen() && Objects.requireNonNull(each.blockedReason()).closesChannel() && larger) {
                largest = each;
            }
        }
        if (largest != null) {
            BlockedReason reason = Objects.requireNonNull(largest.blockedReason());
            report(LogEvent.PRODUCER_CLOSED, "Closed blocked " + largest.description(), reason);
            largest.close(limitError(reason));
        }
    }

    private void stopReading() {
        readState = ReadState.STOPPED;
        pauses.add(WaitReason.FULL_ADDRESS);
        scheduleSlice();
    }

    private void scheduleSlice() {
        if (nextSlice == null && bytes < hardLimit) {
            nextSlice = connection
                    .loop()
                    .schedule(connection.consumes() ? CONSUMERS_SLICE_PAUSE_NANOS : SLICE_PAUSE_NANOS, this::readSlice);
        }
    }

    private void readSlice() {
        nextSlice = null;
        readState = ReadState.SLICE;
        sliceLeft = Math.min(SLICE_BYTES, hardLimit - bytes);
        pauses.remove(WaitReason.FULL_ADDRESS);
    }

    private void resumeReading() {
        cancelSlice();
        readState = ReadState.NORMAL;
        pauses.remove(WaitReason.FULL_ADDRESS);
        connection.inbound().setFullAddress(null);
    }

    private void cancelSlice() {
        if (nextSlice != null) {
            nextSlice.cancel();
            nextSlice = null;
        }
    }

    private void report(LogEvent event, String action, BlockedReason reason) {
        long count = connection.limits().fullAddressLog().tryAcquire(connection.loop().nanoTime());
        if (count > 0) {
            connection.log().log(event,
                    "{}: {}, and the client keeps publishing; {} bytes on this connection are waiting for capacity{}",
                    action,
                    describe(reason),
                    bytes,
                    LogRateLimiter.suffix(count - 1));
        }
    }

    private static String describe(BlockedReason reason) {
        return reason.isAlarm()
                ? reason.limit()
                : "address '" + reason.address() + "' in vhost '" + reason.virtualHost() + "' is full: "
                        + reason.limit();
    }

    /** Stops tracking when the connection closes; the broker drops the parked publishes. */
    void end() {
        ended = true;
        stops.endSurvey();
        cancelSlice();
    }
}
