package io.sluicemq.server.rabbitmq;

import io.sluicemq.api.link.Amqp091LinkClient;
import io.sluicemq.api.link.LinkPeerConfig;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.base.Loop;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.ResourceLedger;
import io.sluicemq.base.resource.Share;
import io.sluicemq.protocol.amqp091.Amqp091LinkCodec;
import java.time.Duration;

/**
 * Connects AMQP 0-9-1 links through RabbitMQ's Java client.
 *
 * @param timeout the limit for the TCP connection, and for the handshake
 */
public record RabbitMqLinkClient(Duration timeout, ResourceLedger connectionMemory) implements Amqp091LinkClient {

    private static final Codec CODEC = new Amqp091LinkCodec();

    @Override
    public Amqp091LinkClient.Connection connect(LinkUrl url, LinkPeerConfig peer, String name, Share memory,
            Loop loop,
            ConnectionListener listener) {
        RabbitMqLinkConnection connection = new RabbitMqLinkConnection(peer, loop, listener, memory);
        connection.start(url, name, (int) timeout.toMillis());
        return connection;
    }

    @Override
    public Codec codec() {
        return CODEC;
    }

    @Override
    public Share memory(String virtualHost) {
        return connectionMemory.share(Holder.virtualHost(virtualHost).user("AMQP 0-9-1 links"));
    }

    /** A body must fit while clients use a part of the memory. */
    @Override
    public int maxBodyBytes(Share memory) {
        return (int) Math.min(BodyStore.MAX_HEAP_BYTES, memory.ledger().capacity() / 5);
    }
}
