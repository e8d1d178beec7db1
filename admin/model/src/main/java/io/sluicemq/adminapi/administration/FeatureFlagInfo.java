package io.sluicemq.adminapi.administration;

/** One of RabbitMQ's feature flags. */
public record FeatureFlagInfo(
        String name, String desc, String docUrl, String state, String stability, String providedBy) {}
