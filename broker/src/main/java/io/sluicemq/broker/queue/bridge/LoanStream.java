package io.sluicemq.broker.queue.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.bridge.BridgeConsumerSpec;
import io.sluicemq.api.bridge.InDoubtMessages;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import io.sluicemq.broker.journal.BridgeRecord;
import io.sluicemq.broker.journal.BridgeRecord.NumberedPosition;
import io.sluicemq.broker.queue.bridge.HomeCommand.Kind;
import io.sluicemq.broker.queue.dispatch.Dispatcher;
import io.sluicemq.broker.queue.entry.HeldDeliveries;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The messages that a home queue has lent to one shard, and the proxies of that shard's consumers. A loan is an
 * unacknowledged message with a number. It ends when the shard reports its copy as consumed or returns it; without a
 * session it is in doubt.
 *
 * <p>Invariants, as for {@link OutboundStream}: a number is durable before its copy is sent, copies are sent in order,
 * and the release of a number is journaled before the message is dispatched again. The release is also durable before
 * any higher number is sent. Otherwise recovery could find the loan below the shard's mark and take it for consumed.
 */
@LoopOwned
final class LoanStream {

    private static final long SOLICIT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final HomeQueue home;
    private final QueueState queue;
    private final Dispatcher dispatcher;
    private final String shard;
    private final TreeMap<Long, QueueEntry> loans = new TreeMap<>();
    private final Map<Long, Proxy> proxies = new LinkedHashMap<>();
    private final HeldDeliveries output;
    private final OneShotTimer solicitation;
    private List<NumberedPosition> unrecorded = new ArrayList<>(0);
    private @Nullable HomeSession session;
    private long sentProbe;
    private long probed;
    private long sinceMillis;

    LoanStream(HomeQueue home, String shard) {
        this.home = home;
        this.queue = home.queue;
        this.dispatcher = home.links.dispatcher;
        this.shard = shard;
        this.solicitation = new OneShotTimer(queue.loop());
        this.sinceMillis = queue.loop().currentTimeMillis();
        this.output = new HeldDeliveries(queue.loop(), task -> {
            record();
            queue.journal.whenDurable(task);
        });
    }

    void onCommands(ShardChannel channel, HomeCommand.Batch batch) {
        // Without dispatch in between, returned messages are back in their places before any is delivered again.
        dispatcher.dispatchAfter(() -> {
            if (batch.firstKind() == Kind.SYNC) {
                endSession();
                session = new HomeSession(queue, channel, batch.session());
            }
            List<Long> returned = new ArrayList<>(0);
            for (HomeCommand each : batch.commands()) {
                if (session != null && session.id == batch.session()) {
                    apply(session, each, returned);
                }
            }
            if (session instanceof HomeSession current && !returned.isEmpty()) {
                output.afterCommit(() -> current.send(HomeCommand.of(Kind.DROP, returned)));
            }
        });
        home.checkBarriers();
    }

    private void apply(HomeSession current, HomeCommand command, List<Long> returned) {
        long[] values = command.values();
        switch (command.kind()) {
            case SYNC -> resolve(values);
            case SUBSCRIBE -> subscribe(current, command);
            case GET -> {
                Proxy proxy = new Proxy(current, values[0], 0, 0, null);
                proxy.consumer.end();
                home.get(proxy.consumer, this, proxy::onDrained);
            }
            case RETURN -> {
                returned.add(values[0]);
                if (loans.get(values[0]) instanceof QueueEntry entry) {
                    entry.redelivered |= values[2] != 0;
                    release(List.of(values[0]),
                            HomeCommand.RETURNS.get(Math.floorMod(values[1], HomeCommand.RETURNS.size())));
                }
            }
            case CONSUMED -> Arrays.stream(values).forEach(this::onConsumed);
            case PROBED -> probed = values[0];
            case CLOSE -> detach();
            default -> {
                if (proxies.get(values[0]) instanceof Proxy proxy) {
                    proxy.apply(command);
                }
            }
        }
    }

    /** Removes the loans that the shard has stored and no longer has, and requeues those that it never stored. */
    private void resolve(long[] markAndCopies) {
        long mark = Math.clamp(markAndCopies[0], 0, OutboundStream.MAX_MARK);
        home.links.lastNumber = Math.max(home.links.lastNumber, mark);
        Set<Long> consumed = new LinkedHashSet<>(loans.headMap(mark, true).keySet());
        Arrays.stream(markAndCopies).skip(1).forEach(consumed::remove);
        consumed.forEach(this::onConsumed);
        releaseUnknown(mark);
    }

    private void subscribe(HomeSession current, HomeCommand command) {
        long[] values = command.values();
        MessageFilter filter;
        try {
            filter = command.text().isEmpty() ? null : current.channel.compile(command.text());
        } catch (IllegalArgumentException e) {
            current.send(new HomeCommand(Kind.REFUSED, "invalid selector: " + e.getMessage(), values[0]));
            return;
        }
        Proxy proxy = new Proxy(current, values[0], (int) values[1], values[2], filter);
        proxies.put(proxy.id, proxy);
        home.admit(proxy.consumer, this, error -> {
            if (error == null) {
                current.send(HomeCommand.of(Kind.SUBSCRIBED, proxy.id));
            } else if (proxies.remove(proxy.id, proxy) && error instanceof BrokerError.ExclusiveUse) {
                current.send(HomeCommand.of(Kind.REFUSED, proxy.id));
            }
        });
    }

    private void onConsumed(long number) {
        if (loans.remove(number) instanceof QueueEntry entry) {
            entry.settle(Outcome.ACCEPTED);
        }
    }

    /** Requeues the loans above a number, which a consumer may have received. */
    private void releaseUnknown(long above) {
        loans.tailMap(above, false).values().forEach(entry -> entry.redelivered = true);
        release(List.copyOf(loans.tailMap(above, false).keySet()), Outcome.RELEASED);
    }

    private void release(List<Long> numbers, Outcome outcome) {
        List<QueueEntry> entries = new ArrayList<>();
        for (long number : numbers) {
            entries.add(requireNonNull(loans.remove(number)));
            if (entries.getLast().isJournaled()) {
                unrecorded.add(new NumberedPosition(number, NumberedPosition.RELEASED));
                output.afterCommit(() -> {}); // holds back the copies of non-persistent messages too
            }
        }
        record();
        entries.forEach(entry -> entry.settle(outcome));
    }

    private void record() {
        List<NumberedPosition> changes = unrecorded;
        unrecorded = new ArrayList<>(0);
        if (!queue.isRemoved()) {
            transfers(changes).split(queue.journal::recordTransfers);
        }
    }

    private BridgeRecord.Transfers transfers(List<NumberedPosition> changes) {
        return new BridgeRecord.Transfers(
                queue.id(), home.links.lastNumber, BridgeConsumerSpec.loanLink(shard), shard, changes);
    }

    // ---- sessions and the barrier

    /** Returns whether the shard may hold messages that a consumer had left before the probe. */
    boolean delays(long probe) {
        return hasInDoubt() || probed < probe && !(loans.isEmpty() && proxies.isEmpty());
    }

    /** Sends the latest probe, unless this session has already carried it. */
    void probe() {
        if (session != null && sentProbe < home.probes) {
            sentProbe = home.probes;
            session.send(HomeCommand.of(Kind.PROBE, sentProbe));
        }
    }

    void solicit() {
        if (hasInDoubt() && home.channels.find(shard) instanceof ShardChannel channel) {
            new HomeSession(queue, channel, 0).send(HomeCommand.of(Kind.SOLICIT));
            // A shard that has restarted ignores this until its catch-up has given it a non-durable queue again.
            solicitation.start(SOLICIT_NANOS, this::solicit);
        }
    }

    void detach() {
        dispatcher.dispatchAfter(this::endSession);
        home.checkBarriers();
        solicit();
    }

    private void endSession() {
        if (session != null) {
            session.close();
            session = null;
            sentProbe = 0;
            sinceMillis = queue.loop().currentTimeMillis();
            if (hasInDoubt()) {
                home.withholdStandby();
            }
            List.copyOf(proxies.values()).forEach(Proxy::cancel);
        }
    }

    /** Returns the loans that the shard counts as its own unacknowledged messages. */
    Collection<QueueEntry> attachedLoans() {
        return session == null ? List.of() : loans.values();
    }

    boolean hasInDoubt() {
        return session == null && !loans.isEmpty();
    }

    InDoubtMessages describe() {
        return new InDoubtMessages(
                queue.account().virtualHost(), queue.name(), BridgeConsumerSpec.loanLink(shard), shard, loans.size(),
                sinceMillis);
    }

    /** Requeues all loans although the shard may have consumed them. */
    void releaseInDoubt() {
        dispatcher.dispatchAfter(() -> releaseUnknown(0));
        home.checkBarriers();
    }

    void onRemoved() {
        if (session != null) {
            session.channel.send(queue.loop(), queue.name(),
                    new HomeCommand.Batch(session.id, List.of(HomeCommand.of(Kind.RESET))));
        }
        endSession();
        releaseUnknown(0);
    }

    void restore(long number, QueueEntry entry) {
        loans.put(number, entry);
    }

    void snapshot(Consumer<BridgeRecord.Transfers> out) {
        transfers(NumberedPosition.ofJournaled(loans, QueueEntry::position)).split(out);
    }

    private record ProxyClient(String name) implements ConnectionIdentity {

        @Override
        public boolean isShard() {
            return true;
        }

        @Override
        public String toString() {
            return name;
        }
    }

    /** Competes for messages in place of a consumer on the shard. */
    private final class Proxy implements ConsumerTarget {

        private final HomeSession owner;
        private final long id;
        private final QueueConsumer consumer;
        private long epoch;

        Proxy(HomeSession owner, long id, int priority, long flags, @Nullable MessageFilter filter) {
            this.owner = owner;
            this.id = id;
            String name = "shard " + shard;
            ConsumerSpec spec = new ConsumerSpec(
                    queue.name(), name + " #" + id, false, (flags & HomeCommand.EXCLUSIVE) != 0, false, 0,
                    ConsumerSpec.CreditMode.LIMIT, priority, (flags & HomeCommand.BROWSES) != 0, filter,
                    (flags & HomeCommand.SINGLE_ACTIVE) != 0 ? Map.of(ConsumerSpec.SINGLE_ACTIVE, true) : Map.of());
            this.consumer = new QueueConsumer(spec, this, queue.loop(), new ProxyClient(name));
            consumer.isProxy = true;
        }

        void apply(HomeCommand command) {
            long[] values = command.values();
            switch (command.kind()) {
                case CREDIT -> {
                    consumer.limit(values[1]);
                    dispatcher.onWritten(consumer, values[2] - consumer.writtenBytes());
                }
                case DRAIN -> dispatcher.drain(consumer, this::onDrained);
                case RECALL -> {
                    epoch = values[1];
                    release(loans.tailMap(values[2], false).entrySet().stream()
                            .filter(each -> each.getValue().consumer == consumer)
                            .map(Map.Entry::getKey)
                            .toList(), Outcome.RELEASED);
                }
                default -> cancel();
            }
        }

        void cancel() {
            proxies.remove(id);
            queue.cancel(consumer);
        }

        void onDrained() {
            owner.send(HomeCommand.of(Kind.DRAINED, id, consumer.delivered()));
        }

        @Override
        public void deliver(Delivery delivery) {
            QueueEntry entry = (QueueEntry) delivery;
            if (owner != session) {
                entry.settle(Outcome.RELEASED); // a get that has outlived its session
                return;
            }
            long number = consumer.browses() ? 0 : ++home.links.lastNumber;
            CopyHeader header = new CopyHeader(
                    queue.name(), owner.id, id, epoch, number, entry.windowBytes(), entry.deliveryCount,
                    entry.remaining, entry.redelivered, entry.acquired);
            Message copy = entry.message().forwarded(header.toPath(), entry.message().deaths());
            copy.retainBody();
            entry.releaseMessage();
            if (number != 0) {
                loans.put(number, entry);
            }
            Runnable send = () -> owner.channel.send(queue.loop(), copy, entry.expiresAtMillis);
            if (entry.isJournaled()) {
                unrecorded.add(new NumberedPosition(number, entry.position));
            }
            if (entry.isJournaled() || queue.journal.isReplicated()) {
                output.afterCommit(send);
            } else {
                output.afterEarlier(send);
            }
        }

        @Override
        public boolean offerWindow(long bytes) {
            return true; // the consumer's own shard applies it
        }

        @Override
        public void onCancelled(String reason) {
            // The queue was deleted, which ends the whole session.
        }

        @Override
        public void disconnectSlowConsumer(DisconnectScope scope) {
            owner.send(HomeCommand.of(Kind.TOO_SLOW, id, scope == DisconnectScope.CONSUMER ? 1 : 0));
        }

        @Override
        public long sentBytes() {
            return consumer.writtenBytes();
        }
    }
}
