package io.sluicemq.protocol.common.consumer;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class UnackedDeliveriesTest {

    private final UnackedDeliveries<Object, Void> unacked = new UnackedDeliveries<>();

    private Object delivery() {
        return new Object();
    }

    /** Holds with gaps between tags and for any removal order. */
    @Property(tries = 500)
    void shouldBehaveAsASortedMap(@ForAll @Size(max = 400) List<@IntRange(min = 0, max = 99) Integer> steps) {
        UnackedDeliveries<Object, Void> ring = new UnackedDeliveries<>();
        TreeMap<Long, Object> model = new TreeMap<>();
        long next = 1;
        for (int step : steps) {
            if (step < 55) {
                next += step % 5 == 0 ? step : 1;
                Object delivery = delivery();
                model.put(next, delivery);
                ring.add(next++, delivery, null);
            } else if (step < 90) {
                long tag = model.isEmpty()
                        ? step
                        : model.firstKey() + (model.lastKey() - model.firstKey()) * (step - 55) / 34;
                List<Object> taken = new ArrayList<>();
                boolean found = ring.remove(tag, (t, d, c) -> taken.add(d));
                Object expected = model.remove(tag);
                assertThat(found).isEqualTo(expected != null);
                assertThat(taken).isEqualTo(expected == null ? List.of() : List.of(expected));
            } else {
                long tag = next - (99 - step) * 3L;
                List<Long> expected = new ArrayList<>(model.headMap(tag, true).keySet());
                List<Long> taken = new ArrayList<>();
                ring.removeUpTo(tag, (t, d, c) -> taken.add(t));
                assertThat(taken).isEqualTo(expected);
                model.headMap(tag, true).clear();
            }
            assertThat(ring.size()).isEqualTo(model.size());
        }
        for (long tag = 0; tag <= next; tag++) {
            assertThat(ring.contains(tag)).isEqualTo(model.containsKey(tag));
        }
        List<Object> all = new ArrayList<>();
        ring.removeUpTo(Long.MAX_VALUE, (t, d, c) -> all.add(d));
        assertThat(all).isEqualTo(new ArrayList<>(model.values()));
    }

    /** One old unacknowledged entry must not retain the slots of a million later ones. */
    @Test
    void shouldCompactHolesInsteadOfGrowing() {
        unacked.add(1, delivery(), null);
        for (long tag = 2; tag < 1_000_000; tag++) {
            unacked.add(tag, delivery(), null);
            assertThat(unacked.remove(tag, (t, d, c) -> {})).isTrue();
            if (tag % 3 == 0) {
                unacked.add(++tag, delivery(), null);
                unacked.add(++tag, delivery(), null);
                unacked.remove(tag - 1, (t, d, c) -> {});
                unacked.remove(tag, (t, d, c) -> {});
            }
        }
        assertThat(unacked.size()).isOne();
        assertThat(unacked.capacity()).isLessThanOrEqualTo(32);
    }

    /** A queue on the same loop delivers the next message from within the visitor. */
    @Test
    void shouldAllowAddingDuringRemoval() {
        for (long tag = 1; tag <= 16; tag++) {
            unacked.add(tag, delivery(), null);
        }
        long[] next = {17};
        List<Long> taken = new ArrayList<>();
        unacked.removeUpTo(16, (t, d, c) -> {
            taken.add(t);
            unacked.add(next[0]++, delivery(), null);
            unacked.add(next[0]++, delivery(), null);
        });
        assertThat(taken).hasSize(16).isSorted();
        assertThat(unacked.size()).isEqualTo(32);
    }

    @Test
    void shouldRestoreInTagOrder() {
        for (long tag = 1; tag <= 10; tag++) {
            unacked.add(tag, delivery(), null);
        }
        UnackedDeliveries<Object, Void> taken = new UnackedDeliveries<>();
        for (long tag : new long[] {2, 5, 10}) {
            unacked.remove(tag, taken::add);
        }
        unacked.remove(1, (t, d, c) -> {});
        unacked.restore(taken);
        List<Long> order = new ArrayList<>();
        unacked.removeUpTo(Long.MAX_VALUE, (t, d, c) -> order.add(t));
        assertThat(order).containsExactly(2L, 3L, 4L, 5L, 6L, 7L, 8L, 9L, 10L);
    }

    @Test
    void shouldShrinkAfterABacklog() {
        for (long tag = 1; tag <= 10_000; tag++) {
            unacked.add(tag, tag, null);
        }

        unacked.removeRange(2, 9_999, (tag, delivery, _) -> assertThat(delivery).isEqualTo(tag));

        assertThat(unacked.size()).isEqualTo(2);
        assertThat(List.of(unacked.get(1), unacked.get(10_000))).containsExactly(1L, 10_000L);
        assertThat(unacked.capacity()).isLessThanOrEqualTo(64);
    }
}
