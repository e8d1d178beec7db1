package io.sluicemq.server.config;

import io.sluicemq.base.option.ConfigValues;

/** The values of {@link Amqp10ConfigKeys#AMQP10}. */
public record Amqp10Config(boolean autoCreateQueues, int windowBytes, int windowMessages) {

    static Amqp10Config of(ConfigValues amqp10) {
        return new Amqp10Config(
                amqp10.get(Amqp10ConfigKeys.AUTO_CREATE_QUEUES),
                Math.toIntExact(amqp10.get(Amqp10ConfigKeys.PRODUCER_WINDOW_SIZE)),
                amqp10.get(Amqp10ConfigKeys.PRODUCER_WINDOW_MESSAGES));
    }
}
