package io.sluicemq.embedding;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.metadata.config.LimitConfigKeys;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.server.StartupException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The examples of docs/guides/embedding.md. */
@Tag("full")
class EmbeddedTest {

    @TempDir
    Path dir;

    @Test
    void shouldRunInsideAnApplication() throws Exception {
        try (InternalBroker broker = InternalBroker.builder().port(0).start()) {
            Shop shop = new Shop(broker.amqpUri());
            shop.order("two espressos");
            assertThat(shop.next()).isEqualTo("two espressos");
        }
    }

    @Test
    void shouldApplyAddressSettings() {
        InternalBroker broker = InternalBroker.builder()
                .port(0)
                .addressSettings(
                        AddressOptions.match("orders.#").maxSizeBytes(10 << 20).fullPolicy(AddressFullPolicy.BLOCK),
                        AddressOptions.match("news").maxSizeMessages(1000).fullPolicy(AddressFullPolicy.RING))
                .virtualHostLimit("/", 1L << 30, null)
                .start();
        broker.addressSettings(List.of(AddressOptions.match("orders.#").maxSizeBytes(20 << 20)));

        assertThat(broker.addressStates()).allSatisfy(state -> assertThat(state.blockedProducers()).isEmpty());
        broker.stop();
        assertThatThrownBy(() -> broker.addressSettings(List.of())).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void shouldApplyOptions() throws Exception {
        InternalBroker broker = InternalBroker.builder()
                .port(0)
                .data(dir.resolve("broker"))
                .virtualHosts("/", "orders")
                .user("ann", "a good password")
                .user("shop", "another one", Set.of("orders"))
                .limit(LimitConfigKeys.MAX_MESSAGE_SIZE, 1L << 20)
                .limit(LimitConfigKeys.MESSAGE_MEMORY, 64L << 20)
                .start();
        Shop shop = new Shop(broker.amqpUri("shop", "another one", "orders"));
        shop.order("one tea");
        broker.stop();

        assertThat(dir.resolve("broker/sluicemq.format")).exists();
        assertThatThrownBy(() -> shop.order("another")).isInstanceOf(java.io.IOException.class);
        assertThatThrownBy(() -> InternalBroker.builder().port(-1).start()).isInstanceOf(StartupException.class);
    }
}
