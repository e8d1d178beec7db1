package io.sluicemq.simulation.cluster;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.engine.BrokerEngine;
import io.sluicemq.simulation.SimulatedBodies;
import io.sluicemq.simulation.SimulatedMessageFormat;
import io.sluicemq.testkit.ClusterHistory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Consumer;

/** One epoch's client. No request may fail, because an unknown outcome must stay unanswered. */
final class ClusterWorkload implements SessionListener {
    private static final List<String> QUEUES = List.of("a", "b");

    private record Unacked(Delivery delivery, ClusterHistory.Copy copy) {}

    private final SplittableRandom random;
    private final ClusterHistory history;
    private final Loop loop;
    private final int epoch;
    private final List<Unacked> unacked = new ArrayList<>();
    private final Map<String, Subscriber> subscribers = new HashMap<>();
    private BrokerSession session;
    private int boundQueues;
    private int openRequests;

    ClusterWorkload(ClusterSimulation simulation, BrokerEngine engine, Loop loop, int epoch) {
        this.random = simulation.random;
        this.history = simulation.history;
        this.loop = loop;
        this.epoch = epoch;
        Broker.SessionSpec spec = new Broker.SessionSpec(
                "/", UserPrincipal.named("guest", UserAccess.ALL), "client", "simulated", "", "", false, this);
        Callback<BrokerSession> connected = then(opened -> {
            session = opened;
            QUEUES.forEach(queue -> declare(queue, () -> bind(queue)));
        });
        loop.execute(() -> engine.connect(spec, loop, connected));
    }

    private void declare(String queue, Runnable done) {
        session.topology().declareQueue(new QueueSpec(queue, true, false, false, Map.of()), then(_ -> done.run()));
    }

    private void bind(String queue) {
        session.topology().bind(new BindingSpec("amq.fanout", queue, false, "", Map.of()), then(_ -> boundQueues++));
    }

    boolean isIdle() {
        return openRequests == 0;
    }

    void act() {
        if (boundQueues == QUEUES.size()) {
            loop.execute(() -> act(QUEUES.get(random.nextInt(QUEUES.size()))));
        }
    }

    private void act(String queue) {
        switch (random.nextInt(16)) {
            case 0 -> {
                String name = "queue-" + random.nextInt(8);
                declare(name, () -> history.declaredQueues.add(name));
            }
            case 1, 2 -> toggleSubscription(queue);
            case 3, 4 -> transact();
            case 5, 6 -> get(queue, _ -> {});
            case 7, 8, 9 -> {
                for (int i = 0; i < 6 && !unacked.isEmpty(); i++) {
                    settle(unacked.remove(random.nextInt(unacked.size())));
                }
            }
            default -> {
                ClusterHistory.Operation operation = new ClusterHistory.Operation();
                Completion confirm = completion(() -> operation.confirmed = true);
                session.producers().publish(message(operation, queue), confirm);
                confirm.seal();
            }
        }
    }

    private Message message(ClusterHistory.Operation operation, String queue) {
        boolean fanout = random.nextInt(4) == 0;
        long id = history.onPublished(operation, fanout ? QUEUES : List.of(queue));
        int bytes = random.nextInt(random.nextInt(30) == 0 ? 12_000 : 800);
        return SimulatedBodies.chunkSome(session, new Message(
                SimulatedMessageFormat.FORMAT,
                fanout ? "amq.fanout" : "",
                queue,
                List.of(),
                SimulatedMessageFormat.header(id, -1),
                SimulatedMessageFormat.body(id, bytes),
                true,
                0,
                Message.NO_TTL,
                null));
    }

    private void transact() {
        ClusterHistory.Operation operation = new ClusterHistory.Operation();
        operation.transactional = true;
        operation.rolledBack = random.nextInt(4) == 0;
        BrokerSession.Transaction transaction = session.beginTransaction();
        QUEUES.forEach(queue -> transaction.publish(message(operation, queue)));
        if (operation.rolledBack) {
            transaction.rollback();
        } else {
            transaction.commit(then(_ -> operation.confirmed = true));
        }
    }

    private void get(String queue, Consumer<ClusterHistory.Copy> ifFound) {
        session.consumers().get(queue, false, then(delivery -> {
            if (delivery != null) {
                ifFound.accept(receive(delivery));
            }
        }));
    }

    private ClusterHistory.Copy receive(Delivery delivery) {
        long id = SimulatedBodies.verify(session, delivery.message());
        unacked.add(new Unacked(delivery, history.onDelivered(epoch, delivery.queue(), id, delivery.redelivered())));
        return unacked.getLast().copy;
    }

    private void settle(Unacked next) {
        if (random.nextInt(8) == 0) {
            next.delivery.settle(Delivery.Outcome.REQUEUED);
            return;
        }
        next.copy.ackSent = true;
        Completion removed = completion(() -> next.copy.removedIn = epoch);
        removed.addPending();
        next.delivery.settle(Delivery.Outcome.ACCEPTED, removed);
        removed.seal();
    }

    private void toggleSubscription(String queue) {
        Subscriber current = subscribers.get(queue);
        if (current == null) {
            Subscriber next = new Subscriber();
            subscribers.put(queue, next);
            ConsumerSpec spec = new ConsumerSpec(queue, "tag", false, false, false, 12, false, 0, Map.of());
            session.consumers().subscribe(spec, next, then(handle -> next.handle = handle));
        } else if (current.handle != null && random.nextBoolean()) {
            subscribers.remove(queue);
            current.handle.cancel(then(_ -> current.cancelled = true));
        }
    }

    /** Looks up the declared queues and takes all messages; finished when the client is idle. */
    void drain() {
        openRequests++;
        loop.execute(() -> {
            history.declaredQueues.forEach(queue -> session.topology().findQueue(queue, then(_ -> {})));
            QUEUES.forEach(this::drain);
            openRequests--;
        });
    }

    void acknowledgeAll() {
        loop.execute(() -> {
            unacked.forEach(each -> each.delivery.settle(Delivery.Outcome.ACCEPTED));
            unacked.clear();
        });
    }

    private void drain(String queue) {
        get(queue, copy -> {
            copy.ackSent = true;
            drain(queue);
        });
    }

    private <T> Callback<T> then(Consumer<T> action) {
        openRequests++;
        return new Callback<>() {
            @Override
            public void onSuccess(T result) {
                openRequests--;
                action.accept(result);
            }

            @Override
            public void onFailure(BrokerError error) {
                throw new AssertionError("a request failed: " + error);
            }
        };
    }

    private Completion completion(Runnable action) {
        return new Completion(loop) {
            @Override
            protected void complete(BrokerError error) {
                ClusterHistory.check(error == null, "a request failed", error);
                action.run();
            }
        };
    }

    @Override
    public void onCloseRequested(String reason) {
        throw new AssertionError("the session was closed: " + reason);
    }

    private final class Subscriber implements ConsumerTarget {
        ConsumerHandle handle;
        boolean cancelled;
        private long lastId = -1;

        @Override
        public void deliver(Delivery delivery) {
            long id = SimulatedMessageFormat.id(delivery.message());
            ClusterHistory.check(!cancelled, "delivered after the cancellation completed", id);
            if (!receive(delivery).operation.transactional && !delivery.redelivered()) {
                ClusterHistory.check(id > lastId, "out of order", id);
                lastId = id;
            }
            handle.written(delivery.windowBytes());
        }

        @Override
        public void onCancelled(String reason) {
            throw new AssertionError("the consumer was cancelled: " + reason);
        }

        @Override
        public void disconnectSlowConsumer(DisconnectScope scope) {
            onCancelled(TOO_SLOW);
        }

        @Override
        public long sentBytes() {
            return 0;
        }
    }
}
