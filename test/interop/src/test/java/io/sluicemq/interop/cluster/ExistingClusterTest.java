package io.sluicemq.interop.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.Channel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class ExistingClusterTest {
    /**
     * The archive has the directories of three nodes that used the transport of decision 0084. They were killed just
     * after confirming the messages m1 to m20 in the queue "kept". Their logs contain members without addresses.
     */
    @Test
    void shouldKeepTheDataOfAClusterThatWasCreatedBeforeGrpc(@TempDir Path directory) throws Exception {
        try (var archive = new ZipInputStream(getClass().getResourceAsStream("/cluster-before-grpc.zip"))) {
            for (ZipEntry entry; (entry = archive.getNextEntry()) != null;) {
                Path file = directory.resolve(entry.getName());
                Files.createDirectories(file.getParent());
                Files.copy(archive, file);
            }
        }
        var cluster = new InteropCluster(directory, "a", "b", "c");
        try {
            for (String node : List.of("a", "b", "c")) {
                cluster.start(node);
            }
            await().atMost(InteropCluster.TIMEOUT).until(() -> cluster.admin("a").status().failuresTolerated() == 1
                    && cluster.admin("a").status().leader() != null);
            cluster.lead("c");

            Channel channel = cluster.connect("c").createChannel();
            for (int i = 1; i <= 20; i++) {
                assertThat(new String(channel.basicGet("kept", true).getBody(), UTF_8)).isEqualTo("m" + i);
            }
            assertThat(channel.basicGet("kept", true)).isNull();
        } finally {
            cluster.stop();
        }
    }
}
