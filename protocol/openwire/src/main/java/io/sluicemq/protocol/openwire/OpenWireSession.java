package io.sluicemq.protocol.openwire;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.common.connection.ConnectionReport;
import io.sluicemq.protocol.common.connection.ProtocolChannel;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddConsumer;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddProducer;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The producers and consumers of one JMS session. */
@LoopOwned
final class OpenWireSession implements ProtocolChannel {
    /** The estimated heap of a producer or consumer in this module. */
    private static final int MEMBER_BYTES = 2048;

    private final OpenWireConnection connection;
    private final long number;
    private final Map<Long, OpenWireProducer> producers = new LinkedHashMap<>();
    private final Map<Long, OpenWireConsumer> consumers = new LinkedHashMap<>();

    OpenWireSession(OpenWireConnection connection, long number) {
        this.connection = connection;
        this.number = number;
    }

    @Nullable
    OpenWireProducer producer(SessionMemberId id) {
        return producers.get(id.value());
    }

    @Nullable
    OpenWireConsumer consumer(SessionMemberId id) {
        return consumers.get(id.value());
    }

    /** A repeated command succeeds without effect, because a failover can send it twice. */
    void addProducer(AddProducer command, CommandSteps steps) {
        if (producer(command.id()) != null || !reserve(steps)) {
            return;
        }
        OpenWireProducer producer = new OpenWireProducer(connection, command.id(), command.windowBytes());
        producers.put(command.id().value(), producer);
        // As in ActiveMQ, a deleted temporary destination fails the send and not the creation of its producer.
        if (command.destination() instanceof JmsDestination destination && !destination.temporary()) {
            CommandSteps resolving = steps.group(error -> {
                if (error != null) {
                    removeProducer(command.id());
                }
            });
            connection.dispatcher().destinations().resolve(destination, resolving, _ -> {});
            resolving.finish();
        }
    }

    void addConsumer(AddConsumer command, CommandSteps steps) {
        if (consumer(command.id()) != null || !reserve(steps)) {
            return;
        }
        OpenWireConsumer consumer = new OpenWireConsumer(connection, command);
        consumers.put(command.id().value(), consumer);
        CommandSteps opening = steps.group(error -> {
            if (error == null) {
                consumer.start();
            } else {
                removeConsumer(command.id(), OpenWireConsumer.ALL_DELIVERED, steps);
            }
        });
        new ConsumerOpener(connection, consumer, command).open(opening);
        opening.finish();
    }

    private boolean reserve(CommandSteps steps) {
        BrokerError refusal = connection.session().connectionMemory().reserve(MEMBER_BYTES);
        if (refusal != null) {
            steps.fail(refusal);
        }
        return refusal == null;
    }

    private void releaseMemory(long members) {
        connection.session().connectionMemory().adjust(-members * MEMBER_BYTES);
    }

    void removeProducer(SessionMemberId id) {
        if (producers.remove(id.value()) instanceof OpenWireProducer producer) {
            releaseMemory(1);
            producer.remove();
        }
    }

    void removeConsumer(SessionMemberId id, long lastDeliveredId, CommandSteps steps) {
        if (consumers.remove(id.value()) instanceof OpenWireConsumer consumer) {
            releaseMemory(1);
            consumer.close(lastDeliveredId, steps.add());
        }
    }

    void closeConsumers(long lastDeliveredId, CommandSteps steps) {
        List<OpenWireConsumer> closing = List.copyOf(consumers.values());
        consumers.clear();
        releaseMemory(closing.size());
        closing.forEach(consumer -> consumer.close(lastDeliveredId, steps.add()));
    }

    @Override
    public ConnectionDetails.Channel details() {
        List<ConnectionDetails.Endpoint> endpoints = new ArrayList<>();
        consumers.values().forEach(consumer -> consumer.sources().forEach(source -> endpoints.add(source.details())));
        return new ConnectionDetails.Channel(
                (int) number,
                endpoints.size(),
                consumers.values().stream().mapToLong(OpenWireConsumer::unackedCount).sum(),
                0,
                0,
                false,
                producers.values().stream().anyMatch(OpenWireProducer::isTransacted),
                producers.values().stream().mapToInt(Producer::parkedMessages).sum(),
                producers.values().stream().mapToLong(Producer::parkedBytes).sum(),
                producers.values().stream()
                        .map(ConnectionReport::blockedOn)
                        .filter(reason -> !reason.isEmpty())
                        .findFirst()
                        .orElse(""),
                endpoints,
                producers.values().stream().flatMap(producer -> producer.targets().stream()).toList());
    }

    @Override
    public int producerCount() {
        return producers.size();
    }

    @Override
    public boolean consumes() {
        return !consumers.isEmpty();
    }

    @Override
    public void resume() {
        connection.dispatcher().resume();
    }

    @Override
    public boolean stop() {
        return true; // the connection has already stopped its output
    }

    @Override
    public void release() {
        releaseMemory(producers.size());
        producers.values().forEach(OpenWireProducer::remove);
        producers.clear();
        CommandSteps steps = new CommandSteps(_ -> connection.onChannelReleased());
        closeConsumers(OpenWireConsumer.ALL_DELIVERED, steps);
        steps.finish();
    }
}
