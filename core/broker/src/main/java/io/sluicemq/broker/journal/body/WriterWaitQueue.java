package io.sluicemq.broker.journal.body;

import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.stream.Stream;

/** The writers that wait for the journal, in order of arrival. No operation's cost depends on their number. */
@LoopOwned
final class WriterWaitQueue {

    private final Map<ChunkWriter, String> virtualHosts = new LinkedHashMap<>();
    private final Map<String, SequencedSet<ChunkWriter>> byVirtualHost = new LinkedHashMap<>();

    /** A writer that already waits keeps its position. */
    void add(ChunkWriter writer) {
        if (virtualHosts.putIfAbsent(writer, writer.virtualHost()) == null) {
            byVirtualHost.computeIfAbsent(writer.virtualHost(), _ -> new LinkedHashSet<>()).add(writer);
        }
    }

    void remove(ChunkWriter writer) {
        if (virtualHosts.remove(writer) instanceof String virtualHost) {
            byVirtualHost.computeIfPresent(virtualHost, (_, writers) -> {
                writers.remove(writer);
                return writers.isEmpty() ? null : writers;
            });
        }
    }

    boolean contains(ChunkWriter writer) {
        return virtualHosts.containsKey(writer);
    }

    boolean isEmpty() {
        return virtualHosts.isEmpty();
    }

    /** Returns the first {@code count} writers, followed by the first writer of each other virtual host. */
    List<ChunkWriter> candidates(int count) {
        return Stream.concat(virtualHosts.keySet().stream().limit(count),
                byVirtualHost.values().stream().map(SequencedSet::getFirst)).distinct().toList();
    }
}
