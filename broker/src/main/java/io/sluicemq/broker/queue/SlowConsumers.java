package io.sluicemq.broker.queue;

import io.sluicemq.api.ConsumerSink;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.ConsumerPolicy;
import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.flow.EffectiveLimits;
import io.sluicemq.broker.queue.SlowConsumer.Action;
import io.sluicemq.broker.queue.SlowConsumer.End;
import io.sluicemq.broker.queue.SlowConsumer.Measure;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Detects a queue's slow consumers and applies the policy: disconnects them, blocks producers or only reports. A
 * consumer is slow if, for a whole check period, it was busy, stayed above a threshold and is not catching up.
 *
 * <p>While settings apply, each consumer has a {@link ConsumerWatch}. Producers are blocked only while a consumer or
 * the offline subscription is reported as slow.
 */
@LoopOwned
final class SlowConsumers {

    /** Unsettled messages examined, in delivery order, to find the oldest. */
    private static final int MOST_LOOKS = 1024;

    private static final long CYCLED_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Queue queue;
    private final PriorityMessages ready;
    private final Departures departures;
    private final Consumers consumers;
    private final Groups groups;
    private final Unsettled unsettled;
    private final Account account;
    private final QueueEffects effects;
    private final Loop loop;
    private final EffectiveLimits limits;
    private final Ages ages;
    private final Cycled cycled = new Cycled();
    private final UnattendedSubscription unattended;
    private ConsumerRule rule;
    private SubscriptionKind kind = SubscriptionKind.NONE;
    private long checkedNanos;
    private long periodNanos;
    private long arrivedBefore;
    private long arrived;
    /** Number of unfiltered consumers that share the queue. */
    private long sharing;

    SlowConsumers(
            Queue queue, PriorityMessages ready, Settlements settlements, Departures departures, Consumers consumers,
            Groups groups, Unsettled unsettled, Account account, QueueEffects effects, Loop loop) {
        this.queue = queue;
        this.ready = ready;
        this.departures = departures;
        this.consumers = consumers;
        this.groups = groups;
        this.unsettled = unsettled;
        this.account = account;
        this.effects = effects;
        this.loop = loop;
        this.limits = new EffectiveLimits(account);
        this.ages = new Ages(ready, effects, loop);
        this.unattended =
                new UnattendedSubscription(queue, ready, settlements, unsettled, ages, effects, loop);
    }

    /** Returns the address limits as modified by the policy. */
    EffectiveLimits limits() {
        return limits;
    }

    ConsumerRule rule() {
        return rule;
    }


    /** Replaces the settings (null disables detection); a change discards all observations. */
    void rule(ConsumerRule next, SubscriptionKind subscription) {
        kind = subscription;
        if (next == null ? rule == null : next.equals(rule)) {
            if (rule != null && kind == SubscriptionKind.NONE) {
                nobodyIsMissed();
            }
            return;
        }
        stop(End.OTHER_RULE);
        rule = next;
        limits.rule(next);
        checkedNanos = loop.nanoTime();
        arrivedBefore = arrivals();
        for (QueueConsumer consumer : consumers.all()) {
            added(consumer);
        }
    }

    /** Called when the queue is no longer a subscription. */
    private void nobodyIsMissed() {
        boolean missed = unattended.isTooSlow();
        unattended.ends(rule, End.OTHER_RULE);
        if (missed) {
            letGoIfCaughtUp();
        }
    }

    void stop(End end) {
        Cycled.Report left = cycled.take(loop.nanoTime(), 0);
        if (left != null) {
            effects.cycled(
                    queue, left.messages(), left.bytes(),
                    TimeUnit.NANOSECONDS.toMillis(loop.nanoTime() - left.sinceNanos()), left.lackedMessages(),
                    left.lackedBytes());
        }
        for (QueueConsumer consumer : consumers.all()) {
            ended(consumer, end);
        }
        if (rule != null) {
            unattended.ends(rule, end);
        }
        rule = null;
    }

    void added(QueueConsumer consumer) {
        if (rule != null) {
            consumer.watch = new ConsumerWatch(rule);
            consumer.watch.free = true;
            if (!consumer.browses()) {
                unattended.ends(rule, End.ATTENDED);
            }
        }
    }

    /** Called after a consumer was removed; returns whether the queue must be deleted. */
    boolean removed(QueueConsumer consumer) {
        boolean lastWasCut = consumer.watch != null && consumer.watch.cut && !consumers.take();
        boolean goes = lastWasCut && goes();
        if (lastWasCut && !goes && kind == SubscriptionKind.DURABLE && consumer.watch.slow) {
            // The remaining backlog continues the same episode and is not reported again.
            consumer.watch.slow = !unattended.takesOver(rule, consumer.watch.slowSinceNanos);
        }
        ended(consumer, End.GONE);
        if (rule != null) {
            letGoIfCaughtUp();
        }
        return goes;
    }

    private void ended(QueueConsumer consumer, End end) {
        if (consumer.watch != null && consumer.watch.slow) {
            told(consumer, end, measure(consumer, false));
        }
        consumer.watch = null;
    }

    private void told(QueueConsumer consumer, End end, Measure measure) {
        consumer.watch.slow = false;
        effects.slowEnded(event(consumer, measure, List.of(), consumer.watch.slowSinceNanos), end);
    }

    private boolean goes() {
        return rule.policy() == ConsumerPolicy.DELETE
                && (kind == SubscriptionKind.TRANSIENT || kind == SubscriptionKind.DURABLE && rule.deletesDurable());
    }

    /** Notes whether a consumer is idle after the dispatch that follows a settlement or socket write. */
    void looked(QueueConsumer consumer) {
        if (consumer.watch != null && isFree(consumer)) {
            consumer.watch.free = true;
        }
    }

    /** Returns whether a consumer has no work, or receives none through no fault of its own. */
    private boolean isFree(QueueConsumer consumer) {
        return consumer.unsettled() == 0 && consumer.isWindowOpen()
                && (ready.size() == 0 || consumer.canTake() || consumer.isOutOfLimit());
    }


    /** Checks all consumers; called once per period. */
    void check() {
        if (rule == null || queue.isRemoved()) {
            return;
        }
        long now = loop.nanoTime();
        periodNanos = Math.max(1, now - checkedNanos);
        checkedNanos = now;
        long all = arrivals();
        arrived = all - arrivedBefore;
        arrivedBefore = all;
        sharing = sharing();
        findOldest();
        for (QueueConsumer consumer : new ArrayList<>(consumers.all())) {
            // The action on one consumer may end others or delete the queue.
            if (consumer.watch != null && rule != null) {
                check(consumer);
            }
        }
        if (rule != null && !consumers.take() && kind != SubscriptionKind.NONE) {
            if (unattended.look(rule, periodNanos)) {
                actUnattended();
            }
        }
        letGoIfCaughtUp();
        tellCycled(now);
    }

    void dropped(long messages, long bytes) {
        if (rule != null && rule.cycles()) {
            cycled.dropped(messages, bytes, loop.nanoTime());
        }
    }

    private void tellCycled(long now) {
        Cycled.Report report = cycled.take(now, CYCLED_NANOS);
        if (report != null) {
            effects.cycled(
                    queue, report.messages(), report.bytes(), TimeUnit.NANOSECONDS.toMillis(now - report.sinceNanos()),
                    report.lackedMessages(), report.lackedBytes());
        }
        if (ready.size() == 0) {
            cycled.emptied();
        }
    }

    private long arrivals() {
        long sum = 0;
        for (int level = 0; level < ready.levels(); level++) {
            sum += ready.nextSequence(level);
        }
        return sum;
    }

    private void findOldest() {
        for (QueueConsumer consumer : consumers.all()) {
            if (consumer.watch != null) {
                consumer.watch.oldestHeldMillis = Long.MAX_VALUE;
            }
        }
        if (rule.maxAgeMillis() == ConsumerRule.NONE) {
            return;
        }
        QueueEntry entry = unsettled.oldest();
        for (int looks = 0; entry != null && looks < MOST_LOOKS; looks++) {
            ConsumerWatch watch = entry.consumer.watch;
            if (watch != null) {
                watch.oldestHeldMillis = Math.min(watch.oldestHeldMillis, Ages.sinceMillis(entry.message));
            }
            entry = entry.after;
        }
    }

    private void check(QueueConsumer consumer) {
        ConsumerWatch watch = consumer.watch;
        watch.countsWaiting = !consumer.filters() && !groups.anyReady();
        Measure measure = measure(consumer, true);
        boolean free = isFree(consumer) || consumer.isStopped();
        boolean judged = watch.begun && !watch.free && !free && watch.hasHeld(consumer) && !consumer.browses()
                && consumers.takesPart(consumer) && !departures.tooManyLettersWait();
        List<String> exceeded = judged ? exceeded(consumer, measure) : List.of();
        boolean hadNothing = watch.free || free;
        watch.begin(consumer, ready, free);
        if (watch.cut) {
            return;
        }
        if (isSendingLarge(consumer)) {
            ask(consumer, measure, exceeded, hadNothing);
        } else {
            watch.sentBytes = -1;
            judge(consumer, measure, exceeded, hadNothing);
        }
    }

    /** Returns whether a message larger than the window is in flight to the socket. */
    private static boolean isSendingLarge(QueueConsumer consumer) {
        return consumer.unwrittenBytes() > 2L * QueueConsumer.WINDOW_BYTES;
    }

    /** A consumer receiving a large message is not slow while bytes flow, which only its own loop can tell. */
    private void ask(QueueConsumer consumer, Measure measure, List<String> exceeded, boolean hadNothing) {
        ConsumerWatch watch = consumer.watch;
        if (watch.asked) {
            return;
        }
        watch.asked = true;
        ConsumerSink sink = consumer.sink();
        loop.send(consumer.clientLoop(), () -> {
            long sent = sink.sentBytes();
            consumer.clientLoop().send(loop, () -> {
                watch.asked = false;
                if (consumer.watch != watch) {
                    return; // the consumer ended or the settings changed
                }
                boolean moves = watch.sentBytes < 0 || watch.sentBytes != sent;
                watch.sentBytes = sent;
                judge(consumer, measure, moves ? List.of() : exceeded, hadNothing);
                letGoIfCaughtUp();
            });
        });
    }

    private Measure measure(QueueConsumer consumer, boolean withRate) {
        ConsumerWatch watch = consumer.watch;
        long oldest = watch.oldestHeldMillis;
        if (rule.maxAgeMillis() != ConsumerRule.NONE && watch.countsWaiting) {
            oldest = Math.min(oldest, ages.oldestReadyMillis());
        }
        return new Measure(
                watch.messages(consumer, ready), watch.bytes(consumer, ready), ages.ageMillis(oldest),
                withRate && watch.begun ? watch.doneSince(consumer) * 1e9 / periodNanos : -1);
    }

    /** Describes the thresholds exceeded since the last check. */
    private List<String> exceeded(QueueConsumer consumer, Measure measure) {
        ConsumerWatch watch = consumer.watch;
        long done = watch.doneSince(consumer);
        Thresholds thresholds = new Thresholds(rule);
        // Extrapolate to all sharing consumers, so that only those doing less than their share are slow.
        long pace = watch.countsWaiting ? sharing * done - arrived : done;
        List<String> exceeded = thresholds.exceeded(measure, watch.lowMessages, watch.lowBytes, pace);
        if (thresholds.isBelowRate(done, periodNanos)) {
            exceeded.add(thresholds.belowRate(measure));
        }
        return exceeded;
    }

    private long sharing() {
        long sharing = 0;
        for (QueueConsumer consumer : consumers.all()) {
            if (!consumer.browses() && !consumer.filters() && !consumer.isStopped() && consumers.takesPart(consumer)) {
                sharing++;
            }
        }
        return sharing;
    }


    private void judge(QueueConsumer consumer, Measure measure, List<String> exceeded, boolean hadNothing) {
        ConsumerWatch watch = consumer.watch;
        if (exceeded.isEmpty()) {
            // Blocking producers shortens the queue, so only running idle proves that the consumer caught up.
            if (watch.slow && (hadNothing || rule.policy() != ConsumerPolicy.FLOW)) {
                told(consumer, End.RECOVERED, measure);
            }
            return;
        }
        boolean begins = !watch.slow;
        if (begins) {
            watch.slow = true;
            watch.slowSinceNanos = checkedNanos - periodNanos;
            watch.slowBy = String.join(", ", exceeded);
            effects.slow(event(consumer, measure, exceeded, watch.slowSinceNanos), actionOn(consumer));
        }
        switch (rule.policy()) {
            case DELETE -> cut(consumer);
            case FLOW -> hold(begins, measure, consumer);
            case CYCLE, NOTIFY -> {}
        }
    }

    private Action actionOn(QueueConsumer consumer) {
        return switch (rule.policy()) {
            case DELETE ->
                kind == SubscriptionKind.DURABLE && !rule.deletesDurable() ? Action.CUT_AND_KEEP : Action.CUT;
            case FLOW -> Action.HOLD;
            case CYCLE, NOTIFY -> Action.NONE;
        };
    }

    private void cut(QueueConsumer consumer) {
        consumer.watch.cut = true;
        ConsumerSink sink = consumer.sink();
        ConsumerSink.Cut cut = rule.cut();
        // Deferred, because on the same loop it would remove the consumer in the middle of the check.
        loop.execute(() -> loop.send(consumer.clientLoop(), () -> sink.tooSlow(cut)));
    }

    /** Caps the queue at its current length, and halves the cap while the oldest message is too old. */
    private void hold(boolean begins, Measure measure, QueueConsumer consumer) {
        long used = Math.max(1, account.usedMessages());
        boolean tooOld = rule.maxAgeMillis() != ConsumerRule.NONE && measure.oldestMillis() > rule.maxAgeMillis();
        if (begins && !limits.isHolding()) {
            limits.hold(used, inWords(consumer));
        } else if (tooOld) {
            limits.hold(Math.max(1, used / 2), inWords(consumer));
        }
    }

    private void letGoIfCaughtUp() {
        if (!limits.isHolding()) {
            return;
        }
        for (QueueConsumer consumer : consumers.all()) {
            if (consumer.watch != null && consumer.watch.slow) {
                limits.heldFor(inWords(consumer)); // a different consumer may be the cause now
                return;
            }
        }
        if (unattended.isTooSlow()) {
            limits.heldFor(unattended.inWords());
        } else {
            limits.letGo();
        }
    }

    /** Returns a noun phrase for the cause of blocking. */
    private String inWords(QueueConsumer consumer) {
        return "consumer '" + consumer.spec().tag() + "' of " + consumer.client() + ", slow since "
                + Ages.timeOf(consumer.watch.slowSinceNanos, loop) + " with " + consumer.watch.slowBy
                + " (policy flow)";
    }

    private SlowConsumer event(
            QueueConsumer consumer, Measure measure, List<String> exceeded, long sinceNanos) {
        int others = consumers.size() - (consumer.hasEnded() ? 0 : 1);
        return new SlowConsumer(
                queue.name(), account.virtualHost(), consumer.client(), consumer.spec().tag(), rule, measure, exceeded,
                TimeUnit.NANOSECONDS.toMillis(loop.nanoTime() - sinceNanos), others);
    }

    private void actUnattended() {
        Action action = switch (rule.policy()) {
            case DELETE -> !goes() ? Action.KEEP : queue.owner() != null ? Action.KEEP_FOR_OWNER : Action.DELETE;
            case FLOW -> Action.HOLD;
            case CYCLE, NOTIFY -> Action.NONE;
        };
        unattended.found(rule, action);
        switch (action) {
            case DELETE -> queue.remove();
            case HOLD -> limits.hold(Math.max(1, account.usedMessages()), unattended.inWords());
            case CUT, CUT_AND_KEEP, KEEP, KEEP_FOR_OWNER, NONE -> {}
        }
    }


    /** Must precede a series of {@link #measureNow} calls. */
    void prepareMeasures() {
        if (rule != null) {
            findOldest();
        }
    }

    /** Returns a consumer's current lag; null if detection is disabled. */
    Measure measureNow(QueueConsumer consumer) {
        if (consumer.watch == null || rule == null) {
            return null;
        }
        ConsumerWatch watch = consumer.watch;
        Measure now = measure(consumer, false);
        long sinceNanos = Math.max(1, loop.nanoTime() - checkedNanos);
        return new Measure(
                now.messages(), now.bytes(), now.oldestMillis(),
                watch.begun ? watch.doneSince(consumer) * 1e9 / sinceNanos : -1);
    }

    /** Returns how long a consumer has been slow; negative if it is not. */
    long slowMillis(QueueConsumer consumer) {
        return consumer.watch == null || !consumer.watch.slow
                ? -1
                : TimeUnit.NANOSECONDS.toMillis(loop.nanoTime() - consumer.watch.slowSinceNanos);
    }
}
