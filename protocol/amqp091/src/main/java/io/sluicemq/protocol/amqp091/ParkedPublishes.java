package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Hold;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.BlockedNotice.Cause;
import io.sluicemq.protocol.amqp091.ReadingPauses.Reason;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Limits the memory used by one connection's parked publishes, which wait for capacity in a full address so that the
 * connection's other traffic can continue.
 *
 * <p>The soft limit covers the data in flight when channel.flow is sent, and is lower for clients that do not support
 * channel.flow. Above it, the address's settings select the last resort: close the channel with the most parked bytes,
 * or pause reading. A closed channel's publishes stay parked, so reading always pauses at four times the soft limit.
 *
 * <p>A paused connection is still read in periodic slices, up to a hard limit, to keep acknowledgements, heartbeats and
 * other channels working. A slice ends only when more publishes are parked. Normal reading resumes at half the soft
 * limit.
 *
 * <p>Invariant: at most four times the soft limit plus two messages is parked. Reading is paused for
 * {@link Reason#FULL_ADDRESS} if and only if the state is {@link Reading#STOPPED}.
 */
@LoopOwned
final class ParkedPublishes {

    /** The soft limit for clients that support channel.flow; normally larger than the socket buffers. */
    static final long OBEYING_ALLOWANCE = 8L << 20;

    /** The bytes that may be parked during one slice. */
    static final long SLICE_BYTES = 32 * 1024;

    static final int ROOF = 4;

    private static final long SLICE_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Shorter for a connection that also consumes, because its acknowledgements may free the capacity. */
    private static final long CONSUMERS_SLICE_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** A slice that lasts this long no longer counts as restricted reading. */
    private static final long LONG_SLICE_NANOS = TimeUnit.SECONDS.toNanos(30);

    private enum Reading {
        FREE,
        STOPPED,
        SLICE
    }

    private final ConnectionSession connection;
    private final ReadingPauses pauses;
    private final BlockedNotice blocked;
    private final LogLimit logLimit;
    /** The producers with parked publishes. */
    private final Set<ChannelProducer> producers = new LinkedHashSet<>(0);

    private long bytes;
    /** Whether more than half of the soft limit is used. */
    private boolean tight;
    private boolean full;
    private Reading reading = Reading.FREE;
    private long roof;
    private long sliceLeft;
    private long sliceBegan;
    private Loop.Timer nextSlice;
    private boolean ended;

    /** @param logLimit shared by all connections */
    ParkedPublishes(ConnectionSession connection, ReadingPauses pauses, BlockedNotice blocked, LogLimit logLimit) {
        this.connection = connection;
        this.pauses = pauses;
        this.blocked = blocked;
        this.logLimit = logLimit;
    }

    boolean isEmpty() {
        return producers.isEmpty();
    }

    boolean mayGrow() {
        return bytes < allowance();
    }

    /** Whether reads are restricted, in which case the client must not be timed out. */
    boolean slowsReading() {
        return switch (reading) {
            case FREE -> false;
            case STOPPED -> true;
            case SLICE -> connection.loop().nanoTime() - sliceBegan < LONG_SLICE_NANOS;
        };
    }

    private long allowance() {
        return Math.min(
                connection.peer().obeysFlow() ? OBEYING_ALLOWANCE : connection.options().maxParkedBytes(),
                connection.client().fairShareBytes());
    }

    void changed(ChannelProducer producer, long differenceBytes, int differenceMessages) {
        if (ended) {
            return;
        }
        bytes += differenceBytes;
        if (differenceMessages > 0) {
            producers.add(producer);
            grown(producer, differenceBytes);
        } else {
            if (producer.parkedMessages() == 0) {
                producers.remove(producer);
            }
            shrunk(producer);
        }
    }

    private void grown(ChannelProducer producer, long more) {
        long allowed = allowance();
        full = bytes >= allowed;
        if (!tight && bytes > allowed / 2) {
            tight = true;
            producers.forEach(each -> each.signal(true));
        } else {
            producer.signal(tight);
        }
        Hold hold = producer.latestHold();
        if (hold.closesChannel() && bytes > allowed && bytesOfOpenChannels() > allowed) {
            closeHeaviest();
        }
        if (reading == Reading.FREE && bytes > (hold.closesChannel() ? allowed * ROOF : allowed)) {
            roof = hold.closesChannel() ? bytes : bytes + (ROOF - 1) * allowed;
            stopReading();
            blocked.add(Cause.FULL_ADDRESS, words(hold));
            report(LogEvent.PRODUCER_NOT_READ, "Paused reading because of blocked " + producer.description(), hold);
        }
        if (reading == Reading.SLICE) {
            sliceLeft -= more;
            if (sliceLeft <= 0) {
                stopReading();
            }
        }
    }

    private void shrunk(ChannelProducer producer) {
        long resumeAt = allowance() / 2;
        if (bytes <= resumeAt) {
            tight = false;
        }
        if (reading != Reading.FREE) {
            if (bytes <= resumeAt) {
                readOn();
            } else if (reading == Reading.STOPPED) {
                scheduleSlice();
            }
        }
        producer.signal(tight);
        if (full && mayGrow()) {
            full = false;
            // A channel whose stop has timed out may now be allowed one more publish.
            producers.forEach(each -> each.signal(tight));
        }
        if (producer.parkedMessages() == 0) {
            producer.channel().noneParked();
        }
        if (isEmpty()) {
            connection.noneParked();
        }
    }

    // ---- the last resort

    /** Publishes left by closed channels stay parked, but must not cause another channel to be closed. */
    private long bytesOfOpenChannels() {
        long sum = 0;
        for (ChannelProducer each : producers) {
            if (each.channel().open()) {
                sum += each.parkedBytes();
            }
        }
        return sum;
    }

    private void closeHeaviest() {
        ChannelProducer heaviest = null;
        for (ChannelProducer each : producers) {
            boolean heavier = heaviest == null || each.parkedBytes() > heaviest.parkedBytes();
            if (each.channel().open() && each.latestHold().closesChannel() && heavier) {
                heaviest = each;
            }
        }
        if (heaviest != null) {
            Hold hold = heaviest.latestHold();
            report(LogEvent.PRODUCER_CLOSED, "Closed blocked " + heaviest.description(), hold);
            heaviest.channel().fail(BrokerFaults.of(
                    new BrokerError.AddressFull(
                            hold.address(),
                            hold.virtualHost(),
                            hold.limit() + ", and the limit on blocked publishes is exceeded"),
                    MethodId.BASIC_PUBLISH));
        }
    }

    private void stopReading() {
        reading = Reading.STOPPED;
        pauses.add(Reason.FULL_ADDRESS);
        scheduleSlice();
    }

    private void scheduleSlice() {
        if (nextSlice == null && bytes < roof) {
            nextSlice = connection
                    .loop()
                    .schedule(connection.consumes() ? CONSUMERS_SLICE_PAUSE_NANOS : SLICE_PAUSE_NANOS, this::readSlice);
        }
    }

    private void readSlice() {
        nextSlice = null;
        reading = Reading.SLICE;
        sliceBegan = connection.loop().nanoTime();
        sliceLeft = Math.min(SLICE_BYTES, roof - bytes);
        pauses.remove(Reason.FULL_ADDRESS);
    }

    private void readOn() {
        cancelSlice();
        reading = Reading.FREE;
        pauses.remove(Reason.FULL_ADDRESS);
        blocked.remove(Cause.FULL_ADDRESS);
    }

    private void cancelSlice() {
        if (nextSlice != null) {
            nextSlice.cancel();
            nextSlice = null;
        }
    }

    private void report(LogEvent event, String what, Hold hold) {
        long times = logLimit.take(connection.loop().nanoTime());
        if (times > 0) {
            connection.log().line(event,
                    "{}: {}, and the client keeps publishing; {} bytes on this connection are waiting for capacity{}",
                    what,
                    words(hold),
                    bytes,
                    times == 1 ? "" : " (" + (times - 1) + " similar messages suppressed)");
        }
    }

    private static String words(Hold hold) {
        return BrokerFaults.of(new BrokerError.AddressFull(hold.address(), hold.virtualHost(), hold.limit()), 0)
                .text();
    }

    /** Stops tracking when the connection closes; the broker drops the parked publishes. */
    void end() {
        ended = true;
        cancelSlice();
    }
}
