package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class TopicFilterMapTest {
    private final Random random = new Random(1);

    private String words(String... choices) {
        return random.ints(1 + random.nextInt(4), 0, choices.length).mapToObj(i -> choices[i])
                .collect(Collectors.joining("."));
    }

    @Test
    void shouldAgreeWithMatchingEachFilter() {
        for (int round = 0; round < 40; round++) {
            TopicFilterMap<String> filters = new TopicFilterMap<>();
            Map<String, String> model = new HashMap<>();
            for (int i = 0; i < 60; i++) {
                String filter = random.nextInt(30) == 0
                        ? "#"
                        : words("a", "a-", "", "*", "*", "*a") + (random.nextInt(4) == 0 ? ".#" : "");
                if (random.nextInt(4) == 0) {
                    assertThat(filters.remove(filter)).isEqualTo(model.remove(filter));
                } else {
                    assertThat(filters.put(filter, filter)).isEqualTo(model.put(filter, filter));
                }
                String topic = words("a", "a", "a-", "", "*", "#", "*a");
                List<String> found = new ArrayList<>();
                filters.forEachMatch(topic, found::add);
                assertThat(found).as(topic).containsExactlyInAnyOrderElementsOf(
                        model.keySet().stream().filter(each -> WildcardPattern.of(each).matches(topic)).toList());
            }
        }
    }
}
