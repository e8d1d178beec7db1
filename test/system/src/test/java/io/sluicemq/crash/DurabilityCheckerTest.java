package io.sluicemq.crash;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.crash.DurabilityChecker.RecoveredMessage;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The checker reports every durability violation and no permitted behaviour. */
class DurabilityCheckerTest {

    private static final String QUEUE = "direct-0";
    private static final String OTHER = "direct-1";
    private static final long ONE = VerifiableBody.id(1, 1);
    private static final long TWO = VerifiableBody.id(1, 2);

    private final CrashReport findings = new CrashReport();
    private final DurabilityChecker ledger = new DurabilityChecker(findings);

    private TrackedPublish publish(long id, String... queues) {
        return ledger.publish(id, true, List.of(queues), null);
    }

    private void confirm(long id, String... queues) {
        ledger.confirm(List.of(publish(id, queues)));
    }

    private TrackedQueueMessage deliver(long id) {
        return ledger.deliver(QUEUE, VerifiableBody.of(id, 20), false);
    }

    /** Restarts late enough that every ack that was read must be durable. */
    private void restart(RecoveredMessage... inQueue) {
        restart(List.of(inQueue), List.of());
    }

    private void restart(List<RecoveredMessage> inQueue, List<RecoveredMessage> inOther) {
        audit(inQueue, inOther, 2 * DurabilityChecker.SETTLED_AFTER_NANOS + System.nanoTime(), false);
    }

    private void audit(List<RecoveredMessage> inQueue, List<RecoveredMessage> inOther, long endedAt, boolean graceful) {
        Map<String, List<RecoveredMessage>> found = new HashMap<>();
        WorkloadQueues.ALL.forEach(queue -> found.put(queue, List.of()));
        found.put(QUEUE, inQueue);
        found.put(OTHER, inOther);
        ledger.audit(found, endedAt, graceful);
    }

    private static RecoveredMessage fresh(long id) {
        return new RecoveredMessage(id, false);
    }

    private static RecoveredMessage again(long id) {
        return new RecoveredMessage(id, true);
    }

    private void assertFault(String... parts) {
        assertThat(findings.faults()).singleElement().asString().contains(parts);
    }

    private void assertNoFault() {
        assertThat(findings.faults()).isEmpty();
    }

    @Test
    void shouldReportAConfirmedMessageLostFromOneQueue() {
        confirm(ONE, QUEUE, OTHER);
        restart(fresh(ONE));
        assertFault("message 1/1 in direct-1 is lost although it was confirmed");
    }

    @Test
    void shouldReportTheLossOfAPreviouslyRecoveredMessage() {
        publish(ONE, QUEUE);
        restart(fresh(ONE));
        assertNoFault();
        restart();
        assertFault("1/1", "lost although it was there after an earlier restart");
    }

    @Test
    void shouldAllowTheLossOfUnconfirmedMessages() {
        publish(ONE, QUEUE);
        publish(TWO, QUEUE);
        restart(fresh(TWO));
        assertNoFault();
        restart(again(ONE), again(TWO));
        assertFault("message 1/1 in direct-0, which was gone after restart 1 since it was not confirmed");
    }

    @Test
    void shouldAllowTheLossOfTransientMessages() {
        ledger.confirm(List.of(ledger.publish(ONE, false, List.of(QUEUE), null)));
        ledger.confirm(List.of(ledger.publish(TWO, false, List.of(QUEUE), null)));
        restart(fresh(ONE));
        restart();
        assertNoFault();
    }

    @Test
    void shouldReportAMisroutedMessage() {
        confirm(ONE, QUEUE);
        restart(List.of(fresh(ONE)), List.of(fresh(ONE)));
        assertFault("message 1/1 in direct-1, which was not sent there");
    }

    @Test
    void shouldReportADuplicate() {
        confirm(ONE, QUEUE);
        restart(fresh(ONE), fresh(ONE));
        assertFault("1/1", "twice");
    }

    @Test
    void shouldNoticeMessagesOutOfOrder() {
        confirm(ONE, QUEUE);
        confirm(TWO, QUEUE);
        restart(fresh(TWO), fresh(ONE));
        assertFault("message 1/1 in direct-0 is behind message 2 of the same producer");
    }

    @Test
    void shouldReportASettledMessageThatReappears() {
        confirm(ONE, QUEUE);
        TrackedAckBatch settlement = new TrackedAckBatch(null);
        ledger.settle(List.of(deliver(ONE)), settlement);
        ledger.read(settlement);
        restart(again(ONE));
        assertFault("1/1", "reappeared although its ack was read");
    }

    @Test
    void shouldAllowADuplicateShortlyAfterItsAck() {
        confirm(ONE, QUEUE);
        TrackedAckBatch settlement = new TrackedAckBatch(null);
        ledger.settle(List.of(deliver(ONE)), settlement);
        ledger.read(settlement);
        audit(List.of(again(ONE)), List.of(), System.nanoTime(), false);
        assertNoFault();
        assertThat(findings.counts()).containsEntry("duplicates: acked shortly before shutdown", 1L);
    }

    @Test
    void shouldReportADuplicateAfterAGracefulStop() {
        confirm(ONE, QUEUE);
        TrackedAckBatch settlement = new TrackedAckBatch(null);
        ledger.settle(List.of(deliver(ONE)), settlement);
        ledger.read(settlement);
        audit(List.of(again(ONE)), List.of(), System.nanoTime(), true);
        assertFault("1/1", "reappeared");
    }

    @Test
    void shouldAllowADuplicateOfTheLastMomentToBeUnmarked() {
        confirm(ONE, QUEUE);
        long boundary = System.nanoTime();
        ledger.settle(List.of(deliver(ONE)), new TrackedAckBatch(null));
        audit(List.of(fresh(ONE)), List.of(), boundary, false);
        assertNoFault();
    }

    @Test
    void shouldRequireTheRedeliveredFlag() {
        confirm(ONE, QUEUE);
        deliver(ONE);
        restart(fresh(ONE));
        assertFault("1/1", "was delivered before but lacks the redelivered flag");
    }

    @Test
    void shouldNotLetAMessageComeBackLater() {
        confirm(ONE, QUEUE);
        ledger.settle(List.of(deliver(ONE)), new TrackedAckBatch(null));
        restart();
        assertNoFault();
        restart(again(ONE));
        assertFault("1/1", "which was gone after restart 1 since it was acked");
    }

    @Test
    void shouldReportRedeliveryOfASettledMessage() {
        confirm(ONE, QUEUE);
        ledger.settle(List.of(deliver(ONE)), new TrackedAckBatch(null));
        assertThat(ledger.deliver(QUEUE, VerifiableBody.of(ONE, 20), true)).isNull();
        assertFault("delivered: message 1/1 in direct-0, which was settled in this run");
    }

    @Test
    void shouldAllowRedeliveryDuringShutdown() {
        confirm(ONE, QUEUE);
        TrackedQueueMessage copy = deliver(ONE);
        ledger.settle(List.of(copy), new TrackedAckBatch(null));
        ledger.stopping();
        assertThat(ledger.deliver(QUEUE, VerifiableBody.of(ONE, 20), true)).isSameAs(copy);
        assertNoFault();
        restart();
        ledger.deliver(QUEUE, VerifiableBody.of(ONE, 20), true);
        assertFault("1/1", "which was gone after restart 1 since it was acked");
    }

    @Test
    void shouldReportACorruptBody() {
        confirm(ONE, QUEUE);
        byte[] body = VerifiableBody.of(ONE, 20);
        body[15] ^= 1;
        assertThat(ledger.deliver(QUEUE, body, false)).isNull();
        assertFault("delivered: a body in direct-0 of 20 bytes that is corrupt");
    }

    @Test
    void shouldRequireCommittedMessages() {
        TrackedTransaction transaction = new TrackedTransaction();
        ledger.publish(ONE, true, List.of(QUEUE), transaction);
        ledger.committing(transaction);
        ledger.committed(transaction);
        restart();
        assertFault("1/1", "lost although it was committed");
    }

    @Test
    void shouldNoticeTracesOfATransactionThatWasNotCommitted() {
        ledger.publish(ONE, true, List.of(QUEUE), new TrackedTransaction());
        restart(fresh(ONE));
        assertFault("1/1", "of a transaction that was not committed");
    }

    @Test
    void shouldNoticeHalfATransaction() {
        TrackedTransaction transaction = new TrackedTransaction();
        ledger.publish(ONE, true, List.of(QUEUE), transaction);
        ledger.publish(TWO, true, List.of(OTHER), transaction);
        ledger.committing(transaction);
        restart(fresh(ONE));
        assertFault("partially applied transaction", "1/1 in direct-0 was published",
                "1/2 in direct-1 was not published");
    }

    @Test
    void shouldNoticeAnAckWithoutThePublishOfItsTransaction() {
        confirm(ONE, QUEUE);
        TrackedTransaction transaction = new TrackedTransaction();
        ledger.settle(List.of(deliver(ONE)), new TrackedAckBatch(transaction));
        ledger.publish(TWO, true, List.of(OTHER), transaction);
        ledger.committing(transaction);
        restart();
        assertFault("partially applied transaction", "1/1 in direct-0 was acked", "1/2 in direct-1 was not published");
    }

    @Test
    void shouldAllowAnUnansweredCommitBothWays() {
        confirm(ONE, QUEUE);
        TrackedTransaction transaction = new TrackedTransaction();
        ledger.settle(List.of(deliver(ONE)), new TrackedAckBatch(transaction));
        ledger.publish(TWO, true, List.of(OTHER), transaction);
        ledger.committing(transaction);
        restart(List.of(), List.of(fresh(TWO)));

        confirm(VerifiableBody.id(2, 1), QUEUE);
        TrackedTransaction second = new TrackedTransaction();
        ledger.settle(List.of(deliver(VerifiableBody.id(2, 1))), new TrackedAckBatch(second));
        ledger.committing(second);
        restart(List.of(again(VerifiableBody.id(2, 1))), List.of(again(TWO)));
        assertNoFault();
        assertThat(findings.counts()).containsEntry("in-doubt commits that were kept", 1L)
                .containsEntry("in-doubt commits that left no trace", 1L);
    }

    @Test
    void shouldNoticeACommittedAckThatIsUndone() {
        confirm(ONE, QUEUE);
        TrackedTransaction transaction = new TrackedTransaction();
        ledger.settle(List.of(deliver(ONE)), new TrackedAckBatch(transaction));
        ledger.committing(transaction);
        ledger.committed(transaction);
        audit(List.of(again(ONE)), List.of(), System.nanoTime(), false);
        assertFault("1/1", "reappeared although its ack was committed");
    }

    @Test
    void shouldReportALostMessageWhoseAckWasNotCommitted() {
        confirm(ONE, QUEUE);
        confirm(TWO, QUEUE);
        ledger.settle(List.of(deliver(ONE)), new TrackedAckBatch(new TrackedTransaction()));
        TrackedQueueMessage copy = deliver(TWO);
        TrackedTransaction rolledBack = new TrackedTransaction();
        ledger.settle(List.of(copy), new TrackedAckBatch(rolledBack));
        ledger.rollingBack(rolledBack, List.of(copy));
        restart();
        assertThat(findings.faults()).hasSize(2)
                .anySatisfy(fault -> assertThat(fault).contains("1/1", "lost", "not committed"))
                .anySatisfy(fault -> assertThat(fault).contains("1/2", "lost although it was confirmed"));
    }
}
