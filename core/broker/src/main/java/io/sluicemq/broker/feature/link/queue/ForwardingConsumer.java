package io.sluicemq.broker.feature.link.queue;

import io.sluicemq.api.link.DemandSource;
import io.sluicemq.api.link.LinkConsumerSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import java.util.ArrayList;
import java.util.List;
import org.agrona.collections.LongHashSet;
import org.jspecify.annotations.Nullable;

/**
 * Takes a link's messages from its queue. A message does not go to a node on its path, or beyond the hop limit. The
 * exception is a message that nothing else on this broker can take: it follows the demand, with a new path.
 */
@LoopOwned
final class ForwardingConsumer extends QueueConsumer {

    /** Bounds the set of skipped messages to about 1 MiB. Beyond it the link stops until it reconnects. */
    private static final int MAX_SKIPPED = 1 << 16;

    private final QueueLinks links;
    private final LinkConsumerSpec link;
    private final List<String> newPath;
    private final LongHashSet skipped;
    /** Unlike the skipped messages, these are offered to the connection's next consumer. */
    private final LongHashSet postponed = new LongHashSet();
    private final Runnable onExcluded;

    /** Whether the peer has a consumer for every message that passes the link's filter. */
    private final boolean mayReturn;
    /** The link's demand; empty if it has none. */
    private List<DemandSource> sources;

    /** Whether a message was excluded for its path since the last scan began. */
    private boolean excludedByPath;

    /** Null until the peer has a full subscription. */
    private @Nullable HeldTopics held;

    ForwardingConsumer(QueueLinks links, LinkConsumerSpec spec, LinkConsumer.Client client, QueueLoopTarget target) {
        super(QueueLoopTarget.spec(links.queue(), "link " + spec.link(), spec.filter()), target, links.queue().loop(),
                client.connection());
        this.links = links;
        this.link = spec;
        this.newPath = List.of(client.node());
        this.skipped = client.skipped();
        links.copyPoisoned(spec.link(), skipped);
        this.onExcluded = () -> links.queue().loop().send(client.loop(), client.target()::onExcludedByPath);
        this.sources = spec.sources();
        this.mayReturn = sources.stream().anyMatch(DemandSource::takesAll)
                || sources.stream().allMatch(DemandSource::hasSelector);
    }

    List<DemandSource> sources() {
        return sources;
    }

    void setDemand(boolean active) {
        sources = active ? link.sources() : List.of();
    }

    void holdTopics(List<String> patterns) {
        if (held == null) {
            held = new HeldTopics(links.queue(), this);
        }
        held.replace(patterns);
    }

    /** Examines the messages again that their path has excluded. */
    void rescan() {
        if (excludedByPath) {
            excludedByPath = false;
            cursor().reset();
            links.queue().consumers().offer(this);
        }
    }

    @Override
    public boolean forwards() {
        return true;
    }

    @Override
    public long matchCost(QueueEntry entry) {
        return super.matchCost(entry) + (held == null ? 0 : held.latestWork());
    }

    @Override
    public boolean canReceive(QueueEntry entry) {
        if (isSkipped(entry) || held != null && held.holds(entry)) {
            return false;
        }
        if (allowsPath(entry.queuedMessage()) || mayReturn && !sources.isEmpty() && isStranded(entry)) {
            return true;
        }
        if (!excludedByPath) {
            excludedByPath = true;
            onExcluded.run();
        }
        return false;
    }

    private boolean allowsPath(Message message) {
        List<String> path = message.path();
        // A link's own queue has no other consumers; its filter discards what must not be forwarded.
        return path.isEmpty() || links.queue().options().filter() instanceof LinkQueueFilter
                || path.size() < link.maxHops() && !path.contains(link.peerNode());
    }

    private boolean isStranded(QueueEntry entry) {
        if (links.demand().hasRecentGet()) {
            return false;
        }
        for (QueueConsumer other : links.queue().consumers().all()) {
            boolean candidate = other instanceof ForwardingConsumer forwarder
                    ? !forwarder.sources.isEmpty() && forwarder.allowsPath(entry.queuedMessage())
                    : other.isLocal() && links.queue().consumers().isEligible(other);
            if (candidate && other.matches(entry)) {
                return false;
            }
        }
        return true;
    }

    /** Returns the path with which a message leaves this node. */
    List<String> nextPath(QueueEntry entry) {
        Message message = entry.queuedMessage();
        if (message.path().isEmpty() || !allowsPath(message)) {
            return newPath;
        }
        List<String> path = new ArrayList<>(message.path());
        path.addAll(newPath);
        return path;
    }

    /** @param poisoned whether the link's later connections must skip the message too */
    void skip(QueueEntry entry, boolean poisoned) {
        skipped.add(key(entry));
        if (poisoned && links.poisoned(link.link()).size() < MAX_SKIPPED / 2) {
            links.poisoned(link.link()).add(key(entry));
        }
    }

    void postpone(QueueEntry entry) {
        postponed.add(key(entry));
    }

    private boolean isSkipped(QueueEntry entry) {
        int count = skipped.size() + postponed.size();
        return count > 0 && (count >= MAX_SKIPPED || skipped.contains(key(entry)) || postponed.contains(key(entry)));
    }

    /** Identifies a message across paging and compaction. */
    private long key(QueueEntry entry) {
        return PagedIndex.pinnedKey(links.queue().ready().level(entry), entry.sequence());
    }
}
