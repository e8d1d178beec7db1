package io.sluicemq.bridge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.sluicemq.api.bridge.BridgePolicy;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class BridgeEntryTest {

    private static BridgeEntry received(String name) {
        BridgePolicy policy = new BridgePolicy(BridgePolicy.Mode.FEDERATION, List.of("#"), List.of(), List.of(),
                BridgePolicy.DispatchType.ALWAYS_SYNC, 0, 1000, false, 1);
        LinkProperties open = new LinkProperties().put(LinkProperties.NODE, "node");
        new BridgeEntry(name, name, true, policy, null, Duration.ofSeconds(1), null).write(open);
        return BridgeEntry.read(open);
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
