package io.sluicemq.adminapi.administration;

import java.util.List;

/**
 * The state of a drain, and the reasons why virtual hosts remain on the shard.
 *
 * @param state {@code none}, {@code draining}, {@code blocked} or {@code drained}
 */
public record DrainInfo(String state, List<String> remaining) {}
