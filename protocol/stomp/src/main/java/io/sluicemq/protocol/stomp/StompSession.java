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
import org.jspecify.annotations.Nullable;

/** Executes the frames of an open connection in order. A frame waits while an earlier one creates a destination. */
@LoopOwned
final class StompSession implements ProtocolChannel, CommandQueue.Handler<StompSession.Command> {

    record Command(@Nullable String receipt, int sizeBytes, Runnable action) {}

    private static final int MAX_TRANSACTIONS = 256;

    private final StompConnection connection;
    private final CommandQueue<Command> commands;
    private final StompDestinations destinations;
    private final StompProducer producer;
    private final StompSubscriptions subscriptions;
    private final Map<String, StompTransaction> transactions = new HashMap<>(0);
    private boolean stopped;

    StompSession(StompConnection connection) {
        this.connection = connection;
        this.commands = new CommandQueue<>(connection, this);
        this.destinations = new StompDestinations(connection);
        this.subscriptions = new StompSubscriptions(connection, destinations);
        this.producer = new StompProducer(connection, destinations, subscriptions);
    }

    void submit(StompFrame frame) {
        commands.submit(new Command(frame.receipt(), frame.sizeBytes(), () -> execute(frame)));
    }

    /** Runs an action after the frames that have been submitted. */
    void afterFrames(Runnable action) {
        commands.submit(new Command(null, 0, action));
    }

    @Override
    public void process(Command command) {
        if (connection.running()) {
            new StompRequest(connection, commands, command.receipt()).guard(command.action());
        }
    }

    private void execute(StompFrame frame) {
        StompRequest request = new StompRequest(connection, commands, frame.receipt());
        switch (frame.command()) {
            case "SEND" -> producer.send(frame, transactionOf(frame), request);
            case "SUBSCRIBE" -> subscriptions.subscribe(frame, request);
            case "UNSUBSCRIBE" -> subscriptions.unsubscribe(frame, request);
            case "ACK", "NACK" -> subscriptions.acknowledge(frame, transactionOf(frame), producer);
            case "BEGIN" -> begin(frame);
            case "COMMIT" -> producer.commit(end(frame), frame.receipt());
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
        String name = StompRequest.checkName(frame.required("transaction"));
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
        String name = frame.required("transaction");
        StompTransaction transaction = Objects.requireNonNull(transactionOf(frame));
        transactions.remove(name);
        return transaction;
    }

    boolean hasIncompleteCommands() {
        return commands.mustWait() || producer.hasIncompleteWork();
    }

    /** Returns whether a message waits for capacity or for the end of an alarm. */
    boolean isBlocked() {
        return producer.isBlocked();
    }

    /** A client that is disconnecting processes no further messages, even if its own are still blocked. */
    void stopConsuming() {
        subscriptions.release();
    }

    @Override
    public ConnectionDetails.Channel details() {
        List<ConnectionDetails.Link> links = subscriptions.details();
        return new ConnectionDetails.Channel(0, links.size(), subscriptions.unacknowledged(), 0, 0, false,
                !transactions.isEmpty(), producer.parkedMessages(), producer.parkedBytes(),
                ConnectionReport.blockedOn(producer), links, producer.targets());
    }

    @Override
    public boolean consumes() {
        return !subscriptions.isEmpty();
    }

    @Override
    public void resume() {
        producer.resume();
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
    public boolean isBlocked(Command command) {
        return false;
    }

    @Override
    public void onReleased() {
        connection.onChannelReleased();
    }
}
