package io.sluicemq.protocol.stomp;

import io.sluicemq.api.session.ConnectionDetails;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.connection.CommandQueue;
import io.sluicemq.protocol.common.connection.ConnectionReport;
import io.sluicemq.protocol.common.connection.ProtocolChannel;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Executes the frames of an open connection in order. A frame waits while an earlier one creates a destination or commits. */
@LoopOwned
final class StompSession implements ProtocolChannel, CommandQueue.Handler<StompSession.Command> {

    record Command(@Nullable String receipt, int sizeBytes, Consumer<StompRequest> action) {}

    private static final int MAX_TRANSACTIONS = 256;

    final StompProducer producer;
    final StompSubscriptions subscriptions;
    private final StompConnection connection;
    private final CommandQueue<Command> commands;
    private final Map<String, StompTransaction> transactions = new HashMap<>(0);
    private boolean stopped;

    StompSession(StompConnection connection) {
        this.connection = connection;
        this.commands = new CommandQueue<>(connection, this);
        StompDestinations destinations = new StompDestinations(connection);
        this.subscriptions = new StompSubscriptions(connection, destinations);
        this.producer = new StompProducer(connection, destinations, subscriptions);
    }

    /** Runs an action after the earlier ones, and counts the given heap usage while it waits. */
    void submit(@Nullable String receipt, int sizeBytes, Consumer<StompRequest> action) {
        commands.submit(new Command(receipt, sizeBytes, action));
    }

    @Override
    public void process(Command command) {
        StompRequest request = new StompRequest(connection, commands, command.receipt());
        request.guard(() -> command.action().accept(request));
    }

    void execute(StompFrame frame, StompRequest request) {
        switch (frame.command()) {
            case "SEND" -> producer.send(frame, transactionOf(frame), request);
            case "SUBSCRIBE" -> subscriptions.subscribe(frame, request);
            case "UNSUBSCRIBE" -> subscriptions.unsubscribe(frame, request);
            case "ACK", "NACK" -> subscriptions.acknowledge(frame, transactionOf(frame), producer);
            case "BEGIN" -> begin(frame);
            case "COMMIT" -> producer.commit(end(frame), request);
            case "ABORT" -> {
                end(frame).rollback();
                request.complete();
            }
            case "DISCONNECT" -> connection.disconnect(frame.receipt());
            case "CONNECT", "STOMP" -> throw new StompException("the connection is already open");
            default -> throw new StompException("unknown command '" + frame.command() + "'");
        }
    }

    private void begin(StompFrame frame) {
        frame.checkLength("transaction", StompFrame.MAX_NAME_CHARACTERS);
        String name = frame.required("transaction");
        if (transactions.containsKey(name)) {
            throw new StompException("transaction '" + name + "' has already begun");
        }
        if (transactions.size() == MAX_TRANSACTIONS) {
            throw new StompException("a connection may have at most " + MAX_TRANSACTIONS + " open transactions");
        }
        transactions.put(name, new StompTransaction(connection));
        connection.sendReceipt(frame.receipt());
    }

    private @Nullable StompTransaction transactionOf(StompFrame frame) {
        String name = frame.header("transaction");
        if (name != null && !transactions.containsKey(name)) {
            throw new StompException("no transaction '" + name + "'");
        }
        return transactions.get(name);
    }

    private StompTransaction end(StompFrame frame) {
        StompTransaction transaction = transactionOf(frame);
        transactions.remove(frame.required("transaction"));
        return Objects.requireNonNull(transaction);
    }

    boolean hasIncompleteCommands() {
        return commands.mustWait() || producer.hasIncompleteWork();
    }

    @Override
    public ConnectionDetails.Channel details() {
        List<ConnectionDetails.Endpoint> endpoints = subscriptions.details();
        return new ConnectionDetails.Channel(0, endpoints.size(), subscriptions.unacknowledged(), 0, 0, false,
                !transactions.isEmpty(), producer.parkedMessages(), producer.parkedBytes(),
                ConnectionReport.blockedOn(producer), endpoints, producer.targets());
    }

    boolean hasTransactions() {
        return !transactions.isEmpty();
    }

    @Override
    public boolean consumes() {
        return !subscriptions.isEmpty();
    }

    @Override
    public void resume() {
        commands.drain();
    }

    @Override
    public boolean stop() {
        stopped = true;
        return true;
    }

    @Override
    public void release() {
        commands.release(() -> {
            producer.end();
            transactions.values().forEach(StompTransaction::rollback);
            transactions.clear();
            subscriptions.release();
        });
    }

    @Override
    public boolean isOpen() {
        return !stopped;
    }

    @Override
    public int sizeBytes(Command command) {
        return command.sizeBytes();
    }

    @Override
    public void onReleased() {
        connection.onChannelReleased();
    }
}
