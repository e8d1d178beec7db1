package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;

/** The spare segment goes either to a rotation or to the housekeeper, which deletes it, but never to both. */
class JournalTailTest {

    private static final int RECORD_BYTES = 2 << 20;

    private final JournalSegment last = new JournalSegment(0, 8192);
    private final JournalSegment spare = new JournalSegment(last.end, last.end + 2 * RECORD_BYTES);
    private final JournalTail tail = new JournalTail(
            JournalOptions.defaults().withBuffers(2, 256), new ActiveSegmentList(List.of(last)), last,
            last.firstRecord());

    @Test
    void shouldNotWithdrawSpareDuringRotation() {
        List<Boolean> withdrawn = new ArrayList<>();
        // The second listener runs inside the rotation, after the rotation has read the spare.
        tail.setListeners(() -> {}, () -> withdrawn.add(tail.withdrawSpare(spare)));
        tail.offerSpare(spare);

        assertThat(tail.claim(2 * RECORD_BYTES, new RecordReservation())).isEqualTo(JournalClient.NO_CAPACITY);

        assertThat(withdrawn).containsExactly(false);
        assertThat(tail.withdrawSpare(spare)).isTrue();
    }

    /** The record is large, so that allocating its buffer prolongs the rotation. */
    @RepeatedTest(10)
    void shouldNeverClaimSpaceInWithdrawnSpare() throws Exception {
        tail.setListeners(() -> {}, () -> {});
        tail.offerSpare(spare);
        AppendBuffer buffer = tail.current();
        FutureTask<Long> claim = new FutureTask<>(() -> tail.claim(RECORD_BYTES, new RecordReservation()));

        Thread.ofPlatform().start(claim);
        while (buffer.sealed() == AppendBuffer.OPEN) {
            Thread.yield();
        }
        boolean withdrawn = tail.withdrawSpare(spare);

        assertThat(claim.get()).isEqualTo(withdrawn ? JournalClient.NO_CAPACITY : spare.firstRecord());
    }
}
