package io.sluicemq.api.value;

/** An unsigned 64-bit time in epoch seconds. Negative numbers represent values of 2^63 and above. */
public record Timestamp(long epochSeconds) {}
