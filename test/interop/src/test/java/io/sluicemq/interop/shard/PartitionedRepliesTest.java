package io.sluicemq.interop.shard;

import static io.sluicemq.harness.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import io.sluicemq.harness.ShardedBrokers;
import io.sluicemq.testkit.TcpProxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A requester stays connected to its partition while the network to the replier's partition fails. */
@Tag("full")
class PartitionedRepliesTest {

    @TempDir
    Path directory;

    private static void reply(Channel channel, String queue, int from, int to) throws Exception {
        for (int i = from; i < to; i++) {
            channel.basicPublish("", queue, null, ByteBuffer.allocate(100_000).putInt(i).array());
        }
        channel.waitForConfirmsOrDie(60_000);
    }

    @ParameterizedTest
    @CsvSource({"a, b", "b, a"})
    void shouldDeliverEveryConfirmedReplyAfterTheShardsReconnect(String requesting, String replying) throws Exception {
        ShardedBrokers shards = new ShardedBrokers(directory, "a", "b");
        try (AutoCloseable _ = shards::close) {
            shards.placements = "{virtual-host: /, partitioned: true}";
            shards.yaml = """
                    address-settings: [{match: 'amq.*', max-size-messages: 10, address-full-policy: block}]
                    declarations: [{virtual-host: /, queues: [{name: requests}]}]
                    """;
            TcpProxy proxy = shards.closing(TcpProxy.to(shards.port("b")));
            for (String name : shards.members.reversed()) {
                shards.launch(name, shards.config(name).replace(shards.url("b"), "amqp://127.0.0.1:" + proxy.port()));
            }
            shards.awaitConnected();
            Channel requester = shards.channel(requesting);
            Channel replier = shards.channel(replying);
            String replies = requester.queueDeclare().getQueue();
            requester.basicPublish("", "requests", null, new byte[0]);
            eventually(() -> assertThat(replier.basicGet("requests", true)).isNotNull());
            reply(replier, replies, 0, 100);
            eventually(() -> assertThat(requester.messageCount(replies)).isGreaterThanOrEqualTo(10));

            proxy.stall(true, true);
            proxy.disconnect();
            eventually(() -> assertThat(shards.network(replying).unavailable(requesting)).isNotNull());
            reply(replier, replies, 100, 120);
            proxy.stall(false, false);

            Set<Integer> received = ConcurrentHashMap.newKeySet();
            requester.basicConsume(replies, true, (_, each) -> received.add(ByteBuffer.wrap(each.getBody()).getInt()),
                    _ -> {});
            eventually(() -> assertThat(received).hasSize(120));
        }
    }
}
