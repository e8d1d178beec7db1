package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs one channel's commands in order. While a broker request is pending, later commands are queued, so a pipelining
 * client sees the same results as a synchronous one. Other channels continue until the connection reaches its limit on
 * queued bytes. A blocked publish does not wait here; see {@link ParkingProducer}.
 *
 * @param <C> a decoded command, which must not refer to the input buffer
 */
@LoopOwned
public final class CommandQueue<C> {

    /** The channel that executes the commands. */
    public interface Handler<C> {

        boolean isOpen();

        /** Returns the estimated heap usage, which must not change while the command is queued. */
        int sizeBytes(C command);

        void process(C command);

        /** Called once after {@link CommandQueue#release}, when no request is pending. */
        default void onReleased() {}
    }

    /** A deque never shrinks, so one that has held more commands is replaced when it is empty. */
    private static final int RETAINED_COMMANDS = 64;

    private final ProtocolConnection connection;
    private final Handler<C> handler;
    private ArrayDeque<C> queued = new ArrayDeque<>(0);
    private boolean oversized;
    private int pendingRequests;
    private boolean draining;
    private boolean releasing;

    public CommandQueue(ProtocolConnection connection, Handler<C> handler) {
        this.connection = connection;
        this.handler = handler;
    }

    /** Processes or queues a command. */
    public void submit(C command) {
        if (mustWait()) {
            enqueue(command);
        } else {
            handler.process(command);
        }
    }

    /** If false, the caller may process a command directly, without allocating it. */
    public boolean mustWait() {
        return pendingRequests > 0 || !queued.isEmpty();
    }

    public void enqueue(C command) {
        queued.add(command);
        oversized |= queued.size() > RETAINED_COMMANDS;
        connection.inbound().onCommandsQueued(handler.sizeBytes(command));
    }

    /** Processes queued commands until the channel has to wait again. */
    public void drain() {
        if (draining) {
            return;
        }
        draining = true;
        if (!queued.isEmpty()) {
            connection.turns().run(this::processQueued);
        }
        draining = false;
        connection.inbound().onBatchProcessed();
        connection.continueClose();
    }

    private void processQueued() {
        while (canProcess() && !queued.isEmpty()) {
            handler.process(dequeue());
            connection.turns().check();
        }
    }

    private boolean canProcess() {
        ReadPauseTracker pauses = connection.pauses();
        return handler.isOpen()
                && pendingRequests == 0
                && !pauses.has(WaitReason.OUTPUT)
                && !pauses.has(WaitReason.YIELDING)
                && !pauses.has(WaitReason.JOURNAL_CAPACITY);
    }

    private C dequeue() {
        C command = queued.removeFirst();
        if (oversized && queued.isEmpty()) {
            oversized = false;
            queued = new ArrayDeque<>(0);
        }
        connection.inbound().onCommandsQueued(-handler.sizeBytes(command));
        return command;
    }

    /** Queues later commands until the returned callback runs. Neither action runs if the channel has closed. */
    public <T extends @Nullable Object> Callback<T> request(Consumer<T> done, Consumer<BrokerError> failed) {
        beginRequest();
        return Callback.<T>of(
                result -> finishRequest(() -> done.accept(result)), error -> finishRequest(() -> failed.accept(error)));
    }

    private void finishRequest(Runnable action) {
        if (handler.isOpen()) {
            action.run();
        }
        endRequest();
    }

    /** Queues later commands, and defers {@link Handler#onReleased}, until {@link #endRequest} is called. */
    public void beginRequest() {
        pendingRequests++;
    }

    public void endRequest() {
        pendingRequests--;
        if (handler.isOpen()) {
            drain();
        } else if (releasing && pendingRequests == 0) {
            releasing = false;
            handler.onReleased();
        }
    }

    /** Counts a blocked request that later commands have overtaken as a queued command; negative when it ends. */
    public void addOvertakenBytes(int deltaBytes) {
        connection.inbound().onCommandsQueued(deltaBytes);
        if (handler.isOpen()) {
            connection.inbound().onBatchProcessed(); // an idle connection would otherwise keep the charge
        }
    }

    /** Discards the queued commands of a closed channel and runs {@code cleanup}, which may begin requests. */
    public void release(Runnable cleanup) {
        releasing = true;
        beginRequest();
        while (!queued.isEmpty()) {
            dequeue();
        }
        cleanup.run();
        endRequest();
    }
}
