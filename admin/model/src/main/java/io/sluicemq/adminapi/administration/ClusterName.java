package io.sluicemq.adminapi.administration;

/** The broker's name. */
public record ClusterName(String name) {}
