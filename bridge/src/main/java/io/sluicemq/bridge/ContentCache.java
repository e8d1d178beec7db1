package io.sluicemq.bridge;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import io.sluicemq.protocol.amqp10.message.StoredMessageCodec.Content;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.Symbol;
import org.jspecify.annotations.Nullable;

/**
 * Lets a message that is in several queues cross a shard's data connection once. The first transfer gives the body a
 * number, and the transfers for the other queues refer to it. Each transfer also states the oldest number that the
 * sender still uses, so the receiver holds no more than the sender. Both charge the bodies to their connection.
 *
 * <p>Only messages that fit one frame are cached. Larger ones interleave, so a reference could overtake its body.
 */
@LoopOwned
final class ContentCache {

    /** The sender has emptied its cache. */
    private static final Symbol CLEARED = LinkProperties.key("content-cleared");

    private static final int MIN_BODY_BYTES = 128;
    private static final int ENTRY_BYTES = 96;

    /** The allowance for the rest of a transfer frame. */
    private static final int METADATA_BYTES = 4096;

    // The limit of one direction of a connection, and that of the connections of a virtual host together.
    private static final long MAX_BYTES = 4 << 20;
    private static final long MAX_TOTAL_BYTES = 8 << 20;

    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final BridgedPeer peer;
    private final OneShotTimer idle;
    private final long maxBytes;
    /** Oldest first. An array equals only itself, and the queues of a message share its body. */
    private final SequencedMap<byte[], Long> sent = new LinkedHashMap<>();
    private final SequencedMap<Long, byte[]> received = new LinkedHashMap<>();
    private long sentBytes;
    private long lastNumber;
    private boolean used;

    ContentCache(BridgedPeer peer) {
        this.peer = peer;
        this.idle = new OneShotTimer(peer.loop());
        this.maxBytes =
                Math.min(MAX_BYTES, MAX_TOTAL_BYTES / Math.max(1, peer.engine().shards().list().peers().size()));
    }

    private static long bytesOf(byte[] body) {
        return ENTRY_BYTES + (long) body.length;
    }

    /** Returns how to send a message whose transfer is written next, or null if it is not cached. */
    @Nullable
    Content toSend(Message message) {
        if (!message.isShared() || message.chunks() != null || message.bodyBytes() < MIN_BODY_BYTES
                || !message.deaths().isEmpty() || !message.extraKeys().isEmpty()
                || message.headerBytes() + message.bodyBytes() + METADATA_BYTES > peer.connection().maxFrameBytes()) {
            return null;
        }
        used = true;
        byte[] body = message.body();
        if (sent.get(body) instanceof Long number) {
            peer.operations().onContentReferenced();
            return new Content(number, oldestSent(), true);
        }
        while (!sent.isEmpty() && sentBytes + bytesOf(body) > maxBytes) {
            evictSent();
        }
        if (bytesOf(body) > maxBytes || peer.session().connectionMemory().reserve(bytesOf(body)) != null) {
            return null;
        }
        sent.put(body, ++lastNumber);
        sentBytes += bytesOf(body);
        idle.start(IDLE_NANOS, this::clearIfIdle);
        return new Content(lastNumber, oldestSent(), false);
    }

    private long oldestSent() {
        return lastNumber - sent.size() + 1;
    }

    private void evictSent() {
        long bytes = bytesOf(sent.pollFirstEntry().getKey());
        sentBytes -= bytes;
        peer.session().connectionMemory().adjust(-bytes);
    }

    private void clearIfIdle() {
        if (used) {
            used = false;
            idle.start(IDLE_NANOS, this::clearIfIdle);
        } else if (peer.isRunning()) {
            while (!sent.isEmpty()) {
                evictSent();
            }
            peer.connection().sendProperties(new LinkProperties().put(CLEARED, true).map());
        }
    }

    /** Returns the complete message, or null if it refers to a body that did not arrive. */
    @Nullable
    Message onReceived(Message message, Content content) {
        evictReceived(content.oldest());
        if (content.isReference()) {
            return received.get(content.number()) instanceof byte[] body ? message.withBody(body) : null;
        }
        if (message.chunks() == null && received.putIfAbsent(content.number(), message.body()) == null) {
            peer.session().connectionMemory().adjust(bytesOf(message.body()));
        }
        return message;
    }

    void onProperties(LinkProperties properties) {
        if (properties.flag(CLEARED)) {
            evictReceived(Long.MAX_VALUE);
        }
    }

    private void evictReceived(long oldest) {
        while (!received.isEmpty() && received.firstEntry().getKey() < oldest) {
            peer.session().connectionMemory().adjust(-bytesOf(received.pollFirstEntry().getValue()));
        }
    }

    /** The session releases the memory. */
    void stop() {
        idle.cancel();
    }
}
