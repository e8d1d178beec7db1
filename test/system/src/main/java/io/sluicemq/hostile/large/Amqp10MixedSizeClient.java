package io.sluicemq.hostile.large;

import io.sluicemq.harness.RawAmqp10Client;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.Frame;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Data;
import org.apache.qpid.protonj2.types.messaging.Header;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Begin;
import org.apache.qpid.protonj2.types.transport.Close;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.End;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.Transfer;

/** Sends small and large messages on separate AMQP 1.0 sessions. */
final class Amqp10MixedSizeClient implements MixedSizeClient {

    private static final int SMALL = 0;
    private static final int LARGE = 1;
    private static final int SMALL_SENDER = 0;
    private static final int SMALL_RECEIVER = 1;
    private static final int LARGE_SENDER = 2;
    private static final int LARGE_RECEIVER = 3;
    private static final int SMALL_BYTES = 100;
    private static final int PART_BYTES = 60_000;
    private static final int CREDIT = 1_000_000_000;

    private final RawAmqp10Client peer;
    private final Object writeLock = new Object();
    private final ReceivedFrameQueue<Frame> large = new ReceivedFrameQueue<>();
    private final Semaphore credit = new Semaphore(0);
    private LongConsumer arrived;
    /** The broker's channel number for the large-message session. */
    private int largeChannel = -1;
    /** The broker's handle for the small-message sender link. */
    private long smallHandle = -1;
    /** The delivery count up to which that link has credit. */
    private long limit;

    private long smallSent;
    private long largeSent;
    private long largeReceived;

    Amqp10MixedSizeClient(int port) throws IOException {
        peer = RawAmqp10Client.open(port, 0);
    }

    private void send(byte[]... frames) throws IOException {
        synchronized (writeLock) {
            peer.send(frames);
        }
    }

    private Frame handleUpTo(Class<?> type) throws IOException {
        for (Frame frame = peer.read(); frame != null; frame = peer.read()) {
            if (type.isInstance(frame.performative())) {
                return frame;
            }
            handle(frame);
        }
        throw new IOException("the connection ended before a " + type.getSimpleName());
    }

    @Override
    public void openSmall(LongConsumer listener) throws IOException {
        arrived = listener;
        send(Amqp10TestFrames.frame(SMALL, RawAmqp10Client.sender(SMALL_SENDER, "small")));
        smallHandle = ((Attach) handleUpTo(Attach.class).performative()).getHandle();
        send(Amqp10TestFrames.frame(SMALL, RawAmqp10Client.receiver(SMALL_RECEIVER, "small")));
        handleUpTo(Attach.class);
        send(Amqp10TestFrames.frame(SMALL, RawAmqp10Client.credit(SMALL_RECEIVER, CREDIT)));
    }

    @Override
    public void openLarge() throws IOException {
        send(Amqp10TestFrames.frame(LARGE, RawAmqp10Client.begin()));
        largeChannel = handleUpTo(Begin.class).channel();
        send(Amqp10TestFrames.frame(LARGE, RawAmqp10Client.sender(LARGE_SENDER, "large")));
        handleUpTo(Attach.class);
        send(Amqp10TestFrames.frame(LARGE, RawAmqp10Client.receiver(LARGE_RECEIVER, "large")));
        handleUpTo(Attach.class);
    }

    @Override
    public void begin() {
        Thread.ofPlatform().daemon().name("reader").start(() -> {
            try {
                for (Frame frame = peer.read(); frame != null; frame = peer.read()) {
                    handle(frame);
                }
            } catch (IOException e) {
                // The waiting thread reports the failure as a timeout.
            }
        });
    }

    private void handle(Frame frame) throws IOException {
        switch (frame.performative()) {
            case Detach detach -> throw new IOException("the broker detached a link: " + detach.getError());
            case End end -> throw new IOException("the broker ended a session: " + end.getError());
            case Close close -> throw new IOException("the broker closed the connection: " + close.getError());
            case null -> {
                // heartbeat
            }
            default -> {
                if (frame.channel() == largeChannel) {
                    large.add(frame);
                } else {
                    handleSmall(frame);
                }
            }
        }
    }

    private void handleSmall(Frame frame) throws IOException {
        if (frame.performative() instanceof Flow flow && flow.hasHandle() && flow.getHandle() == smallHandle) {
            // The limit is absolute, so it accounts for transfers in flight.
            long newLimit = flow.getDeliveryCount() + flow.getLinkCredit();
            if (newLimit > limit) {
                credit.release(Math.toIntExact(newLimit - limit));
                limit = newLimit;
            }
        } else if (frame.performative() instanceof Transfer transfer) {
            byte[] payload = frame.payload();
            arrived.accept(ByteBuffer.wrap(payload).getLong(payload.length - Long.BYTES));
            send(Amqp10TestFrames.frame(SMALL, accepted(transfer.getDeliveryId())));
        }
    }

    private static Disposition accepted(long id) {
        return new Disposition()
                .setRole(Role.RECEIVER).setFirst(id).setSettled(true).setState(Accepted.getInstance());
    }

    @Override
    public void sendSmall(long number) throws IOException, InterruptedException {
        if (!credit.tryAcquire(TestDeadline.SECONDS, TimeUnit.SECONDS)) {
            throw new IOException("no credit for small messages for " + TestDeadline.SECONDS + " s");
        }
        byte[] body = ByteBuffer.allocate(SMALL_BYTES).putLong(SMALL_BYTES - Long.BYTES, number).array();
        send(Amqp10TestFrames.frame(
                SMALL, RawAmqp10Client.transfer(SMALL_SENDER, smallSent++).setSettled(true),
                Amqp10TestFrames.encode(new Data(body))));
    }

    @Override
    public void sendLarge(int bytes, boolean durable) throws IOException, InterruptedException {
        byte[] head = Amqp10TestFrames.join(
                Amqp10TestFrames.encode(new Header().setDurable(durable)),
                ByteBuffer.allocate(8).putInt(0x005375B0).putInt(bytes).array());
        send(Amqp10TestFrames.frame(LARGE, RawAmqp10Client.transfer(LARGE_SENDER, largeSent++).setMore(true),
                head));
        byte[] part = new byte[PART_BYTES];
        byte[] frame = Amqp10TestFrames.frame(LARGE, new Transfer().setHandle(LARGE_SENDER).setMore(true), part);
        int at = 0;
        for (; at + PART_BYTES < bytes; at += PART_BYTES) {
            send(frame);
        }
        send(Amqp10TestFrames.frame(LARGE, new Transfer().setHandle(LARGE_SENDER), Arrays.copyOf(part, bytes - at)));
        Disposition response = next(Disposition.class);
        if (response.getState() != Accepted.getInstance()) {
            throw new IOException("a large message was not accepted: " + response);
        }
    }

    private <T> T next(Class<T> type) throws IOException, InterruptedException {
        while (true) {
            Object next = large.take().performative();
            if (type.isInstance(next)) {
                return type.cast(next);
            }
        }
    }

    @Override
    public void receiveLarge(int bytes) throws IOException, InterruptedException {
        send(Amqp10TestFrames.frame(LARGE,
                RawAmqp10Client.credit(LARGE_RECEIVER, 1).setDeliveryCount(largeReceived++)));
        long arrivedBytes = 0;
        long id = -1;
        boolean more = true;
        while (more) {
            Frame frame = large.take();
            if (frame.performative() instanceof Transfer transfer) {
                if (id < 0) {
                    id = transfer.getDeliveryId();
                }
                arrivedBytes += frame.payload().length;
                more = transfer.getMore();
            }
        }
        if (arrivedBytes < bytes) {
            throw new IOException("large message truncated to " + arrivedBytes + " bytes");
        }
        send(Amqp10TestFrames.frame(LARGE, accepted(id)));
    }

    @Override
    public void close() throws IOException {
        peer.close();
    }
}
