package io.sluicemq.adminapi.administration;

/** Whether a majority remains if a node stops, and otherwise why not. */
public record StopVerdict(String node, boolean canStop, String reason) {}
