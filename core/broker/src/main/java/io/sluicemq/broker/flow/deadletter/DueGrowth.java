package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.CapacityOverdraft;
import io.sluicemq.broker.flow.MulticastAccounts;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.Charges;
import io.sluicemq.broker.resource.capacity.ExchangeUsageCharge;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Admits a due message of a delayed exchange to the accounts that queues share: those of an exchange, a topic and the
 * virtual host. The message already counts there, so only its net growth matters. Without growth, it always passes.
 *
 * <p>Delayed messages can fill such an account, and would then wait for the capacity that they hold themselves. A
 * message that grows therefore takes the one {@linkplain io.sluicemq.broker.resource.capacity.BlockedProducerGate#tryOverdraw
 * overdraft} of the account, or waits until the previous one has been consumed.
 */
@LoopOwned
final class DueGrowth implements CapacityOverdraft {

    private final SourceMessage source;
    private final int sizeBytes;
    private final QueueProxy[] targets;
    private final @Nullable MulticastAccounts accounts;
    /** The source's part of an exchange or a topic, or null. */
    private final @Nullable ExchangeUsageCharge held;
    private final boolean keepsCharge;
    /** The accounts whose overdraft the current attempt has taken. */
    private final List<CapacityAccount> overdrawn = new ArrayList<>(0);

    DueGrowth(RoutingView host, SourceMessage source, Message due, QueueProxy[] targets) {
        MulticastAccounts all = MulticastAccounts.of(host, due);
        this.source = source;
        this.sizeBytes = due.sizeBytes();
        this.targets = targets;
        this.held = Charges.find(source.message().charge(), ExchangeUsageCharge.class);
        this.keepsCharge = all != null && targets.length == 1 && onlyMoves(all, targets[0].queue());
        this.accounts = keepsCharge ? null : all;
    }

    /** A new charge would count the message twice if other queues share the old one. */
    private boolean onlyMoves(MulticastAccounts all, Queue target) {
        return all.accountOf(target) instanceof CapacityAccount account && account.isLimited()
                && (target.kind().disposal().isDelayed() || held != null && held.account() == account);
    }

    /** Returns the accounts of exchanges and topics in which the message must reserve capacity, or null. */
    @Nullable
    MulticastAccounts accounts() {
        return accounts;
    }

    /** Passes the source's charge on if the message only moves. Call once it is admitted, before the source leaves. */
    void onAdmitted(Message due) {
        if (keepsCharge && held != null
                && Charges.ofMoved(held, due.memoryBytes()) instanceof MessageCapacityCharge kept) {
            due.charge(kept);
        }
    }

    /** Returns whether the message adds to any limited account, other than those of its queues. */
    boolean grows() {
        return source.queue().account().parent() instanceof CapacityAccount host && grows(host)
                || accounts != null && accounts.all().stream().anyMatch(this::grows);
    }

    private boolean grows(CapacityAccount account) {
        if (!account.kind().isMulticast()) {
            long copies = Arrays.stream(targets).filter(each -> each.queue().account().parent() == account).count();
            return account.limitsGrowth(copies * sizeBytes - source.message().sizeBytes(), copies - 1);
        }
        int queues = accounts == null ? 0 : accounts.queuesIn(account, targets);
        long bytes = ExchangeUsageCharge.bytes(sizeBytes, queues);
        return held != null && held.account() == account && held.remainingQueues() == 1
                ? account.limitsGrowth(bytes - held.remainingBytes(), 0)
                : account.limitsGrowth(bytes, Math.min(1, queues));
    }

    /** Call before each attempt to reserve capacity. */
    void onAttempt() {
        overdrawn.clear();
    }

    @Override
    public boolean mayOverdraw(CapacityAccount full) {
        return awaitsOverdraft(full)
                && (overdrawn.contains(full) || !grows(full) || full.gate().tryOverdraw() && overdrawn.add(full));
    }

    @Override
    public boolean awaitsOverdraft(CapacityAccount full) {
        return full.kind() != CapacityAccount.Kind.QUEUE;
    }

    @Override
    public void onOverdrawn(CapacityAccount account) {}
}
