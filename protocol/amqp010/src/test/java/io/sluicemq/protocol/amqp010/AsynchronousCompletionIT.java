package io.sluicemq.protocol.amqp010;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp010.codec.StructType;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The points i1 to i5, r1 and r2 of QPID-2921, "Improvements to asynchronous completion", on the wire. */
class AsynchronousCompletionIT {

    private final HeldStoreBroker broker = new HeldStoreBroker();
    private final WirePeer producer = broker.connect();
    private final WirePeer consumer = broker.connect();

    AsynchronousCompletionIT() {
        for (String queue : List.of("a", "b")) {
            producer.declare(queue);
            producer.bind(queue, "amq.fanout");
        }
    }

    /** i1. */
    @Test
    void shouldKeepExecutingCommandsWhileATransferAndASyncWait() {
        broker.holdStore();
        long stored = producer.publish("", "a", true, "stored");
        long sync = producer.send(StructType.EXECUTION_SYNC.builder());
        long later = producer.publish("", "b", false, "later");

        assertThat(producer.isComplete(later)).isTrue();
        assertThat(producer.depth("b")).isEqualTo(1);
        assertThat(broker.connect().consume("b")).containsExactly("later");
        assertThat(List.of(stored, sync)).noneMatch(producer::isComplete);
        broker.releaseStore();
        assertThat(List.of(stored, sync)).allMatch(producer::isComplete);
    }

    /** i2. The transient queue takes the message at once, which must not complete the transfer. */
    @Test
    void shouldCompleteATransferOnceWhenAllQueuesHaveStoredIt() {
        producer.send(StructType.QUEUE_DECLARE.builder().set("queue", "transient"));
        producer.bind("transient", "amq.fanout");
        int reports = producer.received(StructType.SESSION_COMPLETED).size();
        broker.holdStore();
        long transfer = producer.publish("amq.fanout", "", true, "m");
        assertThat(consumer.consume("transient")).containsExactly("m");
        assertThat(producer.isComplete(transfer)).isFalse();
        assertThat(producer.received(StructType.MESSAGE_ACCEPT)).isEmpty();

        broker.releaseStore();
        assertThat(producer.isComplete(transfer)).isTrue();
        assertThat(producer.received(StructType.MESSAGE_ACCEPT)).hasSize(1);
        assertThat(producer.received(StructType.SESSION_COMPLETED)).hasSize(reports + 1);
        HeldStoreBroker restarted = broker.crash();
        assertThat(restarted.connect().consume("a")).containsExactly("m");
        assertThat(restarted.connect().consume("b")).containsExactly("m");
    }

    /** i3. */
    @Test
    void shouldCompleteAnAcceptWhenTheDequeueIsDurable() {
        producer.publish("", "a", true, "m");
        consumer.consume("a");
        assertWaitsForTheStore(0, 0);
        assertThat(broker.crash().connect().depth("a")).isZero();
    }

    /** i4. */
    @Test
    void shouldCompleteAnAcceptWhileAnotherQueueHoldsTheMessage() {
        producer.publish("amq.fanout", "", true, "m");
        consumer.consume("a");
        assertThat(consumer.consume("b")).hasSize(2);
        assertWaitsForTheStore(0, 0);
        WirePeer after = broker.crash().connect();
        assertThat(List.of(after.depth("a"), after.depth("b"))).containsExactly(0L, 1L);
    }

    /** i5. The first and last dequeues need no write. */
    @Test
    void shouldCompleteAnAcceptWhenAllItsDequeuesAreDurable() {
        producer.publish("", "a", false, "1");
        producer.publish("amq.fanout", "", true, "2");
        producer.publish("", "b", false, "3");
        consumer.consume("a");
        assertThat(consumer.consume("b")).containsExactly("1", "2", "2", "3");
        assertWaitsForTheStore(0, 3);
        WirePeer after = broker.crash().connect();
        assertThat(after.depth("a") + after.depth("b")).isZero();
    }

    private void assertWaitsForTheStore(long first, long last) {
        broker.holdStore();
        long accept = consumer.send(StructType.MESSAGE_ACCEPT, first, last);
        consumer.send(StructType.SESSION_FLUSH.builder().set("completed", true));
        assertThat(consumer.isComplete(accept)).isFalse();
        broker.releaseStore();
        assertThat(consumer.isComplete(accept)).isTrue();
    }

    /** r1: a cluster replicates the store, so every kind of command that waits for the store waits for the cluster. */
    @Test
    @Tag("example-asynchronous-completion")
    void shouldLetTheStoreHoldEveryKindOfCommand() {
        WirePeer peer = broker.connect();
        broker.holdStore();
        assertNeedsTheStore(peer, peer.declare("q"));
        assertNeedsTheStore(peer, peer.bind("q", "amq.direct"));
        assertNeedsTheStore(peer, peer.publish("", "q", true, "m"));
        assertThat(peer.consume("q")).containsExactly("m");
        long transfer = peer.messages.getFirst().id();
        assertNeedsTheStore(peer, peer.send(StructType.MESSAGE_ACCEPT, transfer, transfer));
        assertNeedsTheStore(peer, peer.send(StructType.QUEUE_DELETE.builder().set("queue", "q")));
    }

    private void assertNeedsTheStore(WirePeer peer, long id) {
        assertThat(peer.isComplete(id)).as("command %d", id).isFalse();
        broker.releaseStore();
        assertThat(peer.isComplete(id)).as("command %d", id).isTrue();
        broker.holdStore();
    }

    /** r2. The transport fails the test if anything is written outside the connection's loop. */
    @Test
    void shouldCompleteFromAnotherThread() throws InterruptedException {
        broker.holdStore();
        long transfer = producer.publish("", "a", true, "m");
        Thread.ofPlatform().start(broker::runStore).join();
        assertThat(producer.isComplete(transfer)).isFalse();
        broker.settle();
        assertThat(producer.isComplete(transfer)).isTrue();
    }

    @Test
    void shouldAnswerDetachAndCloseAfterEarlierTransfersAreStored() {
        broker.holdStore();
        long transfer = producer.publish("", "a", true, "1");
        producer.send(StructType.SESSION_DETACH.builder());
        consumer.publish("", "a", true, "2");
        consumer.send(StructType.CONNECTION_CLOSE.builder().set("reply-code", 200));
        assertThat(producer.received(StructType.SESSION_DETACHED)).isEmpty();
        assertThat(consumer.received(StructType.CONNECTION_CLOSE_OK)).isEmpty();
        broker.releaseStore();
        assertThat(producer.isComplete(transfer)).isTrue();
        assertThat(producer.received(StructType.SESSION_DETACHED)).hasSize(1);
        assertThat(consumer.received(StructType.CONNECTION_CLOSE_OK)).hasSize(1);
    }

    @Test
    void shouldFinishACommitWhoseConnectionIsLost() {
        producer.publish("", "a", true, "in");
        consumer.send(StructType.TX_SELECT.builder());
        consumer.consume("a");
        consumer.send(StructType.MESSAGE_ACCEPT, 0, 0);
        consumer.publish("", "b", true, "out");
        broker.holdStore();
        assertThat(consumer.isComplete(consumer.send(StructType.TX_COMMIT.builder()))).isFalse();
        consumer.drop();
        broker.releaseStore();
        assertThat(List.of(producer.depth("a"), producer.depth("b"))).containsExactly(0L, 1L);
        assertThat(broker.counters().connections()).isEqualTo(1);
    }
}
