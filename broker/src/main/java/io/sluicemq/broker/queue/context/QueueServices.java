package io.sluicemq.broker.queue.context;

import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.Quota;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.history.TrafficHistory;
import java.util.function.Consumer;

/**
 * The broker's services that all queues of one virtual host on one loop share.
 *
 * @param limitAudit counts and logs work that a queue refused because of a limit
 * @param skipLog limits the log lines about messages that a consumer cannot receive
 * @param matching schedules the selector evaluations on the loop
 * @param topologyMemory the broker-wide memory for definitions, in bytes; may be used on any loop
 */
public record QueueServices(
        Loop loop, QueueMemoryAccounting memory, QueueCounters counters, TrafficHistory history,
        Consumer<String> limitAudit, LogRateLimiter skipLog, WorkScheduler matching, Quota topologyMemory) {}
