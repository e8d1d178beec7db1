package io.sluicemq.simulation.link;

import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.simulation.SimulatedMessageFormat;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** The producers and consumers of home queues on one shard, until it crashes. */
final class HomeWorkload extends SimulatedSession {

    private static final int MAX_UNCONFIRMED = 30;
    private static final int MAX_CONSUMERS = 4;

    private record Held(Delivery delivery, TransferLedger.Copy copy) {}

    private final HomeSimulation simulation;
    private final SimulatedNode node;
    private final RandomGenerator random;
    private final TransferLedger ledger;
    private final List<Subscriber> consumers = new ArrayList<>();
    private XaSession xa;
    private boolean preparing;
    private int unconfirmed;
    /** The requests that the broker must eventually answer. */
    private int unanswered;
    private boolean finishing;

    HomeWorkload(HomeSimulation simulation, SimulatedNode node) {
        super(node, node.pickLoop());
        this.simulation = simulation;
        this.node = node;
        this.random = simulation.random;
        this.ledger = simulation.ledger;
    }

    /** Runs an action on the client's loop, unless the client is still connecting. */
    void run(Consumer<HomeWorkload> action) {
        if (session != null) {
            loop.run(() -> action.accept(this));
        }
    }

    private <T> Callback<T> answer(Consumer<T> success) {
        unanswered++;
        return expect(result -> {
            unanswered--;
            success.accept(result);
        });
    }

    void checkAnswered() {
        InvariantViolationError.unless(unanswered == 0, "broker %d has %d unanswered requests", node.index, unanswered);
    }

    void declareQueues() {
        for (String queue : HomeSimulation.QUEUES) {
            Map<String, Object> arguments =
                    queue.equals(HomeSimulation.SINGLE_ACTIVE) ? Map.of("x-single-active-consumer", true) : Map.of();
            session.topology().declareQueue(new QueueSpec(queue, true, false, false, arguments), expect(_ -> {}));
        }
    }

    /** Performs a random action. */
    void act() {
        String queue = simulation.pick(HomeSimulation.QUEUES);
        int choice = random.nextInt(24);
        if (choice < 4) {
            for (int i = 1 + random.nextInt(6); i > 0 && unconfirmed < MAX_UNCONFIRMED; i--) {
                publish(queue);
            }
        } else if (choice < 8 && consumers.size() < MAX_CONSUMERS) {
            subscribe(queue, queue.equals(HomeSimulation.WORK) && random.nextBoolean());
        } else if (choice == 8) {
            get();
        } else if (choice == 9) {
            resolveBranches();
        } else if (!consumers.isEmpty()) {
            Subscriber consumer = simulation.pick(consumers);
            switch (random.nextInt(12)) {
                case 0, 1 -> consumer.rollBack(true);
                case 2 -> consumer.rollBack(false);
                default -> consumer.process(1 + random.nextInt(6));
            }
        }
    }

    private void publish(String queue) {
        long id = ledger.nextId();
        int group = queue.equals(HomeSimulation.GROUPED) ? random.nextInt(3) : -1;
        Message message = new Message(
                SimulatedMessageFormat.FORMAT, "", queue, List.of(), SimulatedMessageFormat.header(id, group),
                SimulatedMessageFormat.body(id, random.nextInt(random.nextBoolean() ? 16 : 2000)),
                random.nextInt(8) > 0, 0, Message.NO_TTL, session);
        message.group(SimulatedMessageFormat.FORMAT.group(message));
        if (message.durable()) {
            simulation.onPublished(id, queue, node.index, message.group());
        }
        unconfirmed++;
        Completion confirm = completion(error -> {
            unconfirmed--;
            if (error == null && message.durable()) {
                ledger.onConfirmed(id, queue, node.index);
            }
        });
        session.producers().publish(message, confirm);
        confirm.seal();
    }

    void subscribe(String queue, boolean selective) {
        if (queue.equals(HomeSimulation.ROVING)) {
            if (simulation.rovingShard >= 0) {
                return;
            }
            simulation.rovingShard = node.index;
        }
        Subscriber subscriber = new Subscriber(queue, selective);
        ConsumerSpec spec = new ConsumerSpec(
                queue, "c", false, false, false, simulation.pick(List.of(1, 5, 30)), ConsumerSpec.CreditMode.LIMIT, 0,
                false, subscriber.selector, Map.of());
        session.consumers().subscribe(subscriber.browses ? spec.browsing() : spec, subscriber, answer(handle -> {
            subscriber.handle = handle;
            handle.limit(Long.MAX_VALUE);
            consumers.add(subscriber);
        }));
    }

    private void get() {
        session.consumers().get(HomeSimulation.WORK, false, answer(delivery -> {
            if (delivery != null) {
                acknowledge(new Held(delivery, ledger.onDelivered(delivery, node)));
            }
        }));
    }

    /** Acknowledges all present and future deliveries. */
    void finish() {
        finishing = true;
        List.copyOf(consumers).forEach(consumer -> consumer.process(Integer.MAX_VALUE));
    }

    private void acknowledge(Held held) {
        ledger.onAcknowledged(held.copy);
        Completion durable = completion(error -> {
            if (error == null) {
                ledger.onRemoved(held.copy);
            }
        });
        durable.addPending();
        held.delivery.settle(Outcome.ACCEPTED, durable);
        durable.seal();
    }

    /** Until the result is known, the messages may be either removed or delivered again. */
    private Runnable beginCommit(List<Held> batch) {
        batch.forEach(each -> {
            ledger.onRequeued(each.copy);
            ledger.onAcknowledged(each.copy);
        });
        return () -> batch.forEach(each -> ledger.onRemoved(each.copy));
    }

    private void commit(List<Held> batch) {
        BrokerSession.Transaction transaction = session.beginTransaction();
        transaction.settle(batch.stream().map(Held::delivery).toList(), Outcome.ACCEPTED);
        Runnable committed = beginCommit(batch);
        transaction.commit(Callback.of(_ -> committed.run(), _ -> {}));
    }

    private XaSession xa() {
        if (xa == null) {
            xa = session.openXa();
        }
        return xa;
    }

    /** Leaves a prepared branch to {@link #resolveBranches}, which may follow a crash. */
    private void prepare(List<Held> batch) {
        XaId xid = new XaId(1, HexFormat.of().toHexDigits(simulation.branches++), "00");
        Runnable committed = beginCommit(batch);
        preparing = true;
        xa().start(xid, XaSession.StartMode.NEW, 0, _ -> {
            xa.acknowledge(xid, batch.stream().map(Held::delivery).toList(), _ -> false);
            xa.end(xid, XaSession.EndMode.SUCCESS, _ -> xa.prepare(xid, result -> {
                preparing = false;
                if (result.isOk() && random.nextBoolean() && !simulation.rollingBack.contains(xid)) {
                    simulation.committing.add(xid);
                    committed.run();
                }
            }));
        });
    }

    void resolveBranches() {
        xa().recover(Callback.of(prepared -> {
            for (XaId xid : preparing ? List.<XaId>of() : prepared) {
                if (simulation.committing.contains(xid)) {
                    xa.commit(xid, false, _ -> {});
                } else {
                    simulation.rollingBack.add(xid);
                    xa.rollback(xid, _ -> {});
                }
            }
        }, _ -> {})); // another shard is down
    }

    /** Processes its messages in order, and returns all of them together, like a JMS session. */
    private final class Subscriber extends StrictConsumer {

        private final String queue;
        private final RemainderSelector selector;
        private final boolean browses;
        private final ArrayDeque<Held> held = new ArrayDeque<>();
        private ConsumerHandle handle;

        Subscriber(String queue, boolean selective) {
            this.queue = queue;
            this.selector = selective ? new RemainderSelector("" + random.nextInt(RemainderSelector.MODULUS)) : null;
            this.browses = selective && random.nextInt(3) == 0;
        }

        void process(int count) {
            List<Held> batch = new ArrayList<>();
            while (batch.size() < count && !held.isEmpty()) {
                batch.add(held.remove());
                simulation.onProcessed(batch.getLast().copy.id(), node.index);
            }
            int choice = finishing || batch.isEmpty() ? 2 : random.nextInt(5);
            if (choice == 0) {
                commit(batch);
            } else if (choice == 1 && !preparing) {
                prepare(batch);
            } else {
                batch.forEach(HomeWorkload.this::acknowledge);
            }
        }

        /** Stops the deliveries, returns the messages, and then leaves or goes on. */
        void rollBack(boolean leave) {
            consumers.remove(this);
            handle.limit(0);
            handle.drain(answer(_ -> {
                while (!held.isEmpty()) {
                    ledger.onRequeued(held.getFirst().copy);
                    held.remove().delivery.settle(Outcome.REQUEUED);
                }
                if (!leave) {
                    handle.limit(Long.MAX_VALUE);
                    consumers.add(this);
                    return;
                }
                handle.cancel(answer(_ -> {
                    if (queue.equals(HomeSimulation.ROVING)) {
                        simulation.rovingShard = -1;
                    }
                }));
            }));
        }

        @Override
        public void deliver(Delivery delivery) {
            simulation.onActivity();
            long id = SimulatedMessageFormat.id(delivery.message());
            InvariantViolationError.unless(selector == null || selector.matchesId(id), "%d does not match", id);
            if (!browses) {
                held.add(new Held(delivery, ledger.onDelivered(delivery, node)));
            }
            int bytes = delivery.windowBytes();
            delivery.releaseMessage();
            loop.execute(() -> {
                handle.written(bytes);
                if (finishing) {
                    process(Integer.MAX_VALUE);
                }
            });
        }
    }
}
