package io.sluicemq.bridge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.sluicemq.api.link.LinkPolicy;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class LinkEntryTest {

    private static LinkEntry received(String name) {
        LinkPolicy policy = new LinkPolicy(LinkPolicy.Mode.FEDERATION, List.of("#"), List.of(), List.of(),
                LinkPolicy.DispatchType.ALWAYS_SYNC, 0, 1000, false, 1);
        PeerProperties open = new PeerProperties().put(PeerProperties.NODE, "node");
        new LinkEntry(name, name, true, policy, null, Duration.ofSeconds(1), null).write(open);
        return LinkEntry.read(open);
    }

    /** Recovery interprets the journal's records for these names. */
    @Test
    void shouldRefuseAPeersEntryWithANameOfTheShards() {
        assertThat(received("site").key()).isEqualTo("site from node");
        for (String name : List.of("amq.shard.b", "amq.copies.1")) {
            assertThatIllegalArgumentException().isThrownBy(() -> received(name)).withMessageContaining("reserved");
        }
    }
}
