package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The connections of one virtual host that wait for the same reason and holder.
 *
 * @param reason the label of a {@code WaitReason}
 * @param waitingMillis the longest of their waits; 0 if unknown
 * @param connections the names of the first few of them
 * @param clients the same names, each with its client ID and user
 */
public record WaitInfo(
        String virtualHost, String reason, String waitsFor, String holder, int count, long waitingMillis,
        List<String> connections, List<String> clients, @Omitted @Nullable String shard) implements ShardRow {}
