package io.sluicemq.broker.flow.deadletter;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.eventloop.LoopTasks;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.observe.metrics.LoopMetrics;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.MatchingLimitException;
import io.sluicemq.broker.routing.MessageRouter;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.routing.TargetQueueSet;
import io.sluicemq.broker.routing.matching.SlicedEvaluation;
import io.sluicemq.broker.settings.DeferralQueue;
import io.sluicemq.broker.settings.QueueSettings;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the targets of dead letters, and holds those that must not be dropped while they have none.
 *
 * <p>A message does not re-enter a queue that dead-lettered it, unless a consumer rejected it or exhausted its delivery
 * limit in between. Events supplied by the producer are continued, as republishing applications expect, but are
 * not evidence of a cycle.
 */
@LoopOwned
final class DeadLetterRouter {

    /** A message that circulates through a retry queue could otherwise grow without bound. */
    private static final int MAX_ANNOTATED_HEADER_BYTES = 64 << 10;

    /** The work of one dead letter without its bytes and its routing, so that a slice covers about 400. */
    static final long BASE_COST = 5 * WorkScheduler.ENQUEUE_COST;

    private static final long FULL_SLICE_BUDGET_BYTES = 64L << 20;
    private static final long MAX_COST_PER_BYTE = 16;

    private static final Logger LOG = LoggerFactory.getLogger(DeadLetterRouter.class);

    private final RoutingView host;
    private final LoopTasks tasks;
    private final LoopMemoryTracker memory;
    private final LoopMetrics metrics;
    private final IntConsumer routeWatchers;
    /** Creates a missing target of a queue, or returns false if the broker does not create that one on demand. */
    private final BiPredicate<QueueSpec, String> createOnDemand;
    private final GrowthAdmission growth;
    private final DueMessages dueMessages;
    private final DeadLetterPublisher publisher;
    private final RouteRetries retries;
    private final MessageRouter<QueueProxy> router = new MessageRouter<>();
    private final TargetQueueSet<QueueProxy> routes = router.targets();
    /** Queues whose dead letters have used up a slice, each with the work that it has done since then. */
    private final Map<Queue, Long> yielding = new HashMap<>(0);

    private final Map<Queue, HeldDeadLetters> held = new LinkedHashMap<>(0);
    private final Set<AddressWaits> routeDependentWaits = new LinkedHashSet<>(0);
    private final LogRateLimiter logLimiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10));

    /** The sum of all estimates. */
    private long totalWork;

    DeadLetterRouter(
            RoutingView host, LoopTasks tasks, LoopMemoryTracker memory, LoopMetrics metrics, IntConsumer routeWatchers,
            BiPredicate<QueueSpec, String> createOnDemand, GrowthAdmission growth, DueMessages dueMessages,
            RouteRetries retries, DeadLetterPublisher publisher) {
        this.dueMessages = dueMessages;
        this.growth = growth;
        this.createOnDemand = createOnDemand;
        this.host = host;
        this.tasks = tasks;
        this.memory = memory;
        this.metrics = metrics;
        this.routeWatchers = routeWatchers;
        this.publisher = publisher;
        this.retries = retries;
    }

    /** Returns false if the queue must keep the message until it is resumed. */
    boolean add(SourceMessage source) {
        HeldDeadLetters earlier = held.get(source.queue());
        if (earlier != null) {
            earlier.add(source);
            return true;
        }
        publish(source);
        return !growth.isWaiting(source.queue()) || held.containsKey(source.queue());
    }

    int heldCount(Queue queue) {
        HeldDeadLetters found = held.isEmpty() ? null : held.get(queue);
        return found == null ? 0 : found.size();
    }

    long heldBytes(Queue queue) {
        HeldDeadLetters found = held.isEmpty() ? null : held.get(queue);
        return found == null ? 0 : found.blockedBytes();
    }

    @Nullable
    String heldCause(Queue queue) {
        return held.get(queue) instanceof HeldDeadLetters found ? found.cause() : null;
    }

    void retryAll() {
        held.values().forEach(HeldDeadLetters::scheduleRetry);
        routeDependentWaits.forEach(retries::schedule);
        growth.onRoutesChanged();
    }

    /** Routes a dead letter, and then submits, drops or holds it. */
    void publish(SourceMessage source) {
        long startNanos = tasks.loop().nanoTime();
        long workBefore = totalWork;
        routeOrDrop(source);
        long excess = tasks.matching().chargeExcessTime(startNanos, totalWork - workBefore);
        if (excess > 0) {
            yielding.computeIfPresent(source.queue(), (_, work) -> work + excess);
        }
    }

    private void routeOrDrop(SourceMessage source) {
        Queue queue = source.queue();
        Message message = source.message();
        DeadLetterEvent.Reason reason = source.reason();
        chargeWork(queue, BASE_COST + message.memoryBytes() * costPerByte());
        if (queue.kind().disposal().isDelayed()) {
            publishDue(source);
            return;
        }
        QueueSpec spec = queue.options().deadLettersByTopic()
                ? queue.spec().with(QueueSpec.SUBSCRIPTION_TOPIC, message.arrivalAddress(queue.id()))
                : queue.spec();
        QueueOptions options =
                spec.equals(queue.spec())
                        ? queue.options()
                        : QueueSettings.optionsOf(host.settings(), host.name(), spec);
        RoutingTable<QueueProxy> table = host.table();
        // No user chose to discard a message that this or a linked broker refuses.
        boolean refused = source.rejection().description() != null;
        if (!options.hasDeadLetterTarget(reason)) {
            // A reload removed the address, or recovery completes a committed rejection.
            if (refused && !queue.options().deadLettersByTopic()) {
                hold(source, table, "the queue no longer has a dead-letter address for a refused message");
            } else {
                queue.failures().onDiscarded(RemovalReason.of(reason));
                publisher.drop(source);
            }
            return;
        }
        String routingKey = options.deadLetterRoutingKey(reason);
        if (routingKey != null && "".equals(options.deadLetterExchange(reason)) && !table.hasDefaultRoute(routingKey)
                && options.deadLettersAtLeastOnce(reason) && createOnDemand.test(spec, routingKey)) {
            keep(source, table);
            return;
        }
        boolean deferred = queue.kind().disposal() == QueueKind.Disposal.FORWARD;
        Message deadLetter = deferred
                ? message.forwarded(message.path(), message.deaths()).publisherId(message.publisherId())
                        .scope(DeferralQueue.scopeOf(queue.name()))
                : annotated(source).deadLettered(
                        requireNonNull(options.deadLetterExchange(reason)),
                        routingKey == null ? message.routingKey() : routingKey,
                        routingKey == null ? DueMessages.visibleKeys(message) : List.of(),
                        DeadLetterEvents.of(source, tasks.loop().currentTimeMillis()));
        routeAndSubmit(source, table, table.exchange(deadLetter.exchange()), deadLetter,
                options.deadLettersAtLeastOnce(reason) || refused);
    }

    /** Passes on a message that has left a delay queue or an overdue queue. */
    private void publishDue(SourceMessage source) {
        Queue queue = source.queue();
        if (queue.isRemoved()) {
            publisher.drop(source);
            return;
        }
        RoutingTable<QueueProxy> table = host.table();
        long nowMillis = tasks.loop().currentTimeMillis();
        Message due = DueMessages.copyOf(source, nowMillis);
        if (queue.options().deadLetterRoutingKey() instanceof String target) {
            submit(source, table, due, routeTo(table, target), true);
        } else if (due.notBeforeMillis() > nowMillis) {
            submit(source, table, due, routeTo(table, queue.name()), true);
        } else {
            routeAndSubmit(source, table, table.exchange(requireNonNull(queue.options().deadLetterExchange())), due,
                    true);
        }
    }

    private static RoutingResult routeTo(RoutingTable<QueueProxy> table, String queue) {
        return table.queue(queue) instanceof QueueProxy found ? RoutingResult.of(found) : RoutingResult.EMPTY;
    }

    private void routeAndSubmit(SourceMessage source, RoutingTable<QueueProxy> table,
            @Nullable Exchange<QueueProxy> exchange, Message deadLetter, boolean atLeastOnce) {
        Queue queue = source.queue();
        MessageProperties properties = new MessageProperties(deadLetter);
        if (!route(queue, table, exchange, properties, queue.kind().disposal().isDelayed())) {
            String cause = "routing exceeds the matching work limit";
            if (queue.kind().disposal().isDelayed()) {
                logHeld(queue, cause + ", so a due message is scheduled again");
                submit(source, table, DueMessages.postponed(source, tasks.loop().currentTimeMillis()),
                        routeTo(table, queue.name()), true);
            } else {
                hold(source, table, cause);
            }
            return;
        }
        if (exchange != null && router.missingTarget() instanceof String target) {
            routes.clear();
            hold(source, table, "the divert target or delay queue '" + target + "' does not exist");
            return;
        }
        RoutingResult route = RoutingResult.of(routes);
        routes.clear();
        route.applyDelay(deadLetter.hiddenKeys(List.of()), tasks.loop().currentTimeMillis());
        Runnable submit = () -> submit(source, table, deadLetter, route.forMessage(properties, null), atLeastOnce);
        long cost = route.filterCost(properties);
        if (cost > SlicedEvaluation.MAX_IMMEDIATE_COST) {
            heldOf(queue, table).evaluate(source, new SlicedEvaluation(properties, route.selectors()), submit);
        } else {
            chargeWork(queue, cost);
            submit.run();
        }
    }

    /** Returns the route of a dead letter after a delay queue, or null above the matching work limit. */
    @Nullable
    RoutingResult routeAsDue(Queue source, Queue delayQueue, Message deadLetter) {
        RoutingTable<QueueProxy> table = host.table();
        Exchange<QueueProxy> exchange = table.exchange(requireNonNull(delayQueue.options().deadLetterExchange()));
        if (!route(source, table, exchange, new MessageProperties(DueMessages.unrouted(deadLetter)), true)) {
            return null;
        }
        RoutingResult route = RoutingResult.of(routes);
        routes.clear();
        return route;
    }

    /**
     * Applies the selectors to the result of {@link #routeAsDue}, and adds the overdue queues.
     *
     * @param found runs in a later task if the selectors are costly
     * @return cancels the evaluation
     */
    Runnable selectAsDue(
            Queue source, Queue delayQueue, Message deadLetter, RoutingResult route, Consumer<List<QueueProxy>> found) {
        MessageProperties properties = new MessageProperties(DueMessages.unrouted(deadLetter));
        SlicedEvaluation evaluation = new SlicedEvaluation(properties, route.selectors());
        Runnable report = () -> {
            if (!evaluation.isCancelled()) {
                found.accept(DueMessages.possibleTargets(host.table(), delayQueue, route, properties));
            }
        };
        long cost = route.filterCost(properties);
        if (cost > SlicedEvaluation.MAX_IMMEDIATE_COST) {
            evaluation.start(source.jobs(), report);
        } else {
            chargeWork(source, cost);
            report.run();
        }
        return evaluation::cancel;
    }

    /** Reports each change of the routes to the waits. Call before {@link #routeAsDue}, so that they miss none. */
    void watchRoutes(AddressWaits waits) {
        if (routeDependentWaits.add(waits)) {
            routeWatchers.accept(1);
        }
    }

    void unwatchRoutes(AddressWaits waits) {
        if (routeDependentWaits.remove(waits)) {
            retries.cancel(waits);
            routeWatchers.accept(-1);
        }
    }

    private Message annotated(SourceMessage source) {
        Message message = source.message();
        if (source.rejection().annotationBytes() == 0) {
            return message;
        }
        byte[] header = message.headerBytes() > MAX_ANNOTATED_HEADER_BYTES
                ? null
                : message.format().annotate(message.header(), source.rejection().annotations().get());
        if (header == null || !message.format().isValidHeader(header)) {
            metrics.counters().add(Counter.ANNOTATIONS_DROPPED, 1);
            return message;
        }
        return message.withHeader(header);
    }

    private void submit(SourceMessage source, RoutingTable<QueueProxy> table, Message deadLetter, RoutingResult route,
            boolean atLeastOnce) {
        List<QueueProxy> targets = usableTargets(source, route, deadLetter, atLeastOnce);
        if (!source.bypassesFullTargets()) {
            submit(source, table, deadLetter, targets, atLeastOnce);
            return;
        }
        if (dueMessages.limitQueueFor(source, deadLetter, targets) instanceof QueueSpec spec) {
            if (dueMessages.overdueQueues().openOverdueQueue(source.queue(), spec) instanceof QueueProxy overdue) {
                submit(source, table, DueMessages.unrouted(source.message()), List.of(overdue), atLeastOnce);
                return;
            }
        } else if (dueMessages.bypassFullTargets(source, deadLetter, targets) instanceof List<QueueProxy> open) {
            submit(source, table, deadLetter, open, atLeastOnce);
            return;
        }
        if (dueMessages.overdueQueues().isPostponed()) {
            keep(source, table);
        } else {
            submit(source.waitingForFullTargets(), table, deadLetter, targets, atLeastOnce);
        }
    }

    private void submit(SourceMessage source, RoutingTable<QueueProxy> table, Message deadLetter,
            List<QueueProxy> targets, boolean atLeastOnce) {
        QueueKind.Disposal disposal = source.queue().kind().disposal();
        if (targets.isEmpty() && disposal.isDelayed()) {
            publisher.recordDeadLetter(source, deadLetter, targets);
            publisher.dropUnrouted(source, deadLetter);
        } else if (targets.isEmpty() && atLeastOnce && !disposal.passesOn()) {
            source.queue().failures().onUnroutable(deadLetter.exchange(), deadLetter.routingKey(), false);
            hold(source, table, "exchange '" + deadLetter.exchange() + "' has no usable route for key '"
                    + deadLetter.routingKey() + "'");
        } else if (targets.isEmpty()) {
            publisher.recordDeadLetter(source, deadLetter, targets);
            publisher.drop(source);
        } else if (!growth.tryAdmit(source, deadLetter, targets, table)) {
            if (held.get(source.queue()) instanceof HeldDeadLetters later) {
                later.putBack(source);
            }
        } else if (atLeastOnce) {
            submitWithinLengthLimits(source, table, deadLetter, targets);
        } else {
            publisher.submit(source, deadLetter, targets, null);
        }
    }

    private void submitWithinLengthLimits(
            SourceMessage source, RoutingTable<QueueProxy> table, Message deadLetter, List<QueueProxy> targets) {
        List<QueueProxy> limited = LengthPromises.limitedOf(targets);
        for (QueueProxy target : limited) {
            long maxBytes = target.queue().options().maxBodyBytes();
            // An overdue queue takes a message that the target refuses to promise.
            if (maxBytes != QueueOptions.NONE && deadLetter.bodyBytes() > maxBytes && !source.bypassesFullTargets()) {
                hold(source, table, "a message exceeds the length limit of queue '" + target.queue().name() + "'");
                return;
            }
        }
        Runnable submit = () -> publisher.submit(source, deadLetter, targets, limited);
        if (limited.isEmpty()) {
            submit.run();
        } else {
            heldOf(source.queue(), table).promise(source, deadLetter, limited, submit);
        }
    }

    /** Fills {@link #routes}; returns false if the message exceeds the matching work limit. */
    private boolean route(Queue source, RoutingTable<QueueProxy> table, @Nullable Exchange<QueueProxy> exchange,
            MessageProperties properties, boolean due) {
        routes.clear();
        try {
            if (exchange != null) {
                if (due) {
                    router.routeDue(table, exchange, properties);
                } else {
                    router.route(table, host.rules(), exchange, properties, true);
                }
                chargeWork(source, routes.work() + routes.size() * WorkScheduler.ENQUEUE_COST);
            }
            return true;
        } catch (MatchingLimitException e) {
            routes.clear();
            metrics.limitExceeded("dead letter from " + source + " over the matching work limit");
            chargeWork(source, MessageFilter.MAX_COST);
            return false;
        }
    }

    /** One slice of each loop can be in flight before an alarm stops it, so a slice must be a small part of the budget. */
    private long costPerByte() {
        return Math.clamp(FULL_SLICE_BUDGET_BYTES / memory.budget().budgetBytes(), 1, MAX_COST_PER_BYTE);
    }

    private void chargeWork(Queue source, long work) {
        totalWork += work;
        if (work == 0 || tasks.matching().tryCharge(work)) {
            return;
        }
        if (yielding.putIfAbsent(source, 0L) == null) {
            tasks.matching().defer(work, () -> resumeAfterRepayment(source));
        } else {
            yielding.merge(source, work, Long::sum);
        }
    }

    /** A queue completes its dead letter before it yields. Unless it repaid that work, all queues would resume at once. */
    private void resumeAfterRepayment(Queue source) {
        // The barrier keeps dead letters from piling up on their way to a slower loop.
        tasks.matching().defer(requireNonNull(yielding.get(source)), () -> tasks.afterAllLoops(() -> {
            yielding.remove(source);
            resume(source);
        }));
    }

    void resume(Queue source) {
        if (held.get(source) instanceof HeldDeadLetters waiting) {
            waiting.drain();
        }
        source.onDeadLettersUnblocked();
    }

    private List<QueueProxy> usableTargets(
            SourceMessage source, RoutingResult route, Message deadLetter, boolean atLeastOnce) {
        // A cycle through a delayed exchange is a retry loop.
        boolean mayReturn =
                source.reason() == DeadLetterEvent.Reason.REJECTED || source.queue().kind().disposal().isDelayed();
        List<QueueProxy> targets = new ArrayList<>();
        for (QueueProxy each : route.targets()) {
            Queue target = each.queue();
            if (atLeastOnce && target.isRemoved()) {
                continue;
            }
            if (mayReturn || !DeadLetterEvents.isCycle(target.name(), deadLetter.deaths())) {
                targets.add(each);
            } else if (!atLeastOnce) {
                metrics.counters().increment(Counter.DROPPED_IN_CYCLES);
            }
        }
        return targets;
    }

    /** Keeps a dead letter that is undeliverable with this table, unless its queue was deleted. */
    void hold(SourceMessage source, RoutingTable<QueueProxy> table, String cause) {
        if (source.queue().isRemoved()) {
            publisher.drop(source);
            return;
        }
        heldOf(source.queue(), table).onHeld(cause);
        keep(source, table);
    }

    private void keep(SourceMessage source, RoutingTable<QueueProxy> table) {
        heldOf(source.queue(), table).addUndeliverable(source.withoutCompletion());
        source.queue().persistence().recordDeadLetter(source.position(), source.completion());
    }

    /** Routes a dead letter again, ahead of those that have not been submitted. */
    void reroute(SourceMessage source) {
        HeldDeadLetters others = heldOf(source.queue(), host.table());
        others.addUndeliverable(source);
        others.scheduleRetry();
    }

    private HeldDeadLetters heldOf(Queue queue, RoutingTable<QueueProxy> table) {
        return held.computeIfAbsent(queue, key -> {
            routeWatchers.accept(1);
            return new HeldDeadLetters(queue, host, table, tasks, memory, this, retries);
        });
    }

    /** Whether the queue has used up its turn, or its targets must not grow. */
    boolean isPaused(Queue queue) {
        return yielding.containsKey(queue) || growth.isWaiting(queue);
    }

    void logHeld(Queue queue, String cause) {
        LogEvent.DEAD_LETTERS_HELD.log(LOG, logLimiter, tasks.loop().nanoTime(), "Holding dead letters of {}: {}",
                queue, cause);
    }

    void onDrained(Queue queue) {
        held.remove(queue);
        routeWatchers.accept(-1);
    }
}
