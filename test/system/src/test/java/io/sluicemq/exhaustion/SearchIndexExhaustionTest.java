package io.sluicemq.exhaustion;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.TestDeadline;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
class SearchIndexExhaustionTest {

    private static final int MESSAGES = 120_000;

    @ParameterizedTest
    @ValueSource(ints = {1, 100})
    @Exhausts(resource = Resource.SEARCH_INDEX_MEMORY,
            by = {Exhausts.By.ONE_LARGE_HOLDER, Exhausts.By.MANY_SMALL_HOLDERS})
    void shouldFindMessagesBeyondTheIndex(int queues) throws Exception {
        try (ExhaustedBroker broker =
                ExhaustedBroker.start(BrokerProcess.probed(128).temporaryData(), "limits: {message-memory: 8MiB}");
                Connection greedy = broker.connect(ExhaustedBroker.GREEDY, "/")) {
            Channel channel = greedy.createChannel();
            channel.confirmSelect();
            for (int queue = 0; queue < queues; queue++) {
                channel.queueDeclare("q" + queue, true, false, false, null);
                for (int id = MESSAGES / queues; id > 0; id--) {
                    channel.basicPublish("", "q" + queue,
                            new AMQP.BasicProperties.Builder().deliveryMode(2).correlationId("id" + id).build(), null);
                }
                channel.waitForConfirmsOrDie();
                CompletableFuture<String> found = new CompletableFuture<>();
                channel.basicConsume("q" + queue, true, Map.of("x-filter-jms-selector", "JMSCorrelationID = 'id1'"),
                        (_, delivery) -> found.complete(delivery.getProperties().getCorrelationId()), _ -> {});
                assertThat(found).succeedsWithin(TestDeadline.DURATION).isEqualTo("id1");
            }
            broker.assertIsolated(Resource.SEARCH_INDEX_MEMORY, "user 'greedy'");

            for (int queue = 0; queue < queues; queue++) {
                channel.queuePurge("q" + queue);
            }
            broker.assertRecovered(Resource.SEARCH_INDEX_MEMORY);
        }
    }
}
