package io.sluicemq.server.rabbitmq;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.impl.Frame;
import com.rabbitmq.client.impl.FrameHandler;
import io.sluicemq.api.message.BodyStore;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps large bodies from RabbitMQ's client, which would assemble them on the heap. The client sees an empty body, and
 * its callback can {@linkplain #claim claim} the frames that follow. Only the reader thread uses this class.
 */
final class LargeBodyDiverter {

    /** The class and the weight precede the body size in a content header (§4.2.6.1). */
    private static final int BODY_SIZE_OFFSET = 2 * Short.BYTES;

    private record Body(long remaining, Consumer<byte[]> pieces) {}

    /** By channel. */
    private final Map<Integer, Body> incomplete = new HashMap<>();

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

    /** Returns the real length of the body that the client has just reported. The frames of a large one go to {@code pieces}. */
    long claim(int channel, byte[] reported, Consumer<byte[]> pieces) {
        Body body = incomplete.computeIfPresent(channel, (_, large) -> new Body(large.remaining, pieces));
        return body == null ? reported.length : body.remaining;
    }

    private @Nullable Frame read(FrameHandler frames) throws IOException {
        while (frames.readFrame() instanceof Frame frame) {
            Body body = incomplete.remove(frame.getChannel());
            if (body == null) {
                return frame.getType() == AMQP.FRAME_HEADER ? onHeader(frame) : frame;
            }
            long remaining = body.remaining - frame.getPayload().length;
            if (frame.getType() != AMQP.FRAME_BODY || remaining < 0) {
                throw new IOException("the peer sent a body that does not have its declared size");
            }
            if (remaining > 0) {
                incomplete.put(frame.getChannel(), new Body(remaining, body.pieces));
            }
            body.pieces.accept(frame.getPayload());
        }
        return null;
    }

    private Frame onHeader(Frame frame) throws IOException {
        ByteBuffer header = ByteBuffer.wrap(frame.getPayload());
        long size = header.getLong(BODY_SIZE_OFFSET);
        if (size < 0) {
            throw new IOException("the peer sent an invalid content header");
        } else if (size <= BodyStore.THRESHOLD_BYTES) {
            return frame;
        }
        incomplete.put(frame.getChannel(), new Body(size, _ -> {}));
        return new Frame(AMQP.FRAME_HEADER, frame.getChannel(), header.putLong(BODY_SIZE_OFFSET, 0).array());
    }
}
