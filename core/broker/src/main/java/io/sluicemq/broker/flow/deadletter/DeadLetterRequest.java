package io.sluicemq.broker.flow.deadletter;

import static io.sluicemq.broker.resource.container.DeadLetterWait.MAX_EXCESS;
import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RecordReference;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.AdmissionController;
import io.sluicemq.broker.flow.CapacityOverdraft;
import io.sluicemq.broker.flow.Condition;
import io.sluicemq.broker.flow.MessageAdmissionRequest;
import io.sluicemq.broker.flow.MulticastAccounts;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.observe.metrics.LoopMetrics;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.Charges;
import io.sluicemq.broker.resource.capacity.ExchangeUsageCharge;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.settings.AddressFullPolicy;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** One dead letter, from its submission for admission until its targets have it. Owned by the loop of its source. */
@LoopOwned
final class DeadLetterRequest extends MessageAdmissionRequest implements AddressWaits.Request {

    /** An account that is exceeded by fewer messages may have given way in a cycle, and need not have been lowered. */
    private static final long CYCLE_EXCESS = 8;
    private static final String LENGTH_LIMITS = "the length limits of its targets";
    private static final boolean[] NOT_ADMITTED = {};

    /** The services that all dead letters of one virtual host use on one event loop. */
    record Context(RoutingView host, LoopStorage storage, LoopMemoryTracker memory, LoopMetrics metrics,
            AdmissionController admission, DeadLetterRouter router, DeadLetterPublisher publisher) {}

    private final Context context;
    private final SourceMessage source;
    /** Null unless it is a due message of a delayed exchange. */
    private final @Nullable DueGrowth due;
    private @Nullable List<QueueProxy> promised;
    /** Null unless it has given up its promises to wait, and must obtain them again once it has capacity. */
    private @Nullable LengthPromises renewal;
    /** Null until it has waited for an address without a predecessor. */
    private @Nullable AddressWaits waits;
    private boolean[] reserved = NOT_ADMITTED;
    private boolean uncharged;
    private boolean replaced;
    private boolean wasBlocked;
    /** Its part of the source queue's blocked bytes. */
    private long countedBytes;
    /** The full account for which the request has been {@linkplain #declines declined}, or null. */
    private @Nullable CapacityAccount bypassed;

    DeadLetterRequest(Context context, SourceMessage source, Message message, QueueProxy[] targets,
            @Nullable List<QueueProxy> promised, @Nullable DueGrowth due) {
        super(context.metrics.counters(), message, targets,
                due == null ? MulticastAccounts.of(context.host, message) : due.accounts());
        this.context = context;
        this.due = due;
        this.source = source;
        this.promised = promised;
        this.uncharged = !source.charged();
    }

    Message original() {
        return source.message();
    }

    @Override
    protected boolean alwaysBlocks() {
        return promised != null;
    }

    @Override
    protected @Nullable CapacityAccount deferredIn() {
        QueueKind.Disposal disposal = source.queue().kind().disposal();
        return disposal.passesOn() && disposal != QueueKind.Disposal.ROUTE ? source.queue().account() : null;
    }

    @Override
    protected @Nullable CapacityOverdraft overdraft() {
        return due != null ? due : waits;
    }

    @Override
    protected @Nullable CapacityAccount reserve(Loop here, CapacityAccount.@Nullable Grant pool) {
        if (waits != null) {
            waits.end();
        }
        if (due != null) {
            due.onAttempt();
        }
        return super.reserve(here, pool);
    }

    @Override
    protected void onAwaitCapacity(CapacityAccount full) {
        if (waits == null) {
            waits = new AddressWaits(source.queue(), message(), context.router, this);
        }
        // The copy of a divert does not count against the topic that it was copied from.
        waits.begin(full, Arrays.stream(targets())
                .filter(each -> !full.kind().isMulticast()
                        || requireNonNull(exchange()).accountOf(each.queue()) == full)
                .toList());
    }

    @Override
    public void resume() {
        context.admission.restart(this);
    }

    @Override
    public boolean mayPass(CapacityAccount full, List<QueueProxy> targets) {
        return due == null && switch (full.kind()) {
            // At most once, uncharging moves the cycle, until dead letters from outside have used up the allowance.
            case QUEUE -> alwaysBlocks() || context.publisher.hasUnchargedMany(source.queue());
            // The copies for a queue outside the cycle would otherwise accumulate.
            case EXCHANGE, TOPIC -> copiesFor(targets) <= 1
                    || !full.isExceededBy(MAX_EXCESS * exchangeBytes(full), MAX_EXCESS);
            case VIRTUAL_HOST -> false;
        };
    }

    /** A copy enters an overdue queue only instead of its target. */
    private static long copiesFor(List<QueueProxy> targets) {
        return targets.stream().filter(each -> each.queue().kind().disposal() != QueueKind.Disposal.ENQUEUE).count();
    }

    @Override
    protected @Nullable BlockedReason blockingAlarm() {
        return renewal != null && renewal.isWaiting()
                ? new BlockedReason("", context.host.name(), LENGTH_LIMITS, UncooperativeProducerAction.PAUSE)
                : null;
    }

    @Override
    protected @Nullable String pendingWork(Condition condition) {
        return condition == Condition.LENGTH_PROMISE && renewal != null ? LENGTH_LIMITS : null;
    }

    @Override
    protected void startWork(Condition condition, Runnable done) {
        List<QueueProxy> limited = LengthPromises.limitedOf(List.of(targets()));
        Runnable onPromised = () -> {
            promised = limited;
            renewal = null;
            done.run();
        };
        context.storage.loop().execute(() -> requireNonNull(renewal).request(message(), limited,
                !source.bypassesFullTargets(), onPromised, full -> onLengthLimit(full, done)));
    }

    private void onLengthLimit(QueueProxy full, Runnable done) {
        if (source.bypassesFullTargets()) {
            bypassed = full.queue().account();
            context.admission.abandon(this, new BrokerError.Unavailable(LENGTH_LIMITS));
        } else {
            context.admission.releaseCapacity(this);
            done.run();
        }
    }

    /** A shared account does not drop a due message, because the message itself may be what fills it. */
    @Override
    protected boolean mayBeDroppedBy(CapacityAccount full) {
        return super.mayBeDroppedBy(full) || due != null && full.kind() == CapacityAccount.Kind.QUEUE;
    }

    @Override
    protected boolean declines(CapacityAccount full) {
        boolean bypasses = full.kind() == CapacityAccount.Kind.QUEUE
                ? source.bypassesFullTargets() && policy(full) != AddressFullPolicy.DROP
                : DueMessages.bypassesLimits(source);
        bypassed = bypasses ? full : null;
        return bypasses;
    }

    /** Whether the source counts in an account whose limit was lowered. Uncharging others would admit producers. */
    boolean isExcessIn(CapacityAccount full) {
        ExchangeUsageCharge held = Charges.find(source.message().charge(), ExchangeUsageCharge.class);
        return full.isExceededBy(CYCLE_EXCESS * source.message().sizeBytes(), CYCLE_EXCESS)
                && (!full.kind().isMulticast() || held != null && held.account() == full);
    }

    /** Returns the bytes freed in the source queue, or 0 if already uncharged. */
    long uncharge(boolean forAnother) {
        if (uncharged || source.queue().kind().disposal().passesOn()) {
            return 0;
        }
        uncharged = true;
        replaced = forAnother;
        if (countedBytes > 0) {
            resumeSource(); // breaking the deadlock may require uncharging the messages behind this one too
        }
        context.publisher.onUncharged(source.queue(), forAnother);
        source.queue().onDeadLettered(source.message());
        return source.message().sizeBytes();
    }

    @Override
    protected void onBlocked(@Nullable CapacityAccount account) {
        wasBlocked = true;
        if (promised != null && !promised.isEmpty()) {
            LengthPromises.withdraw(context.storage.loop(), message(), promised);
            promised = List.of();
            renewal = new LengthPromises(source.queue(), this::resume);
        }
        if (!uncharged) {
            countBlockedBytes();
        }
        context.publisher.onBlocked(source.queue());
        recheckSourceGate();
        if (account != null) {
            tryFreeCapacity(account);
        }
    }

    /** A shared account may be full of the very messages being dead-lettered, so uncharge them. */
    @Override
    protected boolean tryFreeCapacity(CapacityAccount full) {
        if (full.kind() == CapacityAccount.Kind.QUEUE || due != null) {
            return false;
        }
        long freed = context.publisher.unchargeFor(source.queue(), full);
        boolean exceeds = isExcessIn(full);
        if (exceeds || !context.publisher.isUnchargeLimitReached(source.queue())) {
            freed += uncharge(!exceeds); // this request may not be in the wait queue yet
        }
        return freed > 0;
    }

    /** Other messages can now be uncharged, which may unblock dead-lettering into the source queue. */
    private void recheckSourceGate() {
        source.queue().account().gate().scheduleGrants();
    }

    @Override
    protected void onAdmitted() {
        QueueProxy[] targets = targets();
        context.host.observer(context.storage.loop()).onDropped(message().historyId(), routed(), targets);
        withdrawFromDropped();
        if (targets.length == 0) {
            finish();
            return;
        }
        // A deletion that unblocked this request is visible here, although the target may be on another loop.
        if (alwaysBlocks() && Arrays.stream(targets).anyMatch(target -> target.queue().isRemoved())) {
            release(context.storage.loop(), null);
            context.router.reroute(abandon());
            return;
        }
        context.metrics.counters().add(Counter.DEAD_LETTERED,
                source.queue().kind().disposal().passesOn() ? 0 : 1);
        source.queue().alarm().onDeadLetterAdmitted();
        reserved = takeReserved();
        if (due != null) {
            due.onAdmitted(message());
        }
        RoutingResult route = RoutingResult.of(targets);
        route.fanOut(message(), 0, context.memory);
        if (route.persistsAll()) {
            message().makeDurable();
        }
        if (context.publisher.mustFollowWrites(source.queue(), route.isJournaled(message().durable()))
                || !enqueue(route)) {
            context.publisher.awaitJournal(this, route);
            countBlockedBytes();
        }
    }

    private void withdrawFromDropped() {
        if (promised != null && targets().length < routed().length) {
            Set<QueueProxy> kept = Set.of(targets());
            LengthPromises.withdraw(context.storage.loop(), message(),
                    promised.stream().filter(each -> !kept.contains(each)).toList());
            promised = promised.stream().filter(kept::contains).toList();
        }
    }

    /** Enqueues the message and removes its source; returns false if the journal has no capacity. */
    boolean enqueue(RoutingResult admitted) {
        Message message = message();
        RoutingResult route = admitted.plus(context.host.lateSubscribers(message, routed()));
        long position = BrokerJournal.NONE;
        int portion = 0;
        QueueProxy tap = context.host.observer(context.storage.loop()).tapFor(message, route.size());
        if (route.isJournaled(message.durable())) {
            position = context.storage.journal().append(message,
                    RecordReference.queueIds(route.journaledIds(message.durable()), tap), source.removal());
            if (position == BrokerJournal.NONE) {
                return false;
            }
            portion = context.storage.journal().lastPortion();
        } else {
            message.published(context.storage.loop().currentTimeMillis());
        }
        context.host.observer(context.storage.loop()).onStored(tap, message, position, portion);
        route.fanOut(message, admitted.size(), context.memory);
        for (int i = 0; i < route.size(); i++) {
            QueueProxy target = route.targets()[i];
            if (promised != null && i < reserved.length) {
                target.enqueuePromised(context.storage, message, position, portion, reserved[i]);
            } else {
                target.enqueue(context.storage, message, position, portion, i < reserved.length && reserved[i], null,
                        null);
            }
        }
        finish();
        return true;
    }

    private void countBlockedBytes() {
        if (countedBytes == 0) {
            countedBytes = message().memoryBytes();
            context.publisher.addBlockedBytes(source.queue(), countedBytes);
        }
    }

    private void finish() {
        context.publisher.removeSource(source, !uncharged);
        end();
    }

    /** Ends the request and returns its source for another attempt. */
    private SourceMessage abandon() {
        LengthPromises.withdraw(context.storage.loop(), message(), requireNonNull(promised));
        SourceMessage kept = uncharged ? source.uncharged() : source;
        end();
        return kept;
    }

    private void end() {
        if (waits != null) {
            waits.end();
        }
        message().releaseBody();
        uncharged = true; // the request briefly remains in the wait queue
        context.publisher.onEnded(source.queue(), wasBlocked, replaced);
        if (wasBlocked) {
            recheckSourceGate();
        }
        if (wasBlocked || countedBytes > 0) {
            resumeSource();
        }
    }

    private void resumeSource() {
        if (countedBytes > 0) {
            context.publisher.addBlockedBytes(source.queue(), -countedBytes);
        }
        countedBytes = 0;
        context.storage.loop().atIterationEnd(source.queue()::onDeadLettersUnblocked);
    }

    @Override
    protected void onRejected(BrokerError error) {
        if (bypassed != null) {
            SourceMessage kept = abandon();
            context.router.reroute(Arrays.stream(targets()).filter(each -> each.queue().account() == bypassed).findAny()
                    .map(kept::withFull).orElseGet(kept::withLimitReached));
            return;
        }
        if (alwaysBlocks()) {
            context.router.hold(abandon(), context.host.table(),
                    "a message exceeds the size limit of its target address");
            return;
        }
        context.metrics.counters().addDropped(RemovalReason.of(source.reason()));
        context.host.observer(context.storage.loop()).onRefused(message().historyId(), error);
        finish();
    }

    @Override
    protected void onCancelled() {
        throw new IllegalStateException("a dead-letter admission request must not be cancelled");
    }
}
