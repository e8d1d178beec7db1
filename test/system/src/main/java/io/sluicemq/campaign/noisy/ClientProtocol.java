package io.sluicemq.campaign.noisy;

import io.sluicemq.campaign.noisy.ProtocolDriver.SessionMode;

/** The protocols in the campaign. Each has a bystander and takes part in the scenarios and random workloads. */
enum ClientProtocol {
    AMQP091,
    AMQP10,
    CORE,
    OPENWIRE,
    STOMP;

    /** Whether the client can requeue or reject a single message. */
    boolean hasNegativeAcknowledgements() {
        return this == AMQP091 || this == AMQP10 || this == STOMP;
    }

    ProtocolDriver connect(int port, String virtualHost, SessionMode mode, int prefetch) throws Exception {
        return switch (this) {
            case AMQP091 -> new Amqp091Driver(port, virtualHost, mode, prefetch);
            case STOMP -> new StompDriver(port, virtualHost, mode, prefetch);
            case AMQP10, CORE, OPENWIRE -> new JmsProtocolDriver(this, port, virtualHost, mode, prefetch);
        };
    }
}
