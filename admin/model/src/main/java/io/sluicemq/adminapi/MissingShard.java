package io.sluicemq.adminapi;

/** A shard that has not contributed to a response. */
public record MissingShard(String shard, String reason) {}
