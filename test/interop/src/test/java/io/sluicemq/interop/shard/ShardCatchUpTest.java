package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static io.sluicemq.interop.shard.SharedDefinitionsTest.publish;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import jakarta.jms.Session;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The definitions of two shards when one of them is stopped, new or restored. The owner is {@code a}. */
@Tag("full")
class ShardCatchUpTest {

    @TempDir
    Path directory;

    private ShardedBrokers shards;

    @AfterEach
    void stop() throws Exception {
        shards.close();
    }

    private List<Long> depths(String queue) {
        return Stream.of("a", "b").map(shard -> SharedDefinitionsTest.depth(shards, shard, queue)).toList();
    }

    @Test
    void shouldCatchUpAfterARestartAndRefuseChangesWithoutTheOwner() throws Exception {
        shards = ShardedBrokers.start(directory, "", "a", "b");
        Channel owner = shards.channel("a");
        owner.queueDeclare("deleted", true, false, false, null);
        publish(shards.channel("b"), "", "deleted");
        shards.stop("b");
        owner.queueDelete("deleted");
        owner.queueDeclare("transient", false, false, false, null);
        owner.queueBind("transient", "amq.fanout", "");
        shards.start("b");
        eventually(() -> assertThat(depths("deleted")).containsOnly(-1L));
        // A declaration at the owner waits for the catch-up.
        owner.queueDeclare("later", false, false, false, null);
        Channel other = shards.channel("b");
        publish(other, "amq.fanout", "");

        shards.stop("a");
        other.queueDeclare("transient", false, false, false, null);
        other.queueBind("transient", "amq.fanout", "");
        String reason = "shard 'a', which owns the definitions, is unavailable";
        assertThatThrownBy(() -> other.queueDeclare("new", true, false, false, null))
                .rootCause().hasMessageContaining(reason);
        for (String protocol : List.of("amqp", "core", "openwire")) {
            Session session = shards.closing(SharedDefinitionsTest.jms(shards, protocol, "b")
                    .createConnection("guest", "guest")).createSession(false, Session.AUTO_ACKNOWLEDGE);
            assertThatThrownBy(() -> session.createConsumer(session.createQueue("new")), protocol)
                    .hasStackTraceContaining(reason);
        }

        shards.start("a");
        eventually(() -> assertThat(depths("transient")).containsExactly(0L, 1L));
    }

    @Test
    void shouldKeepTheMessagesOfExistingBrokersAndOfARestoredOwnersPeers() throws Exception {
        shards = new ShardedBrokers(directory, "a", "b");
        for (String name : List.of("a", "b")) {
            shards.launch(name, "");
            Channel channel = shards.channel(name);
            for (String queue : List.of("both", "of-" + name)) {
                channel.queueDeclare(queue, true, false, false, null);
                publish(channel, "", queue);
            }
            shards.stop(name);
        }
        shards.start("b");
        shards.start("a");
        eventually(() -> assertThat(Stream.of("both", "of-a", "of-b").map(this::depths))
                .containsExactly(List.of(1L, 1L), List.of(1L, 0L), List.of(0L, 1L)));

        shards.stop("a");
        copy(shards.data("a"), directory.resolve("backup"));
        shards.start("a");
        Channel owner = shards.channel("a");
        owner.queueDelete("of-a");
        for (String queue : List.of("of-a", "newer")) {
            owner.queueDeclare(queue, true, false, false, null);
            eventually(() -> assertThat(depths(queue)).containsOnly(0L));
        }
        publish(shards.channel("b"), "", "of-a");
        publish(shards.channel("b"), "", "newer");
        shards.stop("a");
        Files.move(shards.data("a"), directory.resolve("lost"));
        Files.move(directory.resolve("backup"), shards.data("a"));
        shards.broker("b").shardMembership().orElseThrow().forget("a");
        shards.start("a");

        eventually(() -> assertThat(depths("newer")).containsExactly(0L, 1L));
        assertThat(depths("of-a")).containsExactly(1L, 1L);
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(from.relativize(file)));
            }
        }
    }
}
