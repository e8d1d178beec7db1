package io.sluicemq.broker.queue.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.capacity.BodyCharge;
import io.sluicemq.broker.journal.BridgeRecord;
import io.sluicemq.broker.journal.BridgeRecord.NumberedPosition;
import io.sluicemq.broker.journal.StreamSequence;
import io.sluicemq.broker.queue.bridge.HomeCommand.Kind;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The copies of the messages that one home has lent to this shard. A copy is journaled with its number, so that
 * transactions and XA acknowledge it like any message. It is never ready: it waits for its consumer, is unacknowledged,
 * or has been returned.
 *
 * <p>Invariants: copies are stored in order, so the mark covers all lower numbers. A copy is delivered at most once,
 * and never after a restart. It is reported as consumed only once its removal is durable. A returned copy is removed
 * only once the home's release is durable, because the home takes a missing copy for a consumed one.
 */
@LoopOwned
final class CopyStream {

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** How long a new session waits for consumers to settle the messages that no other consumer may overtake. */
    private static final long SETTLE_NANOS = TimeUnit.SECONDS.toNanos(30);

    private record Arrival(CopyHeader header, Message message) {}

    private record Returned(QueueEntry entry, Outcome outcome) {}

    final HomeQueue home;
    final QueueState queue;

    /** The relays that have copies waiting for their consumer. */
    final Set<ConsumerRelay> waiting = new LinkedHashSet<>();

    /** Null while there is no connection, and briefly after it opens. */
    @Nullable
    HomeSession session;

    private final long id;
    private final Map<QueueEntry, Long> numbers = new LinkedHashMap<>();
    private final Map<Long, Returned> returned = new LinkedHashMap<>();
    private final Map<QueueConsumer, ConsumerRelay> relays = new LinkedHashMap<>();
    private final Map<Long, ConsumerRelay> relaysById = new HashMap<>();
    /** The copies that wait for journal capacity. The windows of their consumers bound them. */
    private final ArrayDeque<Arrival> unstored = new ArrayDeque<>(0);
    private List<Long> consumed = new ArrayList<>();
    private @Nullable ShardChannel channel;
    private Loop.@Nullable Timer startTimer;
    private boolean solicited;
    private boolean retrying;
    private boolean scheduled;
    private long mark;
    private long relayIds;

    CopyStream(HomeQueue home, long id) {
        this.home = home;
        this.queue = home.queue;
        this.id = id;
    }

    // ---- consumers

    ConsumerRelay relay(QueueConsumer consumer) {
        ConsumerRelay relay = new ConsumerRelay(this, ++relayIds, consumer);
        startSession(true);
        relays.put(consumer, relay);
        relaysById.put(relay.id, relay);
        return relay;
    }

    @Nullable
    ConsumerRelay find(QueueConsumer consumer) {
        return relays.get(consumer);
    }

    void remove(ConsumerRelay relay) {
        relays.remove(relay.consumer);
        relaysById.remove(relay.id);
    }

    void closeRelays() {
        List.copyOf(relays.values()).forEach(ConsumerRelay::close);
    }

    /** Delivers at once, because the queue returns shared credit that a consumer has not used when it is granted. */
    void onDemandChanged() {
        if (!waiting.isEmpty()) {
            List.copyOf(waiting).forEach(ConsumerRelay::deliver);
        }
        schedule();
    }

    void schedule() {
        if (!scheduled) {
            scheduled = true;
            queue.loop().atIterationEnd(this::report);
        }
    }

    private void report() {
        scheduled = false;
        startSession(false);
        List<Long> removed = consumed;
        consumed = new ArrayList<>();
        if (session instanceof HomeSession current) {
            if (!removed.isEmpty()) {
                // A later session starts with the complete state, but none follows the queue's deletion.
                queue.journal.whenDurable(() -> current.send(HomeCommand.of(Kind.CONSUMED, removed)));
            }
            List.copyOf(relays.values()).forEach(ConsumerRelay::report);
            current.flush();
        }
    }

    /** Without a session the command is not needed, because the next one starts with the complete state. */
    void send(HomeCommand command) {
        if (session != null) {
            session.send(command);
        }
    }

    // ---- sessions

    void onOpened(ShardChannel opened) {
        channel = opened;
        schedule();
    }

    void onClosed() {
        channel = null;
        endSession();
    }

    private void startSession(boolean wanted) {
        if (session != null || channel == null || retrying || queue.isRemoved()
                || !wanted && !solicited && relays.isEmpty() && numbers.isEmpty()) {
            return;
        }
        if (numbers.keySet().stream().noneMatch(this::mustNotBeOvertaken)) {
            synchronize();
        } else if (startTimer == null) {
            startTimer = queue.loop().schedule(SETTLE_NANOS, this::synchronize);
        }
    }

    /** The home has lost this consumer's proxy, and with it the consumer's groups or its turn as the only consumer. */
    private boolean mustNotBeOvertaken(QueueEntry entry) {
        return entry.consumer instanceof QueueConsumer consumer
                && (entry.group() != null || consumer.spec().exclusive() || queue.options().singleActiveConsumer()
                        || consumer.spec().arguments().containsKey(ConsumerSpec.SINGLE_ACTIVE));
    }

    private void synchronize() {
        cancelTimer();
        solicited = false;
        HomeSession started = new HomeSession(queue, requireNonNull(channel), channel.newSession());
        session = started;
        started.awaitJournal();
        started.send(HomeCommand.of(Kind.SYNC, Stream.concat(Stream.of(mark), numbers.values().stream()).toList()));
        returned.forEach(this::sendReturn);
        relays.values().forEach(ConsumerRelay::onSessionStarted);
        schedule();
    }

    private void endSession() {
        cancelTimer();
        if (session != null) {
            session.close();
            session = null;
        }
        while (unstored.poll() instanceof Arrival dropped) {
            releaseMemory(dropped.message);
        }
        List.copyOf(relays.values()).forEach(ConsumerRelay::onSessionEnded);
    }

    private void cancelTimer() {
        if (startTimer != null) {
            startTimer.cancel();
            startTimer = null;
        }
        retrying = false;
    }

    void onCommands(ShardChannel source, HomeCommand.Batch batch) {
        channel = source;
        for (HomeCommand each : batch.commands()) {
            if (each.kind() == Kind.SOLICIT) {
                solicited = session == null;
            } else if (session != null && session.id == batch.session()) {
                apply(each);
            }
        }
        schedule();
    }

    private void apply(HomeCommand command) {
        switch (command.kind()) {
            case PROBE -> send(HomeCommand.of(Kind.PROBED, command.values()));
            case DROP -> Arrays.stream(command.values()).forEach(this::drop);
            case RESET -> {
                endSession();
                retrying = true;
                startTimer = queue.loop().schedule(RETRY_NANOS, () -> {
                    cancelTimer();
                    schedule();
                });
            }
            default -> {
                if (relaysById.get(command.values()[0]) instanceof ConsumerRelay relay) {
                    relay.apply(command);
                }
            }
        }
    }

    // ---- copies

    void onCopy(CopyHeader header, Message copy) {
        if (session != null && session.id == header.session()) {
            copy.retainBody();
            queue.memory.adjust(copy.memoryBytes());
            unstored.add(new Arrival(header, copy));
            if (unstored.size() == 1) {
                store();
            }
        }
    }

    private void store() {
        while (unstored.peek() instanceof Arrival(CopyHeader header, Message message)) {
            long position = QueueEntry.NOT_JOURNALED;
            if (header.number() != 0 && queue.durable && message.durable()) {
                position = queue.journal.appendCopy(message, new StreamSequence(id, header.number()));
                if (position == QueueJournal.JOURNAL_FULL) {
                    queue.journal.whenWritable(this::store);
                    return;
                }
            }
            unstored.remove();
            QueueEntry entry = newEntry(header, message, position);
            releaseMemory(message);
            if (header.number() != 0) {
                mark = Math.max(mark, header.number());
                numbers.put(entry, header.number());
            }
            if (relaysById.get(header.consumer()) instanceof ConsumerRelay relay) {
                relay.onCopy(header, entry);
            } else {
                giveBack(entry, Outcome.RELEASED);
            }
        }
    }

    private void releaseMemory(Message message) {
        queue.memory.adjust(-message.memoryBytes());
        message.releaseBody();
    }

    private QueueEntry newEntry(CopyHeader header, Message message, long position) {
        long now = queue.loop().currentTimeMillis();
        BodyCharge.attach(message.published(now), 1);
        QueueEntry entry = new QueueEntry(
                queue, message, queue.ready.takeSequence(queue.ready.level(message.priority())),
                QueueEntry.expiresAt(now, 0, message.ttlMillis(), QueueOptions.NONE));
        entry.position = position;
        entry.share = entry.isJournaled() ? queue.journal.lastRecordBytes() : 0;
        entry.deliveryCount = header.deliveryCount();
        entry.remaining = header.remaining();
        entry.redelivered = header.redelivered();
        entry.acquired = header.acquired();
        queue.memory.retain(message);
        queue.account().addUnreserved(message.sizeBytes(), 1);
        queue.rates.countIn();
        home.acks.hold(entry);
        return entry;
    }

    boolean holds(QueueEntry entry) {
        return numbers.containsKey(entry);
    }

    /** See {@link HomeQueue#onSettled}. */
    boolean onSettled(QueueEntry entry, Outcome outcome) {
        if (queue.isRemoved() || !HomeCommand.RETURNS.contains(outcome)) {
            entry.markCommitted(); // makes a rejection durable before the dead letter has reached its target
            onConsumed(entry);
            return false;
        }
        if (entry.consumer != null && find(entry.consumer) instanceof ConsumerRelay relay) {
            relay.recall();
        }
        home.acks.hold(entry);
        giveBack(entry, outcome);
        return true;
    }

    void onConsumed(QueueEntry entry) {
        consumed.add(requireNonNull(numbers.remove(entry)));
        schedule();
    }

    /** Returns a held copy to the home, or discards it if it is a browser's. */
    void giveBack(QueueEntry entry, Outcome outcome) {
        entry.markDelayed();
        if (!queue.isRemoved() && numbers.get(entry) instanceof Long number) {
            Returned copy = new Returned(entry, outcome);
            returned.put(number, copy);
            sendReturn(number, copy);
        } else {
            numbers.remove(entry);
            home.acks.removeHeld(entry);
        }
    }

    private void sendReturn(long number, Returned copy) {
        send(HomeCommand.of(
                Kind.RETURN, number, HomeCommand.RETURNS.indexOf(copy.outcome), copy.entry.redelivered ? 1 : 0));
    }

    private void drop(long number) {
        if (returned.remove(number) instanceof Returned copy) {
            numbers.remove(copy.entry);
            home.acks.removeHeld(copy.entry);
        }
    }

    /** Turns the copies into messages of this partition, because no home will release or deliver them any more. */
    void onHomeRemoved() {
        List<Returned> held = List.copyOf(returned.values());
        returned.clear();
        numbers.clear();
        home.links.dispatcher.dispatchAfter(() -> held.forEach(each -> home.acks.settleRecovered(each.entry, false)));
    }

    // ---- storage

    void restoreMark(long recovered) {
        mark = recovered;
    }

    void restore(long number, QueueEntry entry, boolean prepared) {
        numbers.put(entry, number);
        entry.redelivered = true;
        if (!prepared) {
            entry.settle(Outcome.RELEASED);
        }
    }

    void snapshot(Consumer<BridgeRecord.Transfers> out) {
        Map<Long, QueueEntry> copies = new TreeMap<>();
        numbers.forEach((entry, number) -> copies.put(number, entry));
        String link = StreamSequence.copyLink(id);
        out.accept(new BridgeRecord.Transfers(queue.id(), mark, link, "", List.of()));
        new BridgeRecord.Transfers(
                queue.id(), mark, link, "", NumberedPosition.ofJournaled(copies, QueueEntry::position)).split(out);
    }

    /** The home keeps its partition if the deletion was conditional, so it must learn what was consumed. */
    void onRemoved() {
        closeRelays();
        if (session instanceof HomeSession last) {
            HomeCommand removed = HomeCommand.of(Kind.CONSUMED, consumed);
            session = null;
            queue.journal.whenDurable(() -> queue.loop().execute(() -> {
                last.send(removed);
                last.send(HomeCommand.of(Kind.CLOSE));
            }));
        }
        endSession();
        List.copyOf(returned.keySet()).forEach(this::drop);
    }
}
