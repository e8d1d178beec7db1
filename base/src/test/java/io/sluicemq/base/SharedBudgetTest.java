package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.SharedBudget.Share;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SharedBudgetTest {

    private final SharedBudget budget = new SharedBudget(1600);

    @Test
    void shouldKeepOnlyASixteenthFromASingleTenantAndGiveItToALaterOne() {
        Share first = budget.open();
        assertThat(first.tryAcquire(1501, 0)).isFalse();
        assertThat(first.tryAcquire(1500, 0)).isTrue();

        Share later = budget.open();
        assertThat(later.limit()).isEqualTo(100);
        first.release(1500);
        assertThat(first.limit()).isEqualTo(1300);
        later.close();
        assertThat(first.limit()).isEqualTo(1500);
    }

    @Test
    void shouldKeepEveryGuaranteeAndTheTotalLimit() {
        List<Share> shares = Stream.generate(budget::open).limit(5).toList();
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 0; i < 2000; i++) {
            Share share = shares.get(random.nextInt(5));
            if (!share.tryAcquire(random.nextInt(200), 0) && random.nextInt(8) == 0) {
                share.release(random.nextLong(share.used() + 1));
            }
            assertThat(budget.used()).isLessThanOrEqualTo(1500);
            assertThat(shares).allMatch(each -> each.limit() >= 80);
        }
    }

    @Test
    void shouldLeaveAPartOfAShareToOtherUsers() {
        Share share = budget.open();
        assertThat(share.tryAcquire("ann", share.limit("ann"), 0)).isTrue();
        assertThat(share.tryAcquire("ann", 1, 0)).isFalse();
        assertThat(share.tryAcquire("bob", 150, 0)).isTrue();

        share.acquire("bob", -150);
        assertThat(share.usedByUser()).containsOnlyKeys("ann");
    }
}
