package io.sluicemq.peers;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks the tables and the verdicts of {@link SurfaceComparison} without a broker. */
class SurfaceComparisonTest {

    private record FixedResponse(Map<String, String> fields) implements SurfaceRun {

        @Override
        public Map<String, String> perform(WireStep step) {
            return fields;
        }

        @Override
        public Map<String, String> observe(WireStep step) {
            return Map.of();
        }

        @Override
        public boolean isEventual(WireStep step, String field) {
            return false;
        }

        @Override
        public boolean mayAdd(String field) {
            return false;
        }

        @Override
        public void close() {}
    }

    @ParameterizedTest
    @EnumSource
    void shouldDocumentExactlyTheDeliberateDifferences(RabbitMqSurface surface) {
        assertThat(SurfaceDifference.documentedRows(surface.heading)).extracting(List::getFirst)
                .containsExactlyInAnyOrderElementsOf(
                        surface.differences().stream().map(SurfaceDifference::area).toList());
    }

    @ParameterizedTest
    @EnumSource
    void shouldRequireOnlyThePhrasesThatClientsMatch(RabbitMqSurface surface) throws Exception {
        String locked = "cannot obtain exclusive access to locked queue 'q' in vhost '/'";

        assertThat(undocumented(surface, refusal(locked), refusal(locked + ". Details"))).isEmpty();
        assertThat(undocumented(surface, refusal("queue 'q' is exclusive"), refusal(locked))).containsExactly("reason");
        assertThat(undocumented(surface, Map.of("outcome", "ok"), refusal(locked))).containsExactly("outcome");
    }

    @Test
    void shouldExcuseOnlyTheDocumentedFieldsOfAResponse() throws Exception {
        assertThat(undocumented(RabbitMqSurface.RABBITMQ_HTTP, Map.of("messages", "1"),
                Map.of("messages", "2", "reductions", "7", "consumers", "0"))).containsExactly("consumers", "messages");
    }

    private static Map<String, String> refusal(String reason) {
        return Map.of("outcome", "400", "reason", reason);
    }

    private static List<String> undocumented(RabbitMqSurface surface, Map<String, String> ours,
            Map<String, String> theirs) throws Exception {
        return new SurfaceLockstep(new FixedResponse(ours), new FixedResponse(theirs), surface.differences(),
                Duration.ZERO).execute(List.of(new WireStep(HttpPrograms.Action.GET, 0, "queues/@/q"))).undocumented
                .stream().map(SurfaceDifference.Mismatch::field).toList();
    }
}
