package io.sluicemq.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.link.Amqp091LinkClient.Content;
import io.sluicemq.api.link.LinkDelivery;
import io.sluicemq.api.message.BodyReader;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.peer.PeerSender;
import io.sluicemq.protocol.common.consumer.LargeMessageConverter;
import io.sluicemq.protocol.common.conversion.BodyCodec;
import io.sluicemq.protocol.common.conversion.BodyConversion;
import io.sluicemq.protocol.common.conversion.ConvertedBody;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.qpid.protonj2.types.UnsignedLong;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.messaging.Released;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.LinkError;
import org.jspecify.annotations.Nullable;

/** Publishes an attachment's deliveries in order, as mandatory messages, and reports their confirms as outcomes. */
@LoopOwned
final class Amqp091PeerSender extends Amqp091PeerAttachment implements PeerSender, BodyReader.Listener {

    private static final Pattern SIZE_LIMIT = Pattern.compile("larger than (?:configured )?max size (\\d{1,18})");

    private final RouteSender handler;
    private final ArrayDeque<Delivery> unsent = new ArrayDeque<>(0);
    private @Nullable ConsumerHandle consumer;
    private long limit;
    private long dispatched;
    private long sentBytes;

    // The large message that this attachment is converting, reading or writing.
    private boolean sendsLarge;
    private Runnable releaseLarge = () -> {};
    private @Nullable BodyReader reader;
    private @Nullable Content large;
    private int chargedBytes;
    private @Nullable Runnable memoryWait;

    Amqp091PeerSender(Amqp091PeerConnection connection, RouteSender handler) {
        super(connection, handler);
        this.handler = handler;
    }

    @Override
    void onOpened() {
        handler.onAttach(this, new Attach().setMaxMessageSize(UnsignedLong.valueOf(connection.maxBodyBytes())));
    }

    @Override
    public void start(Attach response, String queue, ConsumerHandle handle) {
        consumer = handle;
    }

    @Override
    public void updateLimit() {
        if (limit != handler.dispatchLimit()) {
            limit = handler.dispatchLimit();
            requireNonNull(consumer).limit(limit);
        }
    }

    @Override
    public long remainingCredit() {
        return Math.max(0, limit - dispatched);
    }

    @Override
    public long sentBytes() {
        return sentBytes;
    }

    @Override
    public void deliver(Delivery delivery) {
        dispatched++;
        if (isOpen()) {
            unsent.add(delivery);
            sendUnsent();
        } else {
            handler.onUnsent(delivery);
        }
    }

    private void sendUnsent() {
        while (!sendsLarge && unsent.peek() instanceof Delivery next) {
            sendsLarge = next.message().chunks() != null || needsConversion(next.message());
            if (!sendsLarge) {
                publish(encode(next.message()));
            } else {
                connection.largeSenders.add(this);
                if (connection.largeSenders.size() == 1) {
                    startLarge();
                }
            }
        }
    }

    private boolean needsConversion(Message message) {
        return LargeMessageConverter.isNeeded(message, connection.client.codec().format());
    }

    private Content encode(Message message) {
        Delivery delivery = unsent.element();
        Amqp091Address to = route.linkQueue() == null ? address : Amqp091Address.parse(handler.addressOf(delivery));
        String key = Objects.requireNonNullElse(to.key(), route.linkQueue() == null ? message.routingKey() : "");
        return connection.client.codec().encode((LinkDelivery) delivery, message, to.exchange(), key);
    }

    private void publish(Content content) {
        Delivery delivery = unsent.remove();
        int bytes = delivery.windowBytes();
        delivery.releaseMessage();
        channel().publish(content, confirmation -> {
            if (isOpen()) {
                handler.onOutcome(delivery, switch (confirmation) {
                    case ACCEPTED -> Accepted.getInstance();
                    case UNROUTABLE -> Released.getInstance();
                    case REJECTED -> new Rejected();
                });
            }
        });
        then(() -> {
            sentBytes += bytes;
            requireNonNull(consumer).written(bytes);
        });
    }

    // ---- large messages

    private void startLarge() {
        Message message = unsent.element().message();
        if (needsConversion(message)) {
            var context = new BodyConversion.Context(peer.loop(), peer.session().conversions(),
                    (BodyCodec) connection.client.codec().format(), connection.maxBodyBytes());
            releaseLarge = BodyConversion.request(context, message, null, Callback.of(this::read, error -> {
                releaseLarge = () -> {};
                onFailed(error);
            }));
        } else {
            read(message);
        }
    }

    private void read(Message message) {
        releaseLarge = message.chunks() instanceof ConvertedBody converted ? converted::release : () -> {};
        Content head = encode(message);
        if (!(message.chunks() instanceof ChunkedBody chunks)) {
            publish(head);
            then(this::endLarge);
        } else if (chunks.length() > connection.maxBodyBytes()) {
            Delivery delivery = unsent.remove();
            requireNonNull(consumer).written(delivery.windowBytes());
            handler.onOutcome(delivery, new Rejected().setError(new ErrorCondition(LinkError.MESSAGE_SIZE_EXCEEDED,
                    "a message exceeds the size limit of " + connection.maxBodyBytes() + " bytes")));
            then(this::endLarge);
        } else {
            load(head, chunks);
        }
    }

    private void load(Content head, ChunkedBody chunks) {
        memoryWait = () -> peer.loop().execute(() -> {
            if (isOpen()) {
                load(head, chunks);
            }
        });
        if (connection.memory.acquireOrWait(chunks.length(), memoryWait)) {
            chargedBytes = chunks.length();
            large = new Content(head.exchange(), head.routingKey(), head.properties(), new byte[chunks.length()]);
            BodyStore store = peer.session().bodies();
            reader = chunks instanceof ConvertedBody converted
                    ? converted.open(store, this)
                    : store.openReader(chunks, this);
            onReadable();
        }
    }

    @Override
    public void onReadable() {
        BodyReader in = requireNonNull(reader);
        byte[] body = requireNonNull(large).body();
        while (in.remaining() > 0) {
            int offset = body.length - in.remaining();
            ByteBuffer piece = in.read(in.remaining());
            if (piece == null) {
                return;
            }
            piece.get(piece.position(), body, offset, piece.remaining());
        }
        publish(requireNonNull(large));
        then(this::endLarge);
    }

    private void endLarge() {
        if (memoryWait != null) {
            connection.memory.ledger().cancelWait(memoryWait);
            connection.memory.release(chargedBytes);
            memoryWait = null;
            chargedBytes = 0;
        }
        if (reader != null) {
            reader.close();
        }
        releaseLarge.run();
        releaseLarge = () -> {};
        reader = null;
        large = null;
        sendsLarge = false;
        boolean hadTurn = equals(connection.largeSenders.peek());
        connection.largeSenders.remove(this);
        if (hadTurn && connection.largeSenders.peek() instanceof Amqp091PeerSender next) {
            next.then(next::startLarge);
        }
        sendUnsent();
    }

    @Override
    public void onFailed(String reason) {
        Matcher size = SIZE_LIMIT.matcher(reason);
        if (size.find()) {
            connection.limitBodies(Long.parseLong(size.group(1)));
        }
        super.onFailed(reason);
    }

    @Override
    void release() {
        unsent.forEach(handler::onUnsent);
        unsent.clear();
        endLarge();
    }
}
