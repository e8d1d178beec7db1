package io.sluicemq.server.rabbitmq;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.impl.Frame;
import com.rabbitmq.client.impl.FrameHandler;
import io.sluicemq.base.resource.Share;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Charges each incoming message before RabbitMQ's client assembles it, and replaces a message above the size limit with
 * an empty marker. The reader thread waits for memory. Thread-safe.
 */
final class InboundBodyLimiter {

    /** The message ID of the marker, which no publisher can guess. */
    static final String OVERSIZED = UUID.randomUUID().toString();

    /** The class and the weight precede the body size in a content header (§4.2.6.1). */
    private static final int BODY_SIZE_OFFSET = 2 * Short.BYTES;

    /** @param charge 0 if the body is discarded */
    private record Body(long remaining, long charge) {}

    private final Share memory;
    private final int maxBodyBytes;
    private final Semaphore available = new Semaphore(0);
    private final Runnable onAvailable = available::release;
    /** By channel. Only the reader thread accesses it. */
    private final Map<Integer, Body> incomplete = new HashMap<>();

    private long charged;
    /** The charge of the message that the latest frame has completed. */
    private long completed;
    private boolean closed;

    InboundBodyLimiter(Share memory, int maxBodyBytes) {
        this.memory = memory;
        this.maxBodyBytes = maxBodyBytes;
    }

    /** A proxy also forwards the default methods that later versions of the client add. */
    FrameHandler wrap(FrameHandler frames) {
        return (FrameHandler) Proxy.newProxyInstance(FrameHandler.class.getClassLoader(),
                new Class<?>[] {FrameHandler.class}, (_, method, arguments) -> {
                    try {
                        return method.getName().equals("readFrame") ? read(frames) : method.invoke(frames, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getTargetException();
                    }
                });
    }

    private @Nullable Frame read(FrameHandler frames) throws IOException {
        takeCharge().run(); // no consumer has taken it, as with a returned message
        while (frames.readFrame() instanceof Frame frame) {
            if (frame.getType() == AMQP.FRAME_HEADER) {
                return onHeader(frame);
            }
            Body body = frame.getType() == AMQP.FRAME_BODY ? incomplete.remove(frame.getChannel()) : null;
            if (body == null) {
                return frame;
            }
            expect(frame.getChannel(), body.remaining - frame.getPayload().length, body.charge);
            if (body.charge > 0) {
                return frame;
            }
        }
        return null;
    }

    private Frame onHeader(Frame frame) throws IOException {
        long size = ByteBuffer.wrap(frame.getPayload()).getLong(BODY_SIZE_OFFSET);
        if (size < 0 || incomplete.containsKey(frame.getChannel())) {
            throw new IOException("the peer sent an invalid content header");
        }
        if (size > maxBodyBytes) {
            expect(frame.getChannel(), size, 0);
            return new AMQP.BasicProperties.Builder().messageId(OVERSIZED).build().toFrame(frame.getChannel(), 0);
        }
        long charge = 2 * size + frame.getPayload().length; // the client copies the frames into one array
        while (!tryCharge(charge)) {
            if (!incomplete.isEmpty()) { // waiting would keep their memory forever
                throw new IOException("the peer interleaves more messages than connection memory can hold");
            }
            available.acquireUninterruptibly();
        }
        expect(frame.getChannel(), size, charge);
        return frame;
    }

    private synchronized void expect(int channel, long remaining, long charge) {
        if (remaining > 0) {
            incomplete.put(channel, new Body(remaining, charge));
        } else {
            completed += charge;
        }
    }

    private synchronized boolean tryCharge(long bytes) throws IOException {
        if (closed) {
            throw new IOException("the connection was closed");
        }
        boolean acquired = memory.acquireOrWait(bytes, onAvailable);
        charged += acquired ? bytes : 0;
        return acquired;
    }

    /** Returns the action that releases the memory of the message that has just arrived. */
    synchronized Runnable takeCharge() {
        long bytes = completed;
        completed = 0;
        return () -> release(bytes);
    }

    private synchronized void release(long bytes) {
        if (!closed && bytes > 0) {
            charged -= bytes;
            memory.release(bytes);
        }
    }

    /** Releases all charges, and ends the reader's wait. */
    synchronized void close() {
        memory.ledger().cancelWait(onAvailable);
        release(charged);
        closed = true;
        available.release();
    }
}
