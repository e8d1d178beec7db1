package io.sluicemq.simulation;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerSpec.CreditMode;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.producer.PublishRefusal;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.Permit;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.flow.AdmissionRequest;
import io.sluicemq.broker.session.SessionProducers;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/**
 * Performs the simulation's actions as a protocol would and updates the {@link BrokerModel}. Each action is a task on the
 * client's loop.
 */
final class SimulatedClient implements SessionListener {

    final Simulation simulation;
    final BrokerModel ledger;
    final RandomGenerator random;
    private final SimulatedBroker broker;
    final ManualLoop loop;
    final String name;
    private final SimulatedProducerSet channels;
    final TopologyWorkload topology = new TopologyWorkload(this);
    final List<UnackedDelivery> unacked = new ArrayList<>();
    final List<SimulatedConsumer> receivers = new ArrayList<>();
    private final Map<SimulatedProducer, SimulatedProducerLink> links = new LinkedHashMap<>();
    private final Map<SimulatedProducer, SimulatedDestination> linkTargets = new HashMap<>();
    BrokerSession client;
    boolean closing;
    /** Whether deliveries are requeued immediately. */
    boolean stopped;
    private boolean low;
    private int alarms;
    private int transactions;
    private BrokerSession.Transaction openTransaction;
    private final List<UnackedDelivery> inTransaction = new ArrayList<>();
    private final List<UnackedDelivery> committing = new ArrayList<>();
    private TransactionModel openTx;

    record UnackedDelivery(Delivery delivery, QueuedMessageModel copy, SimulatedConsumer receiver) {}

    SimulatedClient(Simulation simulation, SimulatedBroker broker, int loop, String name) {
        this.simulation = simulation;
        this.ledger = simulation.ledger;
        this.random = simulation.random;
        this.broker = broker;
        this.loop = broker.loops.get(loop);
        this.name = name;
        this.channels = new SimulatedProducerSet(simulation, this.loop, name);
        PendingCommand connect = simulation.command("the connection of " + name);
        this.loop.execute(() -> broker.engine.connect(
                new SessionSpec("/", UserPrincipal.named("guest", UserAccess.ALL), name, "test", "test", this),
                this.loop,
                new Callback<>() {
                    @Override
                    public void onSuccess(BrokerSession result) {
                        connect.onResponse();
                        client = result;
                    }

                    @Override
                    public void onFailure(BrokerError error) {
                        throw new InvariantViolationError("no connection: " + error);
                    }
                }));
    }

    BrokerSession client() {
        return client;
    }

    boolean isReady() {
        return client != null && !closing;
    }

    boolean isThrottled() {
        return channels.isThrottled();
    }

    int unackedCount() {
        return unacked.size() + inTransaction.size() + committing.size();
    }

    /** Whether a commit with acknowledgements is pending. */
    boolean commits() {
        return !committing.isEmpty();
    }

    long parkedCount() {
        return channels.parkedCount();
    }

    /** Checks blocked requests and credit at quiescence. */
    void checkWaiting() {
        channels.check();
        links.values().forEach(SimulatedProducerLink::check);
    }

    /** Runs the task on the client's loop unless the client has closed by then. */
    void later(Runnable task) {
        loop.execute(() -> {
            if (isReady()) {
                task.run();
            }
        });
    }

    /** A callback that must succeed exactly once. */
    final class ExpectedResponse<T> implements Callback<T> {
        private final PendingCommand command;
        private final java.util.function.Consumer<T> then;
        private Runnable onDiskFull;

        ExpectedResponse(String description, java.util.function.Consumer<T> then) {
            this.command = simulation.command(description + " by " + name);
            this.then = then;
        }

        /** Permits the refusal of a durable definition on a full disk. */
        ExpectedResponse<T> orIfDiskIsFull(Runnable refused) {
            onDiskFull = refused;
            return this;
        }

        @Override
        public void onSuccess(T result) {
            InvariantViolationError.unless(loop.isCurrent(), "%s completed on the wrong loop", command);
            command.onResponse();
            then.accept(result);
        }

        @Override
        public void onFailure(BrokerError error) {
            if (onDiskFull != null && simulation.diskLimited && error instanceof BrokerError.Overloaded overload
                    && overload.resource() == Resource.JOURNAL_RESERVE) {
                command.onResponse();
                onDiskFull.run();
                return;
            }
            // A failed journal rejects requests and leaves their outcome undetermined.
            InvariantViolationError.unless(error instanceof BrokerError.Unavailable && broker.hasFailed(),
                    "%s was rejected: %s",
                    command, error);
            command.onResponse();
        }
    }

    private Completion completion(PendingCommand command, java.util.function.Consumer<BrokerError> then) {
        return new Completion(loop) {
            @Override
            protected void complete(BrokerError error) {
                command.onResponse();
                then.accept(error);
            }
        };
    }

    // ---- credit

    /** Randomly opens or closes a link, requests credit, or sends with or without credit. */
    void usesCredit() {
        SimulatedProducer channel = channels.anyLink();
        SimulatedDestination target = target();
        int choice = random.nextInt(16);
        int count = 1 + random.nextInt(12);
        int bytesEach = 200 + random.nextInt(2 * simulation.plan.maxBodyBytes());
        later(() -> {
            SimulatedProducerLink link = links.get(channel);
            if (link == null) {
                links.put(channel, new SimulatedProducerLink(loop, client, target.exchange(), target.key(), channel));
                linkTargets.put(channel, target);
            } else if (choice < 6) {
                link.request(count, bytesEach);
            } else if (choice < 14) {
                for (int i = 0; i < count && link.hasCredit(); i++) {
                    publish(linkTargets.get(channel), channel);
                }
            } else if (choice < 15) {
                publish(linkTargets.get(channel), channel);
            } else {
                links.remove(channel).close();
            }
        });
    }

    // ---- publishing

    void publishes(int count) {
        for (int i = 0; i < count; i++) {
            later(() -> publish(target(), channels.any()));
        }
    }

    /** Publishes many messages to one address from one producer. */
    void bursts(int count) {
        SimulatedDestination target = target();
        SimulatedProducer channel = channels.any();
        later(() -> {
            for (int i = 0; i < count; i++) {
                publish(target, channel);
            }
        });
    }

    private SimulatedDestination target() {
        int choice = random.nextInt(12);
        if (choice == 0) {
            return new SimulatedDestination(BrokerModel.EXCHANGE, "", ledger.everywhere());
        }
        if (choice == 1) {
            QueueModel queue = ledger.queue("temporary" + random.nextInt(2));
            return new SimulatedDestination(BrokerModel.TEMPORARY_EXCHANGE, queue.name, List.of(queue));
        }
        String[] names = {"plain", "plain", "priority", "ageing", "ring", "overflowing", "refusing", "memory",
            "temporary0", "plain"};
        if (simulation.limits.isOn()) {
            names[0] = "circle" + random.nextInt(2);
            names[1] = "dead";
        }
        QueueModel queue = ledger.queue(names[choice - 2]);
        return new SimulatedDestination("", queue.name, List.of(queue));
    }

    private Message message(SimulatedDestination target, PublishedMessageModel sent) {
        int max = simulation.plan.maxBodyBytes();
        int size = random.nextInt(30) == 0 ? random.nextInt(12_000) : random.nextInt(max);
        Message message = new Message(
                SimulatedMessageFormat.FORMAT, target.exchange(), target.key(), List.of(),
                SimulatedMessageFormat.header(sent.id, sent.group),
                SimulatedMessageFormat.body(sent.id, size), sent.durable, sent.priority, sent.ttlMillis, client)
                .notBefore(sent.notBeforeMillis)
                .group(sent.group < 0 ? null : "group " + sent.group);
        simulation.checker.onPublished(message.sizeBytes() + (long) Message.ENTRY_BYTES * sent.copies.size(), low);
        return SimulatedBodies.chunkSome(client, message);
    }

    private PublishedMessageModel sends(SimulatedDestination target, TransactionModel tx, String producer) {
        PublishedMessageModel sent = ledger.sends(
                producer + target.path(), random.nextInt(5) > 0, random.nextInt(5),
                random.nextInt(15) == 0 ? random.nextInt(200) : Message.NO_TTL, tx, target.exchange(),
                target.queues());
        if (simulation.credit != null && simulation.credit.nextInt(6) == 0) {
            sent.notBeforeMillis = loop.currentTimeMillis() + simulation.credit.nextInt(100);
        }
        if (simulation.filters != null && simulation.filters.nextInt(3) == 0) {
            sent.group = simulation.filters.nextInt(6);
        }
        return sent;
    }

    private void publish(SimulatedDestination target, SimulatedProducer channel) {
        if (low && random.nextInt(20) > 0 || ((SessionProducers) client.producers()).flow().congestion(() -> {}) != null
                || channels.isFull(channel)) {
            return;
        }
        SimulatedProducerLink link = links.get(channel);
        if (link != null && target != linkTargets.get(channel) && random.nextInt(16) > 0) {
            return; // as a link it sends to one address
        }
        PublishedMessageModel sent = sends(target, null, channels.order(channel));
        boolean confirms = random.nextInt(6) > 0 || channels.isNameless(channel);
        sent.confirmed = confirms;
        if (!confirms) {
            sent.copies.stream().filter(copy -> copy.queue.refuses).forEach(copy -> copy.mayBeGone = true);
        }
        Completion completion = confirms ? confirm(sent, channel) : null;
        Message message = message(target, sent);
        sent.bytes = message.sizeBytes();
        Producer producer = channels.producer(channel);
        AdmissionRequest before = channels.latest(channel);
        if (link != null) {
            link.sends();
        }
        PublishResult found = client.producers().publish(message, completion, producer);
        routed(target, sent, found);
        channels.published(channel, sent, before);
        if (confirms) {
            completion.seal();
        }
    }

    private Completion confirm(PublishedMessageModel sent, SimulatedProducer channel) {
        PendingCommand command = channels.command("the confirm of " + sent, channel, sent);
        return completion(command, error -> {
            channels.onResponse(channel, sent, command);
            confirmed(sent, error);
        });
    }

    private void confirmed(PublishedMessageModel sent, BrokerError error) {
        if (error == null) {
            ledger.confirmed(sent);
        } else if (error instanceof BrokerError.AddressFull) {
            simulation.statistics.refused();
            ledger.refusedByLimits(sent, error);
        } else if (closing && error instanceof BrokerError.Unavailable) {
            ledger.goneWithClient(sent);
        } else {
            ledger.refused(sent);
        }
    }

    private void routed(SimulatedDestination target, PublishedMessageModel sent, PublishResult result) {
        int found = result.queueCount();
        QueueModel only = target.queues().get(0);
        if (target.queues().size() > 1 || !only.temporary && only.durable) {
            InvariantViolationError.unless(!(result instanceof PublishRefusal), "%s was refused: %s", sent, result);
            InvariantViolationError.unless(found == target.queues().size() || isWithoutMemory(target, found),
                    "%s reached %d queues", sent, found);
        }
        if (result.isUnroutable()) {
            boolean expected = only.existence != QueueModel.Existence.YES
                    || !target.exchange().isEmpty() && !only.bound;
            InvariantViolationError.unless(expected, "%s was published to %s and reached no queue", sent, only);
            ledger.reachedNone(sent);
        } else if (found < target.queues().size()) {
            sent.copies.stream().filter(copy -> !copy.queue.durable)
                    .forEach(copy -> copy.gone("it was not routed"));
        }
    }

    private boolean isWithoutMemory(SimulatedDestination target, int found) {
        return found == target.queues().size() - 1 && !ledger.queue("memory").bound;
    }

    // ---- transactions

    void transacts() {
        boolean atOnce = random.nextBoolean();
        later(() -> {
            if (low || openTransaction != null) {
                return;
            }
            openTransaction = client.beginTransaction();
            openTx = ledger.begins("t" + transactions++);
            openTx.earlierAlarms = alarms;
            addToTransaction();
            if (atOnce) {
                endTransaction();
            }
        });
        if (!atOnce) {
            later(this::addToTransaction);
            simulation.afterAWhile(() -> later(this::endTransaction));
        }
    }

    private void addToTransaction() {
        if (openTransaction == null) {
            return;
        }
        for (int i = random.nextInt(4); i > 0; i--) {
            SimulatedDestination target = target();
            PublishedMessageModel sent = sends(target, openTx, name + "/" + openTx.name);
            Message message = message(target, sent);
            sent.bytes = message.sizeBytes();
            PublishResult found = openTransaction.publish(message);
            routed(target, sent, found);
        }
        List<Delivery> accepted = new ArrayList<>();
        List<UnackedDelivery> free = free();
        for (int i = random.nextInt(4); i > 0 && !free.isEmpty(); i--) {
            UnackedDelivery next = free.remove(random.nextInt(free.size()));
            unacked.remove(next);
            accepted.add(next.delivery);
            inTransaction.add(next);
            ledger.accepts(openTx, next.copy);
        }
        if (!accepted.isEmpty()) {
            openTransaction.settle(accepted, Outcome.ACCEPTED);
        }
    }

    private void endTransaction() {
        if (openTransaction == null) {
            return;
        }
        BrokerSession.Transaction transaction = openTransaction;
        TransactionModel tx = openTx;
        List<UnackedDelivery> accepted = List.copyOf(inTransaction);
        openTransaction = null;
        inTransaction.clear();
        if (random.nextInt(6) == 0) {
            transaction.rollback();
            rolledBack(tx, accepted);
            return;
        }
        tx.state = TransactionModel.State.COMMITTING;
        committing.addAll(accepted);
        PendingCommand command = channels.command("the commit of " + tx + " by " + name, tx);
        AdmissionRequest before = channels.latestCommit();
        transaction.commit(new Callback<>() {
            @Override
            public void onSuccess(Void result) {
                onResponse();
                ledger.committed(tx);
                accepted.forEach(each -> each.receiver.settled());
            }

            @Override
            public void onFailure(BrokerError error) {
                onResponse();
                boolean mayBeRefused = error instanceof BrokerError.AddressFull
                        ? ledger.mayRefuse(tx)
                        : tx.publishes.stream().flatMap(sent -> sent.copies.stream())
                                .anyMatch(copy -> copy.queue.refuses);
                // A lasting alarm rolls back the transactions that hold its resource.
                mayBeRefused |= (error instanceof BrokerError.Overloaded || error instanceof BrokerError.LimitReached)
                        && alarms > tx.earlierAlarms;
                mayBeRefused |= error instanceof BrokerError.NotFound deleted
                        && tx.publishes.stream().flatMap(sent -> sent.copies.stream())
                                .anyMatch(copy -> copy.queue.temporary && copy.queue.name.equals(deleted.name()));
                InvariantViolationError.unless(mayBeRefused || closing && error instanceof BrokerError.Unavailable,
                        "%s was rejected: %s",
                        tx, error);
                rolledBack(tx, accepted);
            }

            private void onResponse() {
                command.onResponse();
                committing.removeAll(accepted);
                channels.onResponse(tx, command);
            }
        });
        channels.committed(tx, before);
    }

    private void rolledBack(TransactionModel tx, List<UnackedDelivery> accepted) {
        ledger.rolledBack(tx, this);
        unacked.addAll(accepted);
        if (closing || stopped) {
            requeueAll();
        }
    }

    // ---- consuming

    void subscribes() {
        QueueModel queue = anyQueue();
        boolean settles = queue.mayAutoAccept && random.nextInt(3) == 0;
        boolean shared = random.nextInt(4) == 0;
        int prefetch = random.nextInt(8);
        subscribes(new SimulatedConsumer(this, queue, settles, shared, prefetch));
    }

    /** Acts as a slow consumer: subscribes, publishes and delays its acknowledgements. */
    void stalls(QueueModel queue, int prefetch, int count) {
        SimulatedConsumer receiver = new SimulatedConsumer(this, queue, false, false, prefetch);
        receiver.stalls = true;
        subscribes(receiver);
        SimulatedDestination target = new SimulatedDestination("", queue.name, List.of(queue));
        SimulatedProducer channel = channels.any();
        later(() -> {
            for (int i = 0; i < count; i++) {
                publish(target, channel);
            }
        });
        simulation.afterAWhile(() -> receiver.stalls = false);
    }

    /** The deliveries that may be settled now. */
    private List<UnackedDelivery> free() {
        List<UnackedDelivery> free = new ArrayList<>(unacked);
        free.removeIf(each -> each.receiver.stalls);
        return free;
    }

    private void subscribes(SimulatedConsumer receiver) {
        QueueModel queue = receiver.queue;
        boolean settles = receiver.settles;
        boolean shared = receiver.shared;
        int prefetch = receiver.prefetch;
        later(() -> {
            if (queue.existence != QueueModel.Existence.YES || receivers.size() > 6) {
                return;
            }
            receiver.limited = !shared && simulation.credit != null && simulation.credit.nextInt(3) > 0;
            if (simulation.filters != null) {
                receiver.filter = simulation.filters.nextInt(3) == 0
                        ? new ModuloFilter(simulation.filters.nextInt(ModuloFilter.MODULUS))
                        : null;
                receiver.browses = !settles && simulation.filters.nextInt(6) == 0;
            }
            int priority = simulation.filters == null ? 0 : simulation.filters.nextInt(2);
            receivers.add(receiver);
            receiver.begins();
            PendingCommand command = simulation.command("a subscription of " + name + " to " + queue);
            client.consumers().subscribe(
                    new ConsumerSpec(
                            queue.name, "tag", settles, false, false, prefetch,
                            receiver.limited ? CreditMode.LIMIT : shared ? CreditMode.POOLED : CreditMode.NONE,
                            priority,
                            receiver.browses, receiver.filter, Map.of()),
                    receiver,
                    new Callback<>() {
                        @Override
                        public void onSuccess(ConsumerHandle result) {
                            command.onResponse();
                            receiver.consumer = result;
                            if (receiver.limited) {
                                receiver.limit(simulation.credit.nextInt(20));
                            }
                        }

                        @Override
                        public void onFailure(BrokerError error) {
                            command.onResponse();
                            InvariantViolationError.unless(queue.temporary, "no subscription to %s: %s", queue, error);
                            receiver.ends();
                        }
                    });
        });
    }

    /** Raises, lowers or drains the credit of a consumer with a limit. */
    void changesCredit() {
        later(() -> {
            List<SimulatedConsumer> some = receivers.stream()
                    .filter(receiver -> receiver.limited && receiver.consumer != null && !receiver.cancelling
                            && !receiver.ended)
                    .toList();
            if (!some.isEmpty()) {
                SimulatedConsumer receiver = some.get(simulation.credit.nextInt(some.size()));
                if (simulation.credit.nextInt(3) > 0) {
                    receiver.limit(simulation.credit.nextInt(20) - 4);
                }
                if (simulation.credit.nextInt(3) == 0) {
                    receiver.drain();
                }
            }
        });
    }

    void cancels() {
        later(() -> {
            if (!receivers.isEmpty()) {
                cancel(receivers.get(random.nextInt(receivers.size())));
            }
        });
    }

    void cancel(SimulatedConsumer receiver) {
        if (receiver.consumer != null && !receiver.cancelling && !receiver.ended) {
            receiver.cancelling = true;
            receiver.consumer.cancel(
                    new ExpectedResponse<>("cancelling a consumer of " + receiver.queue, result -> receiver.ends()));
        }
    }

    QueueModel anyQueue() {
        List<QueueModel> all = List.copyOf(ledger.queues.values());
        return all.get(random.nextInt(all.size()));
    }

    void gets() {
        getsFrom(anyQueue());
    }

    /** Gets and settles several messages from one queue. */
    void drains(int count) {
        QueueModel queue = anyQueue();
        for (int i = 0; i < count; i++) {
            getsFrom(queue);
        }
        for (int i = 0; i < count; i += 3) {
            settles();
        }
    }

    private void getsFrom(QueueModel queue) {
        later(() -> {
            if (queue.existence != QueueModel.Existence.YES) {
                return;
            }
            boolean settles = queue.mayAutoAccept && random.nextInt(3) == 0;
            SimulatedConsumer receiver = new SimulatedConsumer(this, queue, settles, false, 0);
            receiver.begins();
            PendingCommand command = simulation.command("a get of " + name + " from " + queue);
            client.consumers().get(queue.name, settles, new Callback<>() {
                @Override
                public void onSuccess(Delivery delivery) {
                    command.onResponse();
                    if (delivery != null) {
                        receiver.deliver(delivery);
                    }
                    receiver.ends();
                }

                @Override
                public void onFailure(BrokerError error) {
                    command.onResponse();
                    InvariantViolationError.unless(queue.temporary, "no get from %s: %s", queue, error);
                    receiver.ends();
                }
            });
        });
    }

    void settles() {
        later(() -> {
            List<UnackedDelivery> free = free();
            int count = Math.min(free.size(), 1 + random.nextInt(6));
            if (count == 0) {
                return;
            }
            List<UnackedDelivery> some = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                some.add(free.remove(random.nextInt(3) > 0 ? 0 : random.nextInt(free.size())));
            }
            unacked.removeAll(some);
            switch (random.nextInt(10)) {
                case 0 -> some.forEach(simulation.filters == null ? this::requeue : this::giveBackOrRefuse);
                case 1 -> end(some, Outcome.REJECTED, random.nextBoolean());
                default -> end(some, Outcome.ACCEPTED, random.nextInt(3) > 0);
            }
        });
    }

    void requeue(UnackedDelivery each) {
        ledger.returns(each.copy);
        each.receiver.settled();
        each.delivery.settle(Outcome.REQUEUED);
    }

    private void giveBackOrRefuse(UnackedDelivery each) {
        if (simulation.filters.nextInt(3) > 0) {
            requeue(each);
            return;
        }
        each.receiver.refused.add(each.copy.sent.id);
        ledger.returns(each.copy);
        each.receiver.settled();
        each.delivery.settle(Outcome.REQUEUED_ELSEWHERE);
    }

    private void requeueAll() {
        List<UnackedDelivery> all = List.copyOf(unacked);
        unacked.clear();
        all.forEach(this::requeue);
    }

    private void end(List<UnackedDelivery> some, Outcome outcome, boolean awaited) {
        boolean accepts = outcome == Outcome.ACCEPTED;
        PendingCommand command = awaited ? settlement(some, accepts) : null;
        for (UnackedDelivery each : some) {
            if (accepts) {
                ledger.accepts(each.copy);
            } else {
                ledger.rejects(each.copy);
            }
        }
        Completion completion = !awaited
                ? null
                : completion(command, error -> {
                    for (UnackedDelivery each : some) {
                        if (accepts) {
                            ledger.accepted(each.copy);
                        } else {
                            ledger.rejected(each.copy);
                        }
                    }
                });
        for (UnackedDelivery each : some) {
            if (awaited) {
                completion.addPending();
            }
            each.receiver.settled();
            each.delivery.settle(outcome, completion);
        }
        if (awaited) {
            completion.seal();
        }
    }

    /** A rejection completes only once the message is dead-lettered, so it may block. */
    private PendingCommand settlement(List<UnackedDelivery> some, boolean accepts) {
        String description = "the settlement of " + some.size() + " by " + name;
        List<QueueModel> dying = accepts || !simulation.limits.isOn()
                ? List.of()
                : some.stream().map(each -> each.receiver.queue).filter(QueueModel::sendsDeadLetters).distinct()
                        .toList();
        return dying.isEmpty()
                ? simulation.command(description)
                : simulation.command(description,
                        () -> dying.stream().anyMatch(simulation.checker()::deadLettersBlocked));
    }

    void rejects() {
        later(() -> {
            List<UnackedDelivery> all = List.copyOf(unacked);
            unacked.clear();
            if (!all.isEmpty()) {
                end(all, Outcome.REJECTED, random.nextBoolean());
            }
        });
    }

    /** Cancels all consumers and requeues their messages, staying connected. */
    void takesNoMore() {
        later(() -> {
            List.copyOf(receivers).forEach(this::cancel);
            stopped = true;
            // Otherwise reserved credit would be freed just after the queues were found empty.
            links.values().forEach(SimulatedProducerLink::close);
            links.clear();
            if (openTransaction != null) {
                openTransaction.rollback();
                openTransaction = null;
                unacked.addAll(inTransaction);
                inTransaction.clear();
                ledger.rolledBack(openTx, this);
            }
            requeueAll();
        });
    }

    void writes() {
        later(() -> List.copyOf(receivers).forEach(SimulatedConsumer::write));
    }

    // ---- closing

    void disconnects() {
        later(() -> {
            for (SimulatedConsumer receiver : List.copyOf(receivers)) {
                cancel(receiver);
            }
            closing = true;
            if (openTransaction != null) {
                openTransaction.rollback();
                openTransaction = null;
                unacked.addAll(inTransaction);
                inTransaction.clear();
                ledger.rolledBack(openTx, this);
            }
            requeueAll();
            channels.close();
            client.close(new ExpectedResponse<>("the close of " + name, result -> {
                // The others end when their cancel completes.
                receivers.stream().filter(receiver -> !receiver.cancelling).toList().forEach(SimulatedConsumer::ends);
                simulation.hasGone(this);
            }));
        });
    }

    /** Describes a consumer that should have received a message, or returns null. Call at quiescence. */
    String starvedConsumer(Map<String, Long> ready) {
        for (SimulatedConsumer receiver : receivers) {
            if (simulation.filters != null) {
                for (QueuedMessageModel copy : receiver.queue.copies.values()) {
                    if (receiver.canReceive() && receiver.wants(copy) && ledger.isReady(copy)) {
                        return "a consumer of " + name + " with credit on " + receiver.queue + " did not receive "
                                + copy;
                    }
                }
            } else if (receiver.canReceive() && ready.getOrDefault(receiver.queue.name, 0L) > 0) {
                return "a consumer of " + name + " with credit is starved on " + receiver.queue + ", which has "
                        + ready.get(receiver.queue.name) + " ready messages";
            }
        }
        return null;
    }

    /** Fetches the ready count of each consumed queue. */
    void counts(Map<String, Long> into) {
        later(() -> receivers.stream().map(receiver -> receiver.queue).distinct()
                .filter(queue -> queue.existence == QueueModel.Existence.YES)
                .forEach(queue -> client.topology().findQueue(queue.name, new ExpectedResponse<>(
                        "the state of " + queue, status -> into.put(queue.name, status.readyMessages())))));
    }

    @Override
    public void onCloseRequested(String reason) {
        throw new InvariantViolationError(name + " was asked to close: " + reason);
    }

    @Override
    public void onPermit(Permit permit) {
        alarms += !low && permit.alarm() != null ? 1 : 0;
        low = permit.alarm() != null;
    }

    @Override
    public String toString() {
        return name;
    }
}
