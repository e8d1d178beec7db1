package io.sluicemq.adminapi.administration;

/** A change of the cluster that is still in progress. */
public record PendingClusterChange(String operation) {}
