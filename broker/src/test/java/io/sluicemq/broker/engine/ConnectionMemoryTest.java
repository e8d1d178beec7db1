package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.ManagementService;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.resource.ResourceLedger;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The byte limit on connections, channels and consumers. */
class ConnectionMemoryTest {

    private final JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private final ResourceLedger memory = broker.engine.connectionMemory();
    private final TestClient client = broker.connect(0);

    @Test
    void shouldRefuseOnlyTheLargeHolderAndReleaseEverythingOnClose() {
        memory.capacity(1 << 20);
        client.does(() -> IntStream.range(0, 2000).forEach(i -> client.client.openChannel()));
        client.does(() -> assertThat(client.client.openChannel()).isInstanceOf(BrokerError.Overloaded.class));

        TestClient bystander = broker.connectNamed(1, "bystander");
        long before = memory.used();
        TestConsumer consumer = bystander.consumes(bystander.declares("q", Map.of()), 0);
        assertThat(memory.used()).isBetween(before + 1, memory.capacity());
        bystander.<Void>asks(consumer.port::cancel).result();
        assertThat(memory.used()).isEqualTo(before);

        bystander.closes();
        client.closes();
        assertThat(memory.used()).isZero();
    }

    @Test
    void shouldCountTheManagementRequestsOfAClosedConnectionUntilTheyEnd() {
        var response = new CompletableFuture<ManagementService.Response>();
        broker.engine.startServices((exchange, key, _) -> TestBroker.message(exchange, key, ""), (_, _, _) -> response);
        broker.settle();
        Message request = TestBroker.message("", "activemq.management", "request");
        client.publishes(request);
        client.publishes(request);
        client.closes();
        assertThat(memory.used()).isEqualTo(2L * request.memoryBytes());

        response.complete(new ManagementService.Response(List.of(), null));
        broker.settle();
        assertThat(broker.counters().get(Counter.MANAGEMENT_REQUESTS)).isEqualTo(2);
        assertThat(memory.used()).isZero();
    }
}
