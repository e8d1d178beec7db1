package io.sluicemq.broker.routing;

import io.sluicemq.api.message.ArrivalAddresses;
import io.sluicemq.api.message.MessageProperties;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The target queues of a message, deduplicated by identity. Calls to {@link RoutingTable#route} accumulate until
 * {@link #clear()}. Reused by one caller so that routing does not allocate.
 */
public final class TargetQueueSet<Q> {

    /** The work of one index lookup or one target, relative to examining one byte. */
    static final long STEP_COST = 32;

    /** Evaluating fewer selectors is cheaper than routing without the cache. */
    private static final int MIN_INDEXED = 16;

    private final long maxWork;
    private long work;

    /** The filters of diverts do not count against the limit, so that a large header cannot make a publish fail. */
    private long selectorWork;

    /** The message, if the queues whose selectors cannot match it may be omitted; otherwise null. */
    private @Nullable MessageProperties properties;

    /** Whether queues may have been omitted, so that the result applies to this message only. */
    private boolean usedIndex;
    /** A queue that the message needs and that does not exist; null if there is none. */
    private @Nullable String missingQueue;
    /** The first exchange that has passed the message to its alternate exchange; null if there is none. */
    private @Nullable String unmatchedExchange;
    private final DistinctList<Q> queues = new DistinctList<>();
    private Map<Q, List<BindingFilter>> filters = Map.of();
    private Map<String, Address<Q>> anycast = Map.of();

    /** The address that the producer named; null if arrival addresses are not recorded. */
    private @Nullable String publishAddress;

    /** Whether subscribers of the {@link #publishAddress} may join the route afterwards. */
    private boolean admitsLateSubscribers;

    /** The address whose queues are being added; null for the {@link #publishAddress}. */
    private @Nullable String currentAddress;

    /** The arrival address of each queue that the {@link #publishAddress} does not reach itself. */
    private Map<Q, String> arrivals = Map.of();

    /** Receives the names of the visited exchanges; null unless the route is traced. */
    private @Nullable List<String> trace;

    // Scratch state, empty between routing calls.

    /** Exchanges in the order visited. */
    private final DistinctList<Exchange<Q>> visited = new DistinctList<>();

    /** Names of destination exchanges still to be resolved. */
    private @Nullable String[] reached = new String[8];

    private int reachedCount;
    /** The filtered bindings whose key matched; created on first use. */
    private @Nullable TargetQueueSet<FilteredTarget<Q>> candidates;

    private final TopicMatcher<Q> topicMatcher = new TopicMatcher<>();

    /** Creates a set without a work limit. */
    public TargetQueueSet() {
        this(Long.MAX_VALUE);
    }

    /** @param maxWork the work allowed between calls to {@link #clear}, in bytes examined */
    public TargetQueueSet(long maxWork) {
        this.maxWork = maxWork;
    }

    @Nullable
    MessageProperties properties() {
        return properties;
    }

    void setProperties(@Nullable MessageProperties properties) {
        this.properties = properties;
    }

    boolean usedIndex() {
        return usedIndex;
    }

    void setUsedIndex(boolean usedIndex) {
        this.usedIndex = usedIndex;
    }

    void setPublishAddress(@Nullable String publishAddress, boolean admitsLateSubscribers) {
        this.publishAddress = publishAddress;
        this.admitsLateSubscribers = admitsLateSubscribers;
    }

    @Nullable
    List<String> trace() {
        return trace;
    }

    void setTrace(@Nullable List<String> trace) {
        this.trace = trace;
    }

    /** Counts matching work, and throws {@link MatchingLimitException} above the limit. */
    void charge(long cost) {
        work += cost;
        if (work > maxWork) {
            throw new MatchingLimitException();
        }
    }

    /** Returns the work since the last {@link #clear}. */
    public long work() {
        return work + selectorWork;
    }

    void chargeSelector(long cost) {
        selectorWork += cost;
    }

    @Nullable
    String missingQueue() {
        return missingQueue;
    }

    /** {@link #clear} does not reset it. */
    void setMissingQueue(@Nullable String name) {
        missingQueue = name;
    }

    void onUnmatched(String exchange) {
        unmatchedExchange = unmatchedExchange == null ? exchange : unmatchedExchange;
    }

    /** Returns whether this exchange was the first to pass the message to its alternate exchange. */
    public boolean usedAlternateOf(String exchange) {
        return exchange.equals(unmatchedExchange);
    }

    public int size() {
        return queues.size();
    }

    public boolean isEmpty() {
        return queues.size() == 0;
    }

    /** The order of the queues is unspecified. */
    public Q get(int index) {
        return queues.get(index);
    }

    /** Returns false if the queue is already present. */
    public boolean add(Q queue) {
        boolean added = queues.add(queue);
        if (currentAddress != null && added) {
            arrivals = arrivals.isEmpty() ? new IdentityHashMap<>(2) : arrivals;
            arrivals.put(queue, currentAddress);
        } else if (currentAddress == null && !arrivals.isEmpty()) {
            arrivals.remove(queue);
        }
        return added;
    }

    /** Names the address by which the queues that are added next receive the message. */
    public void arriveBy(String address) {
        currentAddress = publishAddress == null || address.equals(publishAddress) ? null : address;
    }

    /** Returns null if the message arrives in all queues by the address that its producer named. */
    public @Nullable ArrivalAddresses arrivals(ToLongFunction<Q> queueId) {
        if (arrivals.isEmpty() || publishAddress == null) {
            return null;
        } else if (size() == 1) {
            return ArrivalAddresses.of(arrivals.getOrDefault(get(0), publishAddress));
        }
        Map<Long, String> byQueueId = HashMap.newHashMap(size());
        for (int i = 0; i < size(); i++) {
            byQueueId.put(queueId.applyAsLong(get(i)), arrivals.getOrDefault(get(i), publishAddress));
        }
        return ArrivalAddresses.of(byQueueId, admitsLateSubscribers ? publishAddress : null);
    }

    /** Also resets scratch state left behind if routing threw an exception. */
    public void clear() {
        work = 0;
        selectorWork = 0;
        properties = null;
        usedIndex = false;
        unmatchedExchange = null;
        clearTargets();
    }

    /** Like {@link #clear}, but the work so far still counts against the limit. */
    void clearTargets() {
        arrivals = Map.of();
        queues.clear();
        visited.clear();
        filters = Map.of();
        anycast = Map.of();
        if (candidates != null) {
            candidates.clear();
        }
        Arrays.fill(reached, 0, reachedCount, null);
        reachedCount = 0;
    }

    /**
     * Returns the filters of the queues that were reached only through filtered bindings. The caller applies them to
     * each message, so that routes stay cacheable. The map remains valid after {@link #clear}.
     */
    public Map<Q, List<BindingFilter>> filters() {
        return filters;
    }

    /** Returns the addresses that add one of their anycast queues to each message. This set omits those queues. */
    public List<Address<Q>> anycast() {
        return anycast.isEmpty() ? List.of() : List.copyOf(anycast.values());
    }

    void addAnycast(Address<Q> address) {
        charge(STEP_COST * address.anycastQueues().size());
        if (anycast.isEmpty()) {
            anycast = new LinkedHashMap<>();
        }
        anycast.put(address.name(), address);
    }

    boolean hasAnycast(String address) {
        return !anycast.isEmpty() && anycast.containsKey(address);
    }

    TargetQueueSet<FilteredTarget<Q>> candidates() {
        if (candidates == null) {
            candidates = new TargetQueueSet<>(maxWork);
        }
        candidates.currentAddress = currentAddress;
        candidates.properties = properties;
        return candidates;
    }

    /** Adds the {@link #candidates}, once all unconditional targets are known. */
    void addCandidates() {
        if (candidates == null) {
            return;
        }
        charge(candidates.work);
        usedIndex |= candidates.usedIndex;
        if (!candidates.isEmpty()) {
            filters = new IdentityHashMap<>(filters);
        }
        for (int i = 0; i < candidates.size(); i++) {
            FilteredTarget<Q> target = candidates.get(i);
            currentAddress = candidates.arrivals.get(target);
            if (add(target.queue()) || filters.containsKey(target.queue())) {
                filters.computeIfAbsent(target.queue(), _ -> new ArrayList<>(1))
                        .add(target.binding().arguments().filter());
            }
        }
        candidates.clear();
    }

    @SuppressWarnings("unchecked") // the chunks hold only queues
    private void addQueues(ImmutableMultiset<Q> all) {
        charge(STEP_COST * all.size());
        for (int i = 0; i < all.chunkCount(); i++) {
            if (currentAddress == null && arrivals.isEmpty()) {
                queues.addAll(all.chunk(i));
                continue;
            }
            for (Object queue : all.chunk(i)) {
                add((Q) queue);
            }
        }
    }

    void addAll(BindingTargets<Q> targets) {
        addQueues(targets.queues());
        if (properties != null && targets.index().size() >= Math.max(MIN_INDEXED, targets.index().lookups())) {
            usedIndex = true;
            charge(STEP_COST * targets.index().lookups());
            targets.index().forEachCandidate(properties, queue -> {
                charge(STEP_COST);
                add(queue);
            });
        } else if (!targets.indexed().isEmpty()) {
            addQueues(targets.indexed());
        }
        ImmutableMultiset<String> exchanges = targets.exchanges();
        charge(STEP_COST * exchanges.size());
        for (int i = 0; i < exchanges.chunkCount(); i++) {
            for (Object name : exchanges.chunk(i)) {
                reach((String) name);
            }
        }
    }

    void reach(String exchange) {
        if (reachedCount == reached.length) {
            reached = Arrays.copyOf(reached, 2 * reachedCount);
        }
        reached[reachedCount++] = exchange;
    }

    /** Removes and returns an unresolved exchange name, or null. */
    @Nullable
    String pollExchange() {
        if (reachedCount == 0) {
            return null;
        }
        String name = reached[--reachedCount];
        reached[reachedCount] = null;
        return name;
    }

    DistinctList<Exchange<Q>> visited() {
        return visited;
    }

    TopicMatcher<Q> topicMatcher() {
        return topicMatcher;
    }
}
