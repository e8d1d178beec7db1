package io.sluicemq.campaign.noisy;

import io.sluicemq.campaign.noisy.ProtocolDriver.SessionMode;

/** The protocols in the campaign. Each has a bystander and takes part in the scenarios and random workloads. */
enum ClientProtocol {
    AMQP091,
    AMQP10;

    ProtocolDriver connect(int port, String virtualHost, SessionMode mode, int prefetch) throws Exception {
        return switch (this) {
            case AMQP091 -> new Amqp091Driver(port, virtualHost, mode, prefetch);
            case AMQP10 -> new Amqp10Driver(port, virtualHost, mode, prefetch);
        };
    }
}
