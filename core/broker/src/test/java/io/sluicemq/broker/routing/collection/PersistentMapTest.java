package io.sluicemq.broker.routing.collection;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.PropertyEquality;
import io.sluicemq.api.value.Binary;
import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.RoutingArguments;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class PersistentMapTest {
    private static final int KEYS = 1024;

    /** Has no order, like an object whose identity hash happens to collide. */
    private record Unordered(int hash, int id) {
        @Override
        public boolean equals(Object other) {
            return other instanceof Unordered that && hash == that.hash && id == that.id;
        }

        @Override
        public int hashCode() {
            return hash;
        }
    }

    private record Counting(int id, AtomicInteger comparisons) implements Comparable<Counting> {
        @Override
        public int compareTo(Counting other) {
            comparisons.incrementAndGet();
            return Integer.compare(id, other.id);
        }

        @Override
        public boolean equals(Object other) {
            return other instanceof Counting that && compareTo(that) == 0;
        }

        @Override
        public int hashCode() {
            return 1;
        }
    }

    private static String colliding(int number) {
        return Integer.toBinaryString(KEYS + number).replace("0", "Aa").replace("1", "BB");
    }

    @Test
    void shouldBehaveLikeAHashMap() {
        Random random = new Random(1);
        Map<Object, Integer> expected = new HashMap<>();
        PersistentMap<Object, Integer> map = PersistentMap.empty();
        for (int i = 0; i < 5000; i++) {
            Object key = switch (random.nextInt(3)) {
                case 0 -> colliding(random.nextInt(20));
                case 1 -> new Unordered(random.nextInt(8) << 29, random.nextInt(3));
                default -> random.nextInt(40) << random.nextInt(4) * 8;
            };
            assertThat(map.get(key)).isEqualTo(expected.get(key));
            if (random.nextBoolean()) {
                map = map.put(key, i);
                expected.put(key, i);
            } else {
                map = map.remove(key);
                expected.remove(key);
            }
            assertThat(map.size()).isEqualTo(expected.size());
        }
        Map<Object, Integer> visited = new HashMap<>();
        map.forEach(visited::put);
        assertThat(visited).isEqualTo(expected)
                .isEqualTo(map.stream().collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue)));
        for (Object key : expected.keySet()) {
            map = map.remove(key);
        }
        assertThat(map).isEmpty();
    }

    @Test
    void shouldFindACollidingKeyWithFewComparisons() {
        AtomicInteger comparisons = new AtomicInteger();
        PersistentMap<Object, Integer> persistent = PersistentMap.empty();
        Map<Object, Integer> mixed = new MixedKeyMap<>();
        for (int i = 0; i < KEYS; i++) {
            persistent = persistent.put(List.of(new Counting(i, comparisons)), i);
            mixed.put(List.of(new Counting(i, comparisons)), i);
        }
        for (int i = 0; i < KEYS; i += 31) {
            comparisons.set(0);
            assertThat(persistent.get(List.of(new Counting(i, comparisons)))).isEqualTo(i);
            assertThat(mixed.get(List.of(new Counting(i, comparisons)))).isEqualTo(i);
            assertThat(comparisons).hasValueLessThan(64);
        }
    }

    @Test
    void shouldOrderTheCollidingKeysOfClients() {
        List<Function<String, Object>> kinds = List.of(
                text -> Binding.toQueue("exchange", "queue", text),
                text -> Binding.toQueue("exchange", "queue", "", RoutingArguments.of(Map.of("header", text))),
                text -> RoutingArguments.of(Map.of("header", Map.of(text, List.of(1)))),
                text -> new PropertyEquality("customer", text),
                text -> new Binary(text.getBytes(StandardCharsets.US_ASCII)),
                Set::of);
        for (Function<String, Object> kind : kinds) {
            Object first = kind.apply(colliding(1));
            Object second = kind.apply(colliding(2));
            assertThat(first).hasSameHashCodeAs(second);
            assertThat(KeyOrder.compare(first, kind.apply(colliding(1)))).isZero();
            assertThat(Integer.signum(KeyOrder.compare(first, second))).isNotZero()
                    .isEqualTo(-Integer.signum(KeyOrder.compare(second, first)));
        }
    }
}
