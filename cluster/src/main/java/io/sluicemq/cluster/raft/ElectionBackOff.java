package io.sluicemq.cluster.raft;

import io.sluicemq.base.LogEvent;
import java.lang.reflect.Field;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.TimeDuration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises the upper bound of the election timeout while elections fail. A vote takes three disk syncs, and Ratis starts
 * a new term when the timeout expires, so with a fixed timeout slow disks would never elect a leader. Not thread-safe.
 */
final class ElectionBackOff {
    private static final Logger LOG = LoggerFactory.getLogger(ElectionBackOff.class);
    /** An election and its repetition after a split vote. */
    private static final int NORMAL_TERMS = 2;

    private static final int MAX_DOUBLINGS = 4;

    private final RaftProperties settings;
    private final DivisionProperties properties;
    private final TimeDuration configured;
    private long settledTerm = -1;
    private int doublings;

    ElectionBackOff(RaftServer.Division division) {
        this.settings = division.getRaftServer().getProperties();
        this.properties = division.properties();
        this.configured = properties.maxRpcTimeout();
    }

    void update(long term, boolean leaderKnown) {
        if (leaderKnown || settledTerm < 0) {
            settledTerm = term;
        }
        int next = Math.clamp(term - settledTerm - NORMAL_TERMS, 0, MAX_DOUBLINGS);
        if (next == doublings) {
            return;
        }
        doublings = next;
        TimeDuration timeout = configured.multiply(1 << next);
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(settings, timeout);
        try {
            // After the first election Ratis reads this field, but has no API to change it.
            Field field = properties.getClass().getDeclaredField("rpcTimeoutMax");
            field.setAccessible(true);
            field.set(properties, timeout);
        } catch (ReflectiveOperationException e) {
            LogEvent.CLUSTER_OPERATION_FAILED.log(LOG, "Changing the election timeout failed", e);
            return;
        }
        if (next > 0) {
            LogEvent.CLUSTER_ELECTIONS_FAILING.log(
                    LOG, "No leader after {} terms; raising the election timeout to {}", term - settledTerm, timeout);
        }
    }
}
