package io.sluicemq.broker.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.bridge.HomeChannel;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.admission.credit.CreditReservation;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.bridge.CopyHeader;
import io.sluicemq.broker.queue.bridge.HomeCommand;
import io.sluicemq.broker.queue.bridge.HomeQueue;
import io.sluicemq.broker.queue.bridge.ShardChannel;
import io.sluicemq.broker.queue.bridge.ShardChannels;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Passes the traffic of home queues between a data connection and the loops of the queues. */
final class SessionHomeChannel implements HomeChannel, ShardChannel, SessionBridgeOperations.Resource {

    private final SessionBridgeOperations links;
    private final VirtualHost host;
    private final Loop loop;
    private final String shard;
    private final long generation;
    private final Transport transport;
    private final ConcurrentCounter sessions = new ConcurrentCounter();
    /** Owned by the session's loop. */
    private boolean closed;

    SessionHomeChannel(SessionBridgeOperations links, String shard, long generation, Transport transport) {
        this.links = links;
        this.host = links.session.host();
        this.loop = links.session.loop();
        this.shard = shard;
        this.generation = generation;
        this.transport = transport;
        onEachLoop(channels -> channels.onOpened(this));
    }

    private void onEachLoop(Consumer<ShardChannels> task) {
        for (Loop each : host.home().loops) {
            loop.send(each, () -> task.accept(host.queueHost(each.index()).shardChannels()));
        }
    }

    @Override
    public void onCommands(String queue, byte[] commands) {
        HomeCommand.Batch batch = HomeCommand.Batch.decode(commands);
        onQueue(queue, (here, home) -> {
            if (home != null) {
                home.onCommands(this, batch);
            } else if (batch.firstKind() == HomeCommand.Kind.SYNC) {
                send(here, queue,
                        new HomeCommand.Batch(batch.session(), List.of(HomeCommand.of(HomeCommand.Kind.RESET))));
            }
        });
    }

    @Override
    public void onCopy(Message received, Producer producer) {
        CreditReservation.spendUnreserved(producer);
        CopyHeader header = CopyHeader.of(received.path());
        Message copy = received.forwarded(List.of(), received.deaths());
        copy.retainBody();
        onQueue(header.queue(), (_, home) -> {
            if (home != null) {
                home.onCopy(this, header, copy);
            }
            copy.releaseBody();
        });
    }

    /** Runs the task on the queue's loop, or without a queue if that is missing or the connection was replaced. */
    private void onQueue(String name, BiConsumer<Loop, @Nullable HomeQueue> task) {
        if (!closed && host.table().queue(name) instanceof QueueProxy proxy && proxy.isShared()) {
            Queue queue = proxy.queue();
            proxy.run(loop, () -> {
                boolean open = !queue.isRemoved() && host.queueHost(queue.loop().index()).shardChannels().isOpen(this);
                task.accept(queue.loop(), open ? queue.bridges().home() : null);
            });
        } else {
            task.accept(loop, null);
        }
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            links.resources.remove(this);
            onEachLoop(channels -> channels.onClosed(this));
        }
    }

    @Override
    public String shard() {
        return shard;
    }

    @Override
    public long generation() {
        return generation;
    }

    @Override
    public long newSession() {
        return sessions.getAndIncrement() + 1;
    }

    @Override
    public @Nullable MessageFilter compile(String selector) {
        return requireNonNull(host.filters()).apply(selector);
    }

    @Override
    public void send(Loop here, String queue, HomeCommand.Batch commands) {
        byte[] bytes = commands.encode();
        here.send(loop, () -> {
            if (!closed) {
                transport.send(queue, bytes);
            }
        });
    }

    @Override
    public void send(Loop here, Message copy, long expiresAtMillis) {
        here.send(loop, () -> {
            if (closed) {
                copy.releaseBody();
            } else {
                transport.send(copy, expiresAtMillis);
            }
        });
    }
}
