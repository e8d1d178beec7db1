package io.sluicemq.protocol.openwire;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.CommandQueue;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AcknowledgeMessages;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddConsumer;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddProducer;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.AddSession;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.ChangeDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.CommandEnvelope;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.ControlTransaction;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.PullMessage;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.RemoveResource;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.RemoveSubscription;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SendMessage;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SetPrefetch;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.TransactionKey;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.UndecodedCommand;
import io.sluicemq.protocol.openwire.codec.OpenWireType;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Executes the commands of an open connection in order. Transactions span sessions, so all sessions share one queue.
 */
@LoopOwned
final class OpenWireDispatcher implements CommandQueue.Handler<CommandEnvelope> {
    static final int COMMAND_OVERHEAD_BYTES = 256;

    private final OpenWireConnection connection;
    private final CommandQueue<CommandEnvelope> commands;
    private final OpenWireDestinations destinations;
    private final DestinationAdvisories advisories;
    private final OpenWireTransactions transactions;
    private final Map<Long, OpenWireSession> sessions = new LinkedHashMap<>();
    private boolean released;

    OpenWireDispatcher(OpenWireConnection connection) {
        this.connection = connection;
        this.commands = new CommandQueue<>(connection, this);
        this.destinations = new OpenWireDestinations(connection);
        this.advisories = new DestinationAdvisories(connection, destinations);
        this.transactions = new OpenWireTransactions(connection);
    }

    OpenWireDestinations destinations() {
        return destinations;
    }

    DestinationAdvisories advisories() {
        return advisories;
    }

    OpenWireTransactions transactions() {
        return transactions;
    }

    List<OpenWireSession> sessions() {
        return List.copyOf(sessions.values());
    }

    void submit(CommandEnvelope request) {
        commands.submit(request);
    }

    /** Queues later commands, and keeps the broker session open, until the steps have finished and the action has run. */
    CommandSteps await(Consumer<@Nullable OpenWireError> action) {
        commands.beginRequest();
        return new CommandSteps(error -> {
            action.accept(error);
            commands.endRequest();
        });
    }

    @Override
    public void process(CommandEnvelope request) {
        switch (request.command()) {
            case SendMessage send -> send(request, send);
            case AcknowledgeMessages ack -> acknowledge(request, ack);
            case ControlTransaction command -> transactions.process(request, command);
            case PullMessage pull -> control(request, pull.consumer(), consumer -> consumer.pull(pull.timeoutMillis()));
            case SetPrefetch change -> control(request, change.consumer(), each -> each.setPrefetch(change.prefetch()));
            case RemoveResource remove when remove.type() == OpenWireType.CONNECTION_ID ->
                close(request, remove.lastDeliveredId());
            case UndecodedCommand other when other.type() == OpenWireType.SHUTDOWN_INFO ->
                close(request, OpenWireConsumer.ALL_DELIVERED);
            default -> {
                CommandSteps steps = await(error -> connection.respond(request, error));
                configure(request.command(), steps);
                steps.finish();
            }
        }
    }

    private void configure(OpenWireCommand command, CommandSteps steps) {
        switch (command) {
            case AddSession add -> {
                // Session -1 stands for the connection, and usually has only the advisory consumer.
                if (add.session() >= 0) {
                    inSession(add.session(), steps, _ -> {});
                }
            }
            case AddProducer add -> inSession(add.id().session(), steps, session -> session.addProducer(add, steps));
            case AddConsumer add when DestinationAdvisories.serves(add.destination()) -> advisories.add(add, steps);
            case AddConsumer add -> {
                transactions.onConsumerAdded(add.id().session());
                inSession(add.id().session(), steps, session -> session.addConsumer(add, steps));
            }
            case RemoveResource remove -> remove(remove, steps);
            case ChangeDestination change when change.add() -> destinations.create(change.destination(), steps);
            case ChangeDestination change -> destinations.delete(change.destination(), steps);
            case RemoveSubscription unsubscribe -> destinations.unsubscribe(unsubscribe.name(), steps);
            case UndecodedCommand other when other.type() == OpenWireType.BROKER_INFO ->
                steps.fail(OpenWireError.unsupported("a network connector"));
            case UndecodedCommand other -> steps.fail(OpenWireError.unsupported("command type " + other.type()));
            default -> steps.fail(OpenWireError.illegalState("the connection is already open"));
        }
    }

    /** SessionInfo is one-way, so a session that exceeded a limit reports the error again when it is used. */
    private void inSession(long id, CommandSteps steps, Consumer<OpenWireSession> action) {
        if (!sessions.containsKey(id) && connection.admitChannel() instanceof BrokerError refusal) {
            steps.fail(refusal);
        } else {
            action.accept(sessions.computeIfAbsent(id, _ -> new OpenWireSession(connection, id)));
        }
    }

    private void send(CommandEnvelope request, SendMessage send) {
        SessionMemberId id = send.header().producer();
        OpenWireSession session = sessions.get(id.session());
        if (session != null && session.producer(id) instanceof OpenWireProducer producer) {
            producer.onSend(request, send);
            return;
        }
        // After a failover, the client repeats sends whose producer it has closed meanwhile.
        new OpenWireProducer(connection, id, 0).onSend(request, send);
    }

    private @Nullable OpenWireConsumer consumer(SessionMemberId id) {
        OpenWireSession session = sessions.get(id.session());
        return session == null ? null : session.consumer(id);
    }

    /** A command for an unknown consumer is not an error: it can cross the consumer's removal. */
    private void control(CommandEnvelope request, SessionMemberId id, Consumer<OpenWireConsumer> action) {
        if (consumer(id) instanceof OpenWireConsumer consumer) {
            action.accept(consumer);
        }
        connection.respond(request, null);
    }

    private void acknowledge(CommandEnvelope request, AcknowledgeMessages ack) {
        Completion completion = connection.completionOf(request);
        if (consumer(ack.consumer()) instanceof OpenWireConsumer consumer) {
            consumer.acknowledge(ack, completion);
        } else if (ack.transaction() instanceof TransactionKey key && !advisories.contains(ack.consumer())) {
            transactions.fail(key, "the consumer of an acknowledged message is closed");
        }
        if (completion != null) {
            completion.seal();
        }
    }

    private void remove(RemoveResource remove, CommandSteps steps) {
        advisories.remove(remove);
        OpenWireSession session = sessions.get(remove.id().session());
        if (session == null) {
            return;
        }
        switch (remove.type()) {
            case OpenWireType.PRODUCER_ID -> session.removeProducer(remove.id());
            case OpenWireType.CONSUMER_ID -> session.removeConsumer(remove.id(), remove.lastDeliveredId(), steps);
            default -> {
                sessions.remove(remove.id().session());
                session.closeConsumers(remove.lastDeliveredId(), steps);
                session.release();
            }
        }
    }

    private void close(CommandEnvelope request, long lastDeliveredId) {
        CommandSteps steps = await(_ -> connection.onCloseCommand(request));
        sessions().forEach(session -> session.closeConsumers(lastDeliveredId, steps));
        steps.finish();
    }

    boolean hasIncompleteCommands() {
        return commands.mustWait();
    }

    void resume() {
        commands.drain();
    }

    void release() {
        released = true;
        connection.beginCleanup();
        commands.release(() -> {
            advisories.release();
            transactions.release();
            sessions.clear();
        });
    }

    @Override
    public boolean isOpen() {
        return !released;
    }

    @Override
    public int sizeBytes(CommandEnvelope request) {
        return request.sizeBytes() + COMMAND_OVERHEAD_BYTES;
    }

    @Override
    public void onReleased() {
        connection.endCleanup();
    }
}
