package io.sluicemq.peers;

import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;

/** An interface of RabbitMQ that {@link SurfaceComparison} compares field by field. */
enum RabbitMqSurface {

    RABBITMQ_AMQP10("The AMQP 1.0 client"),
    RABBITMQ_HTTP("The HTTP API");

    /** The heading of its table in {@link SurfaceDifference#PAGE}. */
    final String heading;

    RabbitMqSurface(String heading) {
        this.heading = heading;
    }

    List<WireStep> generate(long seed) {
        Random random = Random.from(new SplittableRandom(seed));
        return this == RABBITMQ_HTTP ? new HttpPrograms(random).generate() : new Amqp10Programs(random).generate();
    }

    List<SurfaceDifference> differences() {
        return this == RABBITMQ_HTTP ? HttpDifferences.ALL : Amqp10Differences.ALL;
    }
}
