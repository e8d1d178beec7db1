package io.sluicemq.protocol.amqp10.bridge;

import io.sluicemq.api.link.LinkBroker;
import io.sluicemq.api.link.LinkQueueSpec;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops collecting topic messages for another broker's entry that stays disconnected. That broker cannot report an
 * entry that it removes during an outage, and the queues would fill the disk. Owned by the broker's home loop.
 */
@LoopOwned
final class AbandonedEntryTimer {

    private static final Logger LOG = LoggerFactory.getLogger(AbandonedEntryTimer.class);
    private static final Duration TIMEOUT = Duration.ofDays(7);

    /** @param link see {@link LinkEntry#key} */
    record PeerEntry(String virtualHost, String link) {}

    private final LinkBroker broker;
    private final Loop loop;
    private final Supplier<Stream<PeerEntry>> connected;
    private final Map<PeerEntry, Loop.Timer> disconnected = new HashMap<>();

    AbandonedEntryTimer(LinkBroker broker, Supplier<Stream<PeerEntry>> connected) {
        this.broker = broker;
        this.loop = broker.homeLoop();
        this.connected = connected;
        // Covers the recovered queues of entries that never connect.
        loop.execute(() -> loop.schedule(TIMEOUT.toNanos(), this::retireQueues));
    }

    void onDisconnected(PeerEntry entry) {
        Loop.Timer previous = disconnected.put(entry, loop.schedule(TIMEOUT.toNanos(), () -> {
            disconnected.remove(entry);
            retireQueues();
        }));
        if (previous != null) {
            previous.cancel();
        }
    }

    private void retireQueues() {
        Set<PeerEntry> recent = new HashSet<>(disconnected.keySet());
        connected.get().forEach(recent::add);
        broker.retireLinkQueues(loop, (virtualHost, queue) -> {
            String link = LinkQueueSpec.linkOf(queue);
            if (LinkEntry.nameOf(link).equals(link) || recent.contains(new PeerEntry(virtualHost, link))) {
                return false;
            }
            LogEvent.LINK_ABANDONED.log(LOG,
                    "Stopped collecting messages in queue '{}' in vhost '{}': link '{}' has not connected for {} days",
                    queue.name(), virtualHost, link, TIMEOUT.toDays());
            return true;
        });
    }
}
