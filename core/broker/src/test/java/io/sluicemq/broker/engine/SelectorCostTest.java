package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The work for a message does not grow with the number of selectors or with the backlog. */
@Tag("full")
class SelectorCostTest {

    private final SelectorFixture fixture = new SelectorFixture(256 << 20);

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            2000 | false | k = 'v#'
            200  | true  | type = 'order' AND region = 1 AND urgent AND k = 'v#'
            100  | false | k IN ('v#', 'w#') OR broadcast = TRUE
            100  | false | convert_string_expressions:n = # AND k LIKE 'v%'
            """)
    void shouldEvaluateOnlyTheSubscribersWithAnEqualValue(int subscribers, boolean onBinding, String selector) {
        IntStream.range(0, subscribers)
                .forEach(i -> fixture.subscribe("s" + i, selector.replace("#", "" + i), onBinding));

        fixture.publish("t", 50, 51,
                _ -> "type='order',region=1,urgent=TRUE,n='50',k='v50',p='" + "p".repeat(4200) + "'");

        assertThat(fixture.evaluations).isBetween(1L, 4L);
        assertThat(fixture.client.depth("s50")).isOne();
        assertThat(fixture.broker.counters().readyMessages()).isOne();
    }

    @Test
    void shouldDecodeAPropertyOnceForAllSelectorsWithoutAnEquality() {
        IntStream.range(0, 50).forEach(i -> fixture.subscribe("s" + i, "n > " + i, i % 2 == 0));

        fixture.publish("t", 0, 1, _ -> "n=10");

        assertThat(fixture.decodedValues).isOne();
        assertThat(fixture.broker.counters().readyMessages()).isEqualTo(10);
    }

    @ParameterizedTest
    @ValueSource(strings = {"k = #", "k BETWEEN # AND #"})
    void shouldNotDisplaceASubscriptionsMessageByThoseThatItDoesNotSelect(String condition) {
        for (int i = 0; i < 50; i++) {
            String selector = "a > 0 AND b > 0 AND c > 0 AND " + condition.replace("#", "" + i);
            fixture.client.declaresDurable("s" + i, Map.of("x-filter", selector, "x-max-length", 10));
            BindingSpec binding = SelectorFixture.binding("s" + i, selector, false);
            fixture.client.<Void>asks(reply -> fixture.client.client.topology().bind(binding, reply)).result();
        }

        fixture.publish("t", 0, 50, i -> "a=1,b=1,c=1,k=" + i + ",p='" + "p".repeat(4200) + "'");

        IntStream.range(0, 50)
                .forEach(i -> assertThat(fixture.client.consumes("s" + i, 0).texts()).containsExactly("" + i));
    }

    @Test
    void shouldOfferAMessageOnlyToTheConsumersWithAnEqualValue() {
        fixture.client.declaresDurable("q", Map.of());
        List<TestConsumer> consumers = IntStream.range(0, 2000).mapToObj(i -> fixture.consume("k = " + i, 0)).toList();
        fixture.publish("q", 1999, 2000, i -> "k=" + i);
        fixture.resetCounts();

        fixture.publish("q", 0, 100, i -> "k=" + i * 7);

        assertThat(fixture.evaluations).isLessThanOrEqualTo(300);
        IntStream.range(0, 100).forEach(i -> assertThat(consumers.get(i * 7).texts()).containsExactly("" + i));
    }

    @ParameterizedTest
    @CsvSource({"JMSCorrelationID, false", "JMSMessageID, false", "JMSCorrelationID, true", "requestId, true"})
    void shouldFindAReplyWithoutReadingTheBacklog(String identifier, boolean restart) {
        IntFunction<String> header = i -> identifier + "='ID:" + i + "'";
        fixture.client.declaresDurable("q", Map.of());
        fixture.publish("q", 0, 20_000, header);
        if (restart) {
            fixture.restart();
            fixture.cancel(fixture.consume(header.apply(-1), 0)); // builds the index
        }
        fixture.resetCounts();
        long pagedIn = fixture.broker.counters().get(Counter.PAGED_IN);

        for (int reply = 20_000; reply < 20_020; reply += 2) {
            fixture.publish("q", reply, reply + 1, header);
            List<Integer> wanted = List.of(reply, reply + 1, (reply - 20_000) * 999);
            List<TestConsumer> consumers = wanted.stream().map(i -> fixture.consume(header.apply(i), 0)).toList();
            fixture.publish("q", reply + 1, reply + 2, header);
            assertThat(consumers).map(each -> Integer.valueOf(String.join(",", each.texts()))).isEqualTo(wanted);
            consumers.forEach(fixture::cancel);
        }

        assertThat(fixture.evaluations).isLessThan(300);
        assertThat(fixture.broker.counters().get(Counter.PAGED_IN) - pagedIn).isBetween(1L, 1000L);
        fixture.client.<Long>asks(reply -> fixture.client.client.topology().deleteQueue("q", false, false, reply));
        assertThat(fixture.searchMemory().used()).isZero();
    }

    @Test
    void shouldExamineOnlyItsOwnPartOfABacklogForEachConsumer() {
        fixture.client.declaresDurable("q", Map.of());
        fixture.publish("q", 0, 6000, i -> "type='order',k=" + i % 200);

        IntStream.range(0, 50).forEach(k -> assertThat(fixture.consume("type = 'order' AND k = " + k, 0).texts())
                .isEqualTo(IntStream.range(0, 30).mapToObj(i -> "" + (200 * i + k)).toList()));

        assertThat(fixture.evaluations).isLessThan(2 * 6000);
    }

    @Test
    @ExceedsLimit("Search indexes")
    void shouldIndexAnIdAfterSearchesForManyOtherProperties() {
        fixture.client.declaresDurable("q", Map.of());
        fixture.publish("q", 0, 500, i -> "JMSCorrelationID='ID:" + i + "'");
        fixture.restart();
        IntStream.range(0, 8).forEach(i -> fixture.cancel(fixture.consume("p" + i + " = 1", 0)));
        fixture.cancel(fixture.consume("JMSCorrelationID = 'none'", 0));
        fixture.client.broker.assertBystanderProceeds();
        fixture.resetCounts();

        assertThat(fixture.consume("JMSCorrelationID = 'ID:400'", 0).texts()).containsExactly("400");
        assertThat(fixture.evaluations).isLessThan(50);
    }

    @Test
    @ExceedsLimit("A lookup in the search index")
    void shouldContinueALookupThatExceedsOneSlice() {
        fixture.client.declaresDurable("q", Map.of());
        fixture.publish("q", 0, 18_000, i -> "JMSCorrelationID='ID:" + i + "'");
        List<String> wanted = IntStream.range(17_900, 17_964).mapToObj(Integer::toString).toList();

        assertThat(fixture.consume("JMSCorrelationID IN ('ID:" + String.join("', 'ID:", wanted) + "')", 0).texts())
                .isEqualTo(wanted);
        assertThat(fixture.evaluations).isLessThan(500);
        fixture.client.broker.assertBystanderProceeds();
    }
}
