package io.sluicemq.simulation.link;

import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.simulation.InvariantViolationError;
import io.sluicemq.simulation.SimulatedMessageFormat;
import io.sluicemq.simulation.SimulationProfile;
import io.sluicemq.store.JournalOptions;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/**
 * Runs many shards with many queues, without faults, and measures what each shard spends on the others. It checks that
 * every message reaches its consumer once, and that idle queues cause no traffic.
 */
public final class ShardScaleSimulation extends SimulatedBrokers {

    /** Exceeds the time for which an empty queue stays announced. */
    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(35);

    /** One in this many queues has a backlog on every shard in the last phase. */
    private static final int BACKLOG_SHARE = 10;

    /**
     * The cost of one phase for an average shard.
     *
     * @param heapBytes the growth of the live heap; it includes the simulated disk, and is 0 unless it was requested
     * @param controlFrames the requests and responses on control connections
     * @param sentBytes the bytes on control and data connections, without heartbeats
     */
    public record Cost(String phase, long heapBytes, long controlFrames, long sentBytes) {}

    private final int shards;
    private final int queues;
    private final LongSupplier heap;
    private final List<ShardClient> clients = new ArrayList<>();
    private final List<Cost> costs = new ArrayList<>();
    private final BitSet received = new BitSet();
    private int published;

    private ShardScaleSimulation(int shards, int queues, LongSupplier heap) {
        super(shards);
        this.shards = shards;
        this.queues = queues;
        this.heap = heap;
    }

    /** @param heap returns the live heap in bytes */
    public static List<Cost> run(int shards, int queues, LongSupplier heap) {
        ShardScaleSimulation simulation = new ShardScaleSimulation(shards, queues, heap);
        simulation.runPhases();
        return simulation.costs;
    }

    @Override
    ShardList shardList(int broker) {
        return shardList(broker, shards, _ -> false);
    }

    @Override
    void onStarted(SimulatedNode node) {
        clients.add(new ShardClient(node));
    }

    private void runPhases() {
        SimulationProfile profile = new SimulationProfile(
                1, 1, JournalOptions.defaults().withSegmentBytes(256 << 10).withBuffers(8, 64 << 10), 64 << 20, 0, 0, 0,
                0, 0, 0, 0, 0, 0, 0);
        measure("connect",
                () -> IntStream.range(0, shards).forEach(i -> nodes.add(new SimulatedNode(this, i, profile))));
        measure("declare all queues", () -> nodes.forEach(node -> node.declare(
                IntStream.range(0, queues).mapToObj(i -> new QueueSpec("q" + i, true, false, false, Map.of()))
                        .toList())));
        measure("one consumer per queue", () -> forEachQueue(1, queue -> client(queue).subscribe(queue)));
        checkIdle("idle");
        measure("one local message per queue", () -> forEachQueue(1, queue -> client(queue).publish(queue)));
        checkDelivered();
        measure("one remote message per queue", () -> forEachQueue(1, queue -> client(queue + 1).publish(queue)));
        checkDelivered();
        checkIdle("idle again");
        measure("cancel the consumers", () -> clients.forEach(ShardClient::cancelAll));
        measure("backlog in a tenth of the queues, on every shard",
                () -> forEachQueue(BACKLOG_SHARE, queue -> clients.forEach(each -> each.publish(queue))));
        checkIdle("idle with that backlog");
        measure("consume the backlog", () -> forEachQueue(BACKLOG_SHARE, queue -> client(queue).subscribe(queue)));
        checkDelivered();
        checkOperations();
    }

    private void forEachQueue(int step, IntConsumer action) {
        for (int queue = 0; queue < queues; queue += step) {
            action.accept(queue);
        }
    }

    private ShardClient client(int queue) {
        return clients.get(queue % shards);
    }

    private Cost measure(String phase, Runnable action) {
        Cost before = totals();
        action.run();
        runUntilQuiet(QUIET_NANOS);
        Cost after = totals();
        costs.add(new Cost(
                phase, (after.heapBytes - before.heapBytes) / shards,
                Math.ceilDiv(after.controlFrames - before.controlFrames, shards),
                Math.ceilDiv(after.sentBytes - before.sentBytes, shards)));
        return costs.getLast();
    }

    private Cost totals() {
        return new Cost("", heap.getAsLong(), nodes.stream().mapToLong(node -> node.shards.frames).sum(),
                sentBytes + nodes.stream().mapToLong(node -> node.shards.bytes).sum());
    }

    private void checkIdle(String phase) {
        Cost cost = measure(phase, () -> {});
        InvariantViolationError.unless(cost.controlFrames + cost.sentBytes == 0, "idle queues cause traffic: %s", cost);
    }

    private void checkDelivered() {
        InvariantViolationError.unless(received.cardinality() == published, "stranded: %d of %d messages arrived",
                received.cardinality(), published);
        nodes.forEach(SimulatedNode::checkEmpty);
    }

    /** One shard's producer and consumers. */
    private final class ShardClient extends SimulatedSession {
        private final List<ConsumerHandle> consumers = new ArrayList<>();

        ShardClient(SimulatedNode node) {
            super(node, node.pickLoop());
        }

        void publish(int queue) {
            long id = published++;
            loop.execute(() -> {
                Completion confirm = completion(error -> InvariantViolationError.unless(error == null, "%s", error));
                session.producers().publish(new Message(
                        SimulatedMessageFormat.FORMAT, "", "q" + queue, List.of(),
                        SimulatedMessageFormat.header(id, -1), SimulatedMessageFormat.body(id, 0), true, 0,
                        Message.NO_TTL, session), confirm);
                confirm.seal();
            });
        }

        void subscribe(int queue) {
            ConsumerSpec spec = new ConsumerSpec(
                    "q" + queue, "c" + queue, false, false, false, 100, ConsumerSpec.CreditMode.NONE, 0, false, null,
                    Map.of());
            Acknowledger target = new Acknowledger();
            loop.execute(() -> session.consumers().subscribe(spec, target, expect(handle -> {
                target.handle = handle;
                consumers.add(handle);
            })));
        }

        void cancelAll() {
            loop.execute(() -> consumers.forEach(each -> each.cancel(expect(_ -> {}))));
        }

        private final class Acknowledger extends StrictConsumer {
            ConsumerHandle handle;

            @Override
            public void deliver(Delivery delivery) {
                onActivity();
                int id = (int) SimulatedMessageFormat.id(delivery.message());
                InvariantViolationError.unless(!received.get(id), "message %d was duplicated", id);
                received.set(id);
                int bytes = delivery.windowBytes();
                delivery.releaseMessage();
                loop.execute(() -> {
                    handle.written(bytes);
                    delivery.settle(Delivery.Outcome.ACCEPTED);
                });
            }
        }
    }
}
