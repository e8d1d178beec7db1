package io.sluicemq.broker.resource.capacity;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.testkit.ManualLoop;
import io.sluicemq.testkit.ManualLoopGroup;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

class BlockedProducerGateTest {

    private final ManualLoopGroup loops = new ManualLoopGroup(2);
    private final ManualLoop home = loops.get(0);
    private final ManualLoop other = loops.get(1);
    private final CapacityAccount account =
            new CapacityAccount(CapacityAccount.Kind.EXCHANGE, null, "x", "/", null, home,
                    limits(AddressFullPolicy.BLOCK, 100, 80));
    private final List<String> log = new ArrayList<>();
    private boolean drained;

    BlockedProducerGateTest() {
        account.gate().setDrainedCondition(() -> drained);
    }

    private static AddressLimits limits(AddressFullPolicy policy, long messages, int lowWaterPercent) {
        return new AddressLimits(
                AddressLimits.NONE, messages, policy, lowWaterPercent, AddressLimits.NONE, AddressLimits.NONE,
                UncooperativeProducerAction.PAUSE);
    }

    /** A requester that records its callbacks. */
    private final class RecordingRequester implements CapacityRequest.Requester {

        final String name;
        BiConsumer<CapacityRequest, Long> onGrant = (ticket, messages) -> {};

        RecordingRequester(String name) {
            this.name = name;
        }

        CapacityRequest enters(boolean internal, long first, long all) {
            CapacityRequest ticket = ticket(home, internal, first, all);
            home.run(() -> account.gate().enter(ticket));
            return ticket;
        }

        CapacityRequest ticket(ManualLoop loop, boolean internal, long first, long all) {
            return new CapacityRequest(account, this, loop, internal, first, first, all, all, 0, account.limits(),
                    null);
        }

        @Override
        public void onGranted(CapacityRequest ticket, long bytes, long messages) {
            log.add(name + " " + messages);
            onGrant.accept(ticket, messages);
        }

        @Override
        public void retry(CapacityRequest ticket) {
            log.add(name + " again");
        }

        @Override
        public String connection() {
            return name;
        }

        @Override
        public String producer() {
            return name;
        }

        @Override
        public boolean isWaitingFor(CapacityRequest ticket) {
            return true;
        }

        @Override
        public int parkedMessages() {
            return 1;
        }

        @Override
        public long parkedBytes() {
            return 1;
        }
    }

    private void fill(int messages) {
        assertThat(account.reserve(home, messages, messages, null, java.util.Set.of())).isNull();
    }

    private void free(int messages) {
        home.run(() -> account.release(home, messages, messages));
    }

    private void wait(String name, int messages) {
        new RecordingRequester(name).enters(false, 1, messages);
    }

    @Test
    void shouldGrantFairSharesInOrder() {
        fill(100);
        wait("a", 50);
        wait("b", 1);
        wait("c", 50);
        assertThat(log).isEmpty();
        free(31);
        // After a's minimum, three requesters share 30; then 20 remain after the minimums of b and c.
        assertThat(log).containsExactly("a 11", "b 1", "c 19");
        assertThat(account.usedMessages()).isEqualTo(100);
        assertThat(account.hasWaiters()).isFalse();
    }

    @Test
    void shouldNotGrantAboveTheResumeThresholdWhileConsumersHaveMessages() {
        fill(100);
        wait("a", 1);
        free(19);
        assertThat(log).isEmpty();
        free(1);
        assertThat(log).containsExactly("a 1");
    }

    @Test
    void shouldGrantAboveTheResumeThresholdWhenDrained() {
        drained = true;
        fill(100);
        wait("a", 1);
        free(1);
        assertThat(log).containsExactly("a 1");
        wait("b", 1);
        drained = false;
        free(1);
        assertThat(log).hasSize(1);
        drained = true;
        home.run(account.gate()::scheduleGrants);
        assertThat(log).containsExactly("a 1", "b 1");
    }

    @Test
    void shouldGrantInternalRequestsFirstAndIgnoreTheThreshold() {
        fill(100);
        wait("a", 1);
        new RecordingRequester("letter").enters(true, 1, 1);
        free(1);
        assertThat(log).containsExactly("letter 1");
        free(30);
        assertThat(log).containsExactly("letter 1", "a 1");
    }

    @Test
    void shouldNotLetASmallRequestOvertakeALargeOne() {
        fill(100);
        new RecordingRequester("large").enters(false, 60, 60);
        wait("small", 1);
        free(50);
        assertThat(log).isEmpty();
        free(10);
        assertThat(log).containsExactly("large 60");
        free(60);
        assertThat(log).containsExactly("large 60", "small 1");
    }

    @Test
    void shouldGrantTheNextRequestWhenTheFirstIsCancelled() {
        fill(100);
        CapacityRequest large = new RecordingRequester("large").enters(false, 60, 60);
        wait("small", 1);
        free(50);
        home.run(() -> account.gate().leave(large));
        assertThat(log).containsExactly("small 1");
    }

    /** A closing client cancels its requests one by one; none may be granted in between. */
    @Test
    void shouldNotGrantDuringCancellation() {
        fill(100);
        CapacityRequest large = new RecordingRequester("large").enters(false, 60, 60);
        CapacityRequest small = new RecordingRequester("small").enters(false, 1, 1);
        free(50);
        home.run(() -> {
            account.gate().leave(large);
            account.gate().leave(small);
        });
        assertThat(log).isEmpty();
        assertThat(account.hasWaiters()).isFalse();
    }

    @Test
    void shouldRetryAllRequestsInOrderWhenLimitsChange() {
        fill(100);
        wait("a", 1);
        wait("b", 1);
        home.run(() -> account.limits(limits(AddressFullPolicy.FAIL, 100, 80)));
        assertThat(log).containsExactly("a again", "b again");
        assertThat(account.gate().isEmpty()).isTrue();
        assertThat(account.hasWaiters()).isFalse();
    }

    /** The request was in flight during the change and would otherwise never see the new limits. */
    @Test
    void shouldRetryARequestBasedOnOutdatedLimits() {
        fill(100);
        CapacityRequest late = new RecordingRequester("late").ticket(other, false, 60, 60);
        home.run(() -> account.limits(limits(AddressFullPolicy.BLOCK, 50, 80)));
        home.run(() -> account.gate().enter(late));
        loops.runAll();
        assertThat(log).containsExactly("late again");
        wait("next", 1);
        free(61);
        assertThat(log).containsExactly("late again", "next 1");
    }

    /** Capacity is released and requested again from within the grant callback. */
    @Test
    void shouldNotLoseAReentrantRequest() {
        drained = true;
        fill(100);
        RecordingRequester holder = new RecordingRequester("a");
        holder.onGrant = (ticket, messages) -> {
            holder.onGrant = (again, more) -> {};
            account.release(home, messages, messages);
            account.gate().enter(holder.ticket(home, false, 2, 2));
        };
        holder.enters(false, 1, 1);
        free(1);
        assertThat(log).containsExactly("a 1");
        free(1);
        assertThat(log).containsExactly("a 1", "a 2");
    }

    @Test
    void shouldGrantManyRequestsWithoutRecursion() {
        drained = true;
        fill(100);
        RecordingRequester many = new RecordingRequester("m");
        int[] left = {100_000};
        many.onGrant = (ticket, messages) -> {
            if (--left[0] > 0) {
                account.release(home, messages, messages);
            }
        };
        for (int i = 0; i < 100_000; i++) {
            many.enters(false, 1, 1);
        }
        free(1);
        loops.runAll();
        assertThat(left[0]).isZero();
        for (int i = 0; i < 100_000; i++) {
            many.enters(false, 1, 1);
        }
        home.run(() -> account.limits(limits(AddressFullPolicy.BLOCK, 200, 80)));
        assertThat(log).hasSize(200_000);
    }
}
