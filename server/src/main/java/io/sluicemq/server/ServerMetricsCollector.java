package io.sluicemq.server;

import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.admin.ServerMetricsSnapshot;
import io.sluicemq.api.admin.ServerMetricsSnapshot.JournalMetrics;
import io.sluicemq.api.admin.ServerMetricsSnapshot.ListenerMetrics;
import io.sluicemq.api.admin.ServerMetricsSnapshot.ReadDelayMetrics;
import io.sluicemq.api.link.LinkAdmin;
import io.sluicemq.base.TaskFailureHandler;
import io.sluicemq.broker.recovery.RecoveredBrokerState;
import io.sluicemq.store.Journal;
import io.sluicemq.store.Journal.SegmentUsage;
import io.sluicemq.transport.ListenerCounters;
import io.sluicemq.transport.NettyLoopGroup;
import io.sluicemq.transport.TcpListener;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Collects listener, event loop, journal and disk metrics. Immutable; must not be called on an event loop. */
final class ServerMetricsCollector {

    private static final Logger LOG = LoggerFactory.getLogger(ServerMetricsCollector.class);

    private final NettyLoopGroup loops;
    private final TaskFailureHandler failures;
    private final Map<String, TcpListener> listeners;
    private final FailureCountingAuthenticator logins;
    /** Null for an in-memory broker, as is the directory. */
    private final RecoveredBrokerState store;
    private final Path dir;

    ServerMetricsCollector(
            NettyLoopGroup loops, TaskFailureHandler failures, Map<String, TcpListener> listeners,
            FailureCountingAuthenticator logins,
            RecoveredBrokerState store, Path dir) {
        this.loops = loops;
        this.failures = failures;
        this.listeners = listeners;
        this.logins = logins;
        this.store = store;
        this.dir = dir;
    }

    CompletableFuture<ServerMetricsSnapshot> collect(LinkAdmin links) {
        Map<String, ListenerMetrics> counted = new LinkedHashMap<>();
        listeners.forEach((name, listener) -> counted.put(name, of(listener.counters())));
        return loops.readDelays().thenCombine(links.status(), (delays, status) -> new ServerMetricsSnapshot(
                counted, logins.failedLogins(), failures.count(), loops.bufferBytes(),
                delays.stream().map(each -> new ReadDelayMetrics(each.count(), each.nanos())).toList(),
                Optional.ofNullable(store).map(each -> of(each.journal())), status));
    }

    private static ListenerMetrics of(ListenerCounters counters) {
        return new ListenerMetrics(
                counters.open(), counters.unauthenticated(), counters.accepted(), counters.refused(),
                counters.unknownProtocol(), counters.bytesIn(), counters.bytesOut());
    }

    private JournalMetrics of(Journal journal) {
        List<SegmentUsage> segments = journal.segmentUsage();
        long durable = journal.durable(); // read first, so that it never exceeds the end position
        return new JournalMetrics(
                journal.end(), durable, journal.syncNanos(), journal.syncBytes(), segments.size(),
                segments.stream().mapToLong(each -> each.end() - each.start()).sum(),
                segments.stream().mapToLong(SegmentUsage::retainedBytes).sum(),
                journal.options().maxBytes() == 0 ? -1 : journal.options().maxBytes(), freeBytes(),
                journal.options().diskFreeLimitBytes());
    }

    private long freeBytes() {
        try {
            return Files.getFileStore(dir).getUsableSpace();
        } catch (IOException e) {
            LOG.debug("Cannot determine free disk space for {}: {}", dir, e.toString());
            return 0; // triggers low-disk alerts
        }
    }

    /** Returns the journal conditions that make the broker not ready, if any. */
    List<NotReadyReason> notReadyReasons() {
        if (store == null) {
            return List.of();
        }
        return switch (store.journal().state().kind()) {
            case OPEN -> List.of();
            case FULL -> List.of(NotReadyReason.LOG_FULL);
            case FAILED -> List.of(NotReadyReason.LOG_FAILED);
            case CLOSED -> List.of(NotReadyReason.STOPPING);
        };
    }
}
