package io.sluicemq.server.rabbitmq;

import static java.util.Objects.requireNonNull;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.Return;
import com.rabbitmq.client.ShutdownSignalException;
import com.rabbitmq.client.impl.ContentHeaderPropertyWriter;
import io.sluicemq.api.link.Amqp091LinkClient;
import io.sluicemq.api.link.Amqp091LinkClient.ChannelListener;
import io.sluicemq.api.link.Amqp091LinkClient.Confirmation;
import io.sluicemq.api.link.Amqp091LinkClient.Content;
import io.sluicemq.api.message.BodyStore;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** One channel of RabbitMQ's client, whose requests run in order on its own thread. Thread-safe. */
final class RabbitMqLinkChannel implements Amqp091LinkClient.Channel {

    /** The weight and the body size, which the client reads before the properties (§4.2.6.1). */
    private static final int HEADER_PREFIX_BYTES = Short.BYTES + Long.BYTES;
    private static final int DELIVERY_BYTES = 512;

    private interface Request {
        void run() throws IOException;
    }

    private record Unconfirmed(int fingerprint, AtomicBoolean returned, Consumer<Confirmation> confirmed) {}

    private final RabbitMqLinkConnection connection;
    private final ChannelListener listener;
    /** An idle channel has no thread, because a connection can have 2,047 channels. */
    private final ExecutorService requests = new ThreadPoolExecutor(
            0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), RabbitMqLinkConnection.THREADS);
    private final ConcurrentSkipListMap<Long, Unconfirmed> unconfirmed = new ConcurrentSkipListMap<>();

    private volatile @Nullable Channel channel;

    // Only the requests access these.
    private String consumerTag = "";
    private boolean failed;

    RabbitMqLinkChannel(RabbitMqLinkConnection connection, ChannelListener listener) {
        this.connection = connection;
        this.listener = listener;
    }

    void open(Connection client) {
        connection.channels.add(requests);
        submit(() -> {
            channel = openChannel(client);
            channel().addShutdownListener(cause -> fail(RabbitMqLinkConnection.describe(cause)));
            channel().addReturnListener(this::onReturn);
            channel().addConfirmListener(
                    (tag, multiple) -> onConfirm(tag, multiple, Confirmation.ACCEPTED),
                    (tag, multiple) -> onConfirm(tag, multiple, Confirmation.REJECTED));
            channel().confirmSelect();
        });
    }

    private Channel channel() {
        return requireNonNull(channel);
    }

    private void submit(Request request) {
        requests.execute(() -> {
            try {
                if (!failed) {
                    request.run();
                }
            } catch (IOException | RuntimeException e) {
                failed = true;
                fail(RabbitMqLinkConnection.describe(e));
            }
        });
    }

    private void fail(String reason) {
        connection.post(() -> listener.onFailed(reason));
    }

    @Override
    public void then(Runnable task) {
        submit(() -> connection.post(task));
    }

    @Override
    public void checkQueue(String queue) {
        submit(() -> channel().queueDeclarePassive(queue));
    }

    @Override
    public void declareIfMissing(String queue, Map<String, @Nullable Object> arguments) {
        submit(() -> {
            Channel probe = openChannel(channel().getConnection()); // a missing queue closes the channel
            try {
                probe.queueDeclarePassive(queue);
                probe.abort();
            } catch (IOException e) {
                if (!(e.getCause() instanceof ShutdownSignalException signal
                        && signal.getReason() instanceof AMQP.Channel.Close close
                        && close.getReplyCode() == AMQP.NOT_FOUND)) {
                    throw e;
                }
                channel().queueDeclare(queue, true, false, false, arguments);
            }
        });
    }

    private static Channel openChannel(Connection client) throws IOException {
        return client.openChannel().orElseThrow(() -> new IOException("the peer allows no further channel"));
    }

    @Override
    public void declareQueue(String queue, Map<String, Object> arguments) {
        submit(() -> channel().queueDeclare(queue, true, false, false, arguments));
    }

    @Override
    public void bind(String queue, String exchange, String key) {
        submit(() -> channel().queueBind(queue, exchange, key));
    }

    @Override
    public void unbind(String queue, String exchange, String key) {
        submit(() -> channel().queueUnbind(queue, exchange, key));
    }

    @Override
    public void replaceConsumer(String queue, int prefetch) {
        submit(() -> {
            String previous = consumerTag;
            consumerTag = "";
            if (prefetch > 0) {
                channel().basicQos(prefetch);
                consumerTag = channel().basicConsume(queue, false, Map.of("x-priority", -1),
                        (_, delivery) -> onDelivery(delivery), _ -> fail("the peer cancelled the consumer"));
            }
            if (!previous.isEmpty()) {
                channel().basicCancel(previous);
            }
        });
    }

    private void onDelivery(Delivery delivery) {
        long bodyBytes = connection.bodies.claim(channel().getChannelNumber(), delivery.getBody(), piece -> {
            Runnable release = connection.reserve(DELIVERY_BYTES + piece.length);
            connection.post(() -> listener.onBodyPiece(piece, release));
        });
        ByteArrayOutputStream properties = new ByteArrayOutputStream();
        try {
            delivery.getProperties()
                    .writePropertiesTo(new ContentHeaderPropertyWriter(new DataOutputStream(properties)));
        } catch (IOException | IllegalArgumentException e) {
            properties.reset(); // the link refuses the message as malformed
        }
        Envelope envelope = delivery.getEnvelope();
        Content content = new Content(envelope.getExchange(), envelope.getRoutingKey(), properties.toByteArray(),
                delivery.getBody());
        Runnable release = connection.reserve(DELIVERY_BYTES + properties.size() + content.body().length);
        connection.post(() -> listener.onDelivery(envelope.getDeliveryTag(), content, bodyBytes, release));
    }

    @Override
    public void acknowledge(long tag) {
        submit(() -> channel().basicAck(tag, false));
    }

    @Override
    public void publish(Content content, Consumer<Confirmation> confirmed) {
        submit(() -> {
            byte[] header = new byte[HEADER_PREFIX_BYTES + content.properties().length];
            System.arraycopy(content.properties(), 0, header, HEADER_PREFIX_BYTES, content.properties().length);
            var properties = new AMQP.BasicProperties(new DataInputStream(new ByteArrayInputStream(header)));
            if (properties.getUserId() != null && !properties.getUserId().equals(connection.peer.user())) {
                properties = properties.builder().userId(null).build(); // RabbitMQ would close the channel
            }
            unconfirmed.put(channel().getNextPublishSeqNo(),
                    new Unconfirmed(
                            fingerprint(content.routingKey(), properties, content.body(), content.body().length),
                            new AtomicBoolean(),
                            confirmed));
            channel().basicPublish(content.exchange(), content.routingKey(), true, properties, content.body());
        });
    }

    private static int fingerprint(String key, AMQP.BasicProperties properties, byte[] body, long bodyBytes) {
        CRC32C checksum = new CRC32C();
        if (bodyBytes <= BodyStore.THRESHOLD_BYTES) { // a larger body is discarded when it returns
            checksum.update(body);
        }
        return Objects.hash(key, properties.getMessageId(), bodyBytes, checksum.getValue());
    }

    /** A return precedes its confirm but has no number. Marking every candidate can duplicate a message, but loses none. */
    private void onReturn(Return message) {
        int returned = fingerprint(message.getRoutingKey(), message.getProperties(), message.getBody(),
                connection.bodies.claim(channel().getChannelNumber(), message.getBody(), _ -> {}));
        List<Unconfirmed> matching =
                unconfirmed.values().stream().filter(each -> each.fingerprint == returned).toList();
        (matching.isEmpty() ? unconfirmed.values() : matching).forEach(each -> each.returned.set(true));
    }

    private void onConfirm(long tag, boolean multiple, Confirmation result) {
        Map<Long, Unconfirmed> covered = unconfirmed.subMap(multiple ? 0 : tag, true, tag, true);
        List<Unconfirmed> all = List.copyOf(covered.values());
        covered.clear();
        connection.post(() -> all
                .forEach(each -> each.confirmed.accept(each.returned.get() ? Confirmation.UNROUTABLE : result)));
    }

    @Override
    public void close() {
        requests.execute(() -> failed = false);
        submit(() -> {
            try {
                if (channel != null) {
                    channel.abort();
                }
            } finally {
                connection.channels.remove(requests);
            }
        });
        requests.shutdown();
    }
}
