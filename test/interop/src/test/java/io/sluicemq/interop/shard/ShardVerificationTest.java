package io.sluicemq.interop.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.shard.ShardNetwork;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ShardVerificationTest {
    @Test
    void shouldReconnect(@TempDir Path directory) throws Exception {
        ShardedBrokers shards = ShardedBrokers.start(directory, "", "a", "b", "c");
        try {
            shards.restart("b");
            assertThat(shards.channel("b", ShardNetwork.USER, ShardedBrokers.SECRET, "/").isOpen()).isTrue();
            assertThat(shards.channel("b").isOpen()).isTrue();
        } finally {
            shards.close();
        }
    }
}
