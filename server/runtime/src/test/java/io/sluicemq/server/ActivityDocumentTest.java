package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.blocking.BlockingEpisode;
import io.sluicemq.api.blocking.BlockingEpisodes;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.json.JsonMapper;

@Tag("full")
class ActivityDocumentTest {

    private static final long NOW = 100_000_000;

    private static BlockingEpisode episode(String host, long start, long millis) {
        return new BlockingEpisode(new BlockingEpisode.Subject(host, "queue", "q"), start, start + millis, false, 1,
                millis, start, millis, "x".repeat(400), List.of(), List.of());
    }

    @Test
    @ExceedsLimit("Saved episodes")
    void shouldStayWithinItsLimitWithoutLosingAnIncidentOrAnotherTenant() {
        List<BlockingEpisode> incidents = List.of(episode("noisy", NOW - 7_200_000, 600_000), episode("quiet", 0, 1));
        List<BlockingEpisode> episodes = new ArrayList<>(incidents);
        List<BrokerEvent> events = new ArrayList<>();
        for (int i = 0; i < 2000; i++) {
            episodes.add(episode("noisy", NOW - i, 5));
            events.add(new BrokerEvent(NOW - i, BrokerEvent.Kind.CONNECTION_OPENED, "noisy", "c", "x".repeat(400)));
        }
        events.add(new BrokerEvent(1, BrokerEvent.Kind.ADMIN_ACTION, "noisy", "q", "purged"));

        byte[] stored = JsonMapper.shared()
                .writeValueAsBytes(ActivityDocument.of(new BlockingEpisodes(1, episodes, List.of()), events, NOW));

        ActivityDocument read = JsonMapper.shared().readValue(stored, ActivityDocument.class);
        assertThat(stored.length).isLessThan(2 * ActivityDocument.MAX_PART_BYTES + 200);
        assertThat(read.blocking().episodes()).as("the incident and the bystander's episode").containsAll(incidents);
        assertThat(read.blocking().evictions()).extracting(BlockingEpisodes.Eviction::virtualHost)
                .containsExactly("noisy");
        assertThat(read.events().getFirst().toEvent()).isEqualTo(events.getLast());
        assertThat(read.events().getLast().toEvent()).isEqualTo(events.getFirst());
    }
}
