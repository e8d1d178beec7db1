package io.sluicemq.broker.session;

import io.sluicemq.api.session.Wait;
import io.sluicemq.api.session.WaitReason;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.LoopTasks;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.memory.ResourceAlarmMonitor;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** Completes the waits that a protocol reports with those that only the broker knows, and names their holders. */
final class SessionWaits {
    /** A shorter wait for a sync is part of every confirm. */
    private static final long SLOW_SYNC_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final int MAX_NAMED_QUEUES = 3;

    private SessionWaits() {}

    /** Call on the session's loop. */
    static Map<WaitReason, String> of(ServerSession session, Map<WaitReason, String> reported) {
        LoopStorage storage = session.context().storage();
        Map<WaitReason, String> waits = new EnumMap<>(WaitReason.class);
        waits.putAll(reported);
        List<Wait> recorded = session.producers().admission().waits();
        if (!recorded.isEmpty() || waits.containsKey(WaitReason.ALARM)) {
            waits.remove(WaitReason.FULL_ADDRESS); // a protocol handles every blocked publish alike
        }
        recorded.reversed().forEach(wait -> waits.put(wait.reason(), wait.holder()));
        RoutingResult route = session.producers().alarm().route();
        if ((storage.journalBackpressure().hasWaitingWrites() || session.producers().awaitsJournal())
                && (waits.remove(WaitReason.CONGESTION) != null
                        || route.mustWaitForJournal(storage.journalBackpressure(), session.producers(), false))) {
            waits.put(WaitReason.JOURNAL_CAPACITY, "");
        }
        for (ConsumerProxy consumer : session.consumers().snapshot()) {
            long rate = consumer.queue().limitingDispatchRate();
            if (rate > 0) {
                waits.put(WaitReason.DISPATCH_RATE,
                        "max-dispatch-rate " + rate + " of queue '" + consumer.queue().name() + "'");
            }
        }
        BrokerJournal journal = storage.journal();
        if (route.isJournaled() && journal.syncWaitNanos() > SLOW_SYNC_NANOS) {
            waits.put(journal.isReplicated() ? WaitReason.REPLICATION : WaitReason.JOURNAL_SYNC, "");
        }
        waits.replaceAll((reason, holder) -> holder.isEmpty() ? holder(session, reason) : holder);
        return waits;
    }

    /** The switch has no default, so a new reason does not compile until it has a holder. */
    static String holder(ServerSession session, WaitReason reason) {
        LoopTasks tasks = session.context().tasks();
        LoopStorage storage = session.context().storage();
        ResourceAlarmMonitor alarms = session.context().alarms();
        return switch (reason) {
            case HANDSHAKE -> "the login";
            case PENDING_REQUESTS -> "an earlier request of the same connection";
            case OUTPUT -> "the client, which does not read its socket";
            case CONGESTION -> "the publishes in flight from event loop " + storage.loop().index();
            case CONVERSION -> "the conversions of its virtual host, which use "
                    + session.host().share(Resource.CONVERSION_MEMORY).used() + " bytes of memory";
            case YIELDING ->
                "the clients of event loop " + storage.loop().index() + ", mostly " + tasks.time().largestHolder();
            case JOURNAL_CAPACITY, JOURNAL_SYNC, JOURNAL_READ, ALARM ->
                Objects.requireNonNullElse(alarms.reason(), "the disk of the journal");
            case REPLICATION -> "the cluster's followers or the leader's disk";
            case THROTTLED, FULL_ADDRESS -> "the consumers of " + latestQueues(session);
            case RATE_LIMIT -> "the producers of " + latestQueues(session);
            case DISPATCH_RATE -> "the consumers of its queues";
            case INPUT_MEMORY -> session.producers().input().describeHolder();
        };
    }

    private static String latestQueues(ServerSession session) {
        List<Queue> queues = session.producers().alarm().route().queues();
        return queues.isEmpty()
                ? "its destination"
                : queues.stream().limit(MAX_NAMED_QUEUES).map(queue -> "queue '" + queue.name() + "'")
                        .collect(Collectors.joining(", ", "", queues.size() > MAX_NAMED_QUEUES ? " and others" : ""));
    }
}
