package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;

/** The workload's durable queues and routes. */
final class WorkloadQueues {

    /** Targets of direct publishes. */
    static final List<String> DIRECT = List.of("direct-0", "direct-1", "direct-2");
    /** Queues bound to {@link #FANOUT}. */
    static final List<String> SPREAD = List.of("spread-0", "spread-1", "spread-2");
    /** Targets of transactional moves. */
    static final List<String> MOVED = List.of("moved-0", "moved-1");
    static final List<String> ALL = Stream.of(DIRECT, SPREAD, MOVED).flatMap(List::stream).toList();
    static final String FANOUT = "spread";

    record Route(String exchange, String key, List<String> queues) {}

    private WorkloadQueues() {}

    static void declare(Channel channel) throws IOException {
        channel.exchangeDeclare(FANOUT, "fanout", true);
        for (String queue : ALL) {
            channel.queueDeclare(queue, true, false, false, Map.of());
        }
        for (String queue : SPREAD) {
            channel.queueBind(queue, FANOUT, "");
        }
    }

    static Route anyRoute(Random random) {
        return random.nextInt(3) == 0 ? new Route(FANOUT, "", SPREAD) : to(any(DIRECT, random));
    }

    static Route to(String queue) {
        return new Route("", queue, List.of(queue));
    }

    static Route unroutable() {
        return new Route("", "nowhere", List.of());
    }

    static <T> T any(List<T> of, Random random) {
        return of.get(random.nextInt(of.size()));
    }

    /** Returns a message size: usually small, sometimes several frames and a chunked body. */
    static int anySize(Random random) {
        return VerifiableBody.MIN_BYTES + (random.nextInt(150) == 0 ? random.nextInt(600_000) : random.nextInt(1_500));
    }
}
