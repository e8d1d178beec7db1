package io.sluicemq.simulation;

import io.sluicemq.base.Allowance;
import io.sluicemq.broker.engine.BrokerCounters;
import io.sluicemq.broker.engine.EngineView;
import io.sluicemq.broker.engine.EngineView.Waiting;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.FullPolicy;
import io.sluicemq.broker.flow.GateView;
import io.sluicemq.broker.flow.Ticket;
import io.sluicemq.broker.queue.Queue;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/** Checks after each step that accounts respect their limits and match their queues, and that no wake-up is lost. */
final class AccountWatch {

    private final Machine machine;
    private final Ledger ledger;
    private final Limits limits;
    private final Statistics statistics;
    private final EngineView view;
    private final Map<Account, Seen> seen = new IdentityHashMap<>();
    private long looks;

    private static final class Seen {
        private AddressLimits limits;
        private long bytes;
        private long messages;
        /** Whether messages sent while the account was unlimited may still be in flight. */
        private boolean mayGrow = true;
    }

    AccountWatch(Machine machine, Ledger ledger, Limits limits, Statistics statistics) {
        this.limits = limits;
        this.machine = machine;
        this.ledger = ledger;
        this.statistics = statistics;
        this.view = new EngineView(machine.engine);
    }

    BrokerCounters counters() {
        return view.counters();
    }

    /** Call between iterations. */
    void look() {
        boolean idle = !machine.isAnyLoopReady();
        boolean still = idle && !machine.workers.isReady() && !view.waitsForLog() && !lettersWaitForLog();
        for (Queue queue : view.queues()) {
            checkLimit(queue.account(), still);
        }
        view.exchanges().forEach(account -> checkLimit(account, still));
        if (view.virtualHost() != null) {
            checkLimit(view.virtualHost(), still);
        }
        if (idle) {
            checkGates();
            checkOrder();
        }
        if (still) {
            limits.settled();
            compare();
        }
    }

    /** The ring policy applies only to queues. */
    private static boolean isUnlimited(Account account) {
        return account.kind() != Account.Kind.QUEUE && account.limits().policy() == FullPolicy.RING;
    }

    private void checkLimit(Account account, boolean still) {
        long bytes = account.usedBytes();
        long messages = account.usedMessages();
        Broken.unless(bytes >= 0 && messages >= 0, "%s holds %d bytes and %d messages", account, bytes, messages);
        AddressLimits limits = account.limits();
        Seen before = seen.computeIfAbsent(account, key -> new Seen());
        // Compare by identity: producers may have been unblocked and blocked again in one iteration.
        boolean changed = limits != before.limits;
        before.mayGrow |= changed || mayBeUnreserved(account);
        boolean comparable = still || !reservesForRing(account);
        if (!changed && comparable && !isUnlimited(account)
                && (!before.mayGrow || limits.policy() == FullPolicy.RING)) {
            checkMost(account, "bytes", bytes, before.bytes, GateView.mostBytes(limits));
            checkMost(account, "messages", messages, before.messages, GateView.mostMessages(limits));
        }
        before.mayGrow &= !still;
        before.limits = limits;
        if (changed || comparable) {
            before.bytes = bytes;
            before.messages = messages;
        }
    }

    /** Whether unreserved messages may be in flight. Under the flow policy the effective limits decide. */
    private boolean mayBeUnreserved(Account account) {
        if (account.kind() == Account.Kind.QUEUE && limits.mayBeHeld(account.name())) {
            AddressLimits now = account.limits();
            boolean held = now.policy() == FullPolicy.BLOCK && !now.equals(account.lastingLimits());
            if (held) {
                statistics.heldForAConsumer();
                return false;
            }
        }
        return limits.mayBeUnreserved(account.name());
    }

    /** Whether messages are charged when sent but evict older ones only on arrival. */
    private static boolean reservesForRing(Account account) {
        return account.limits().policy() == FullPolicy.RING && account.parent() != null;
    }

    private static void checkMost(Account account, String what, long now, long before, long limit) {
        Broken.unless(limit == Allowance.UNLIMITED || now <= limit || now <= before,
                "%s may hold %d %s, held %d and now holds %d; %s", account, limit, what, before, now,
                account.limits());
    }

    /** Maps each account to its queue, or to null. */
    private Map<Account, Queue> accounts() {
        Map<Account, Queue> all = new IdentityHashMap<>();
        view.queues().forEach(queue -> all.put(queue.account(), queue));
        view.exchanges().forEach(account -> all.put(account, null));
        if (view.virtualHost() != null) {
            all.put(view.virtualHost(), null);
        }
        return all;
    }

    private List<Ticket> tickets(Account account) {
        List<Ticket> tickets = new ArrayList<>();
        machine.loops.get(account.home().index()).run(() -> tickets.addAll(account.gate().tickets()));
        return tickets;
    }

    /** Checks that every ticket has a reason to wait. Requires idle loops. */
    private void checkGates() {
        for (Map.Entry<Account, Queue> each : accounts().entrySet()) {
            Account account = each.getKey();
            List<Ticket> tickets = tickets(account);
            Broken.unless(account.isWaited() == !tickets.isEmpty(), "%s has a wrong waiter flag for %d tickets", account,
                    tickets.size());
            if (tickets.isEmpty()) {
                continue;
            }
            boolean drained = each.getValue() == null || each.getValue().ready() == 0;
            Broken.unless(GateView.reason(account, tickets, drained) != null,
                    "%s of %s is needlessly blocked on %s, which holds %d bytes and %d messages, with %s",
                    tickets.getFirst().holder().producer(), tickets.getFirst().holder().connection(), account,
                    account.usedBytes(), account.usedMessages(), account.limits());
            for (Ticket ticket : tickets) {
                boolean forCredit = ticket.holder().producer().startsWith("credit of ");
                Broken.unless(ticket.holder().parkedMessages() > 0 != forCredit,
                        "%s of %s waits for %s with %d messages",
                        ticket.holder().producer(), ticket.holder().connection(), account,
                        ticket.holder().parkedMessages());
                if (forCredit) {
                    statistics.creditWaits();
                }
                if (GateView.isInternal(ticket)) {
                    statistics.lettersWait();
                }
            }
        }
    }

    /**
     * Checks that each blocked request is at one of its gates, behind a predecessor or backing off. Requires idle
     * loops.
     */
    private void checkOrder() {
        Map<Ticket.Holder, Account> gates = gatesByHolder();
        long standing = 0;
        long messages = 0;
        long bytes = 0;
        for (Waiting each : view.waiting()) {
            messages += each.publishes();
            bytes += each.bytes();
            Account gate = gates.get(each.holder());
            Broken.unless(each.behind() == each.mustBeBehind(),
                    "%s of %s waits for %s %s something else, but should not", each.producer(), each.connection(),
                    each.queues(), each.behind() ? "behind" : "beside");
            if (gate != null) {
                standing++;
                Broken.unless(each.accounts().contains(gate) && !each.behind(),
                        "%s of %s waits for %s at the gate of %s", each.producer(), each.connection(), each.queues(),
                        gate);
            } else {
                Broken.unless(each.behind() || each.aside(), "%s of %s waits for %s at no gate, and behind nothing",
                        each.producer(), each.connection(), each.queues());
                statistics.stoodAside(each.aside() ? 1 : 0);
            }
        }
        Broken.unless(standing == gates.size(), "%d tickets are at gates, but only %d belong to blocked requests",
                gates.size(), standing);
        BrokerCounters counters = view.counters();
        Broken.unless(messages == counters.parkedMessages() && bytes == counters.parkedBytes(),
                "%d messages of %d bytes wait, but the broker has counted %d of %d bytes", messages, bytes,
                counters.parkedMessages(), counters.parkedBytes());
    }

    private Map<Ticket.Holder, Account> gatesByHolder() {
        Map<Ticket.Holder, Account> gates = new IdentityHashMap<>();
        for (Account account : accounts().keySet()) {
            for (Ticket ticket : tickets(account)) {
                Account other = gates.put(ticket.holder(), account);
                Broken.unless(other == null, "%s of %s waits at the gates of %s and %s", ticket.holder().producer(),
                        ticket.holder().connection(), account, other);
            }
        }
        return gates;
    }

    /** One producer's blocked requests, in order. */
    List<Waiting> waiting(String connection, String producer) {
        return view.waiting(connection).stream().filter(each -> each.producer().equals(producer)).toList();
    }

    /** Checks, after a long idle period, that no unused credit blocks another producer. */
    void checkIdleCredit() {
        for (Account account : accounts().keySet()) {
            long[] credit = view.credit(account);
            Broken.unless(!account.isWaited() || credit[1] == 0,
                    "a producer is blocked on %s despite idle credit for %d messages",
                    account, credit[1]);
            Broken.unless(account.creditLines() > 0 == (credit[1] > 0), "%s has %d credit lines, for %d messages",
                    account, account.creditLines(), credit[1]);
        }
    }

    /** Checks, after a long idle period, that no request is still backing off. */
    void checkAside() {
        for (Waiting each : view.waiting()) {
            Broken.unless(!each.aside(), "%s of %s keeps backing off although the broker is idle;%s",
                    each.producer(), each.connection(), gates());
        }
    }

    /** Blocked dead-lettered messages by producer description. */
    private Map<String, Long> letters() {
        Map<String, Long> letters = new HashMap<>();
        for (Waiting each : view.waiting()) {
            if (each.internal()) {
                letters.merge(each.producer(), 1L, Long::sum);
            }
        }
        return letters;
    }

    private static String lettersOf(Object queue) {
        return "dead-lettering from " + queue;
    }

    private boolean lettersWaitForLog() {
        Map<String, Long> letters = null;
        for (Queue queue : view.queues()) {
            if (view.lettersWait(queue)) {
                letters = letters == null ? letters() : letters;
                if (!letters.containsKey(lettersOf(queue))) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Compares accounts with queue contents. Requires idle loops and no parked journal writes. */
    private void compare() {
        statistics.compared();
        looks++;
        Map<String, Long> letters = letters();
        long allMessages = 0;
        long allUnsettled = 0;
        for (Queue queue : view.queues()) {
            Account account = queue.account();
            long waiting = letters.getOrDefault(lettersOf(queue), 0L);
            QueueModel model = ledger.queue(queue.name());
            Broken.unless(model == null || queue.ready() <= model.mostReady, "%s has %d ready messages, may have %d",
                    queue, queue.ready(), model == null ? 0 : model.mostReady);
            long[] credit = view.credit(account);
            statistics.creditHeld(credit[1]);
            long stored = queue.ready() + queue.delayed() + queue.unsettled() + credit[1];
            Broken.unless(account.usedMessages() >= stored && account.usedMessages() <= stored + waiting,
                    "%s has %d ready, %d delayed and %d unsettled messages, %d dead letters wait, and there is credit for %d, but"
                            + " %d are counted",
                    queue, queue.ready(), queue.delayed(), queue.unsettled(), waiting, credit[1],
                    account.usedMessages());
            boolean exact = waiting == 0 && queue.unsettled() == 0;
            long bytes = queue.readyBytes() + queue.delayedBytes() + credit[0];
            Broken.unless(exact ? account.usedBytes() == bytes : account.usedBytes() >= bytes,
                    "%s has %d bytes ready or delayed, or credit for them, but %d are counted; %d unsettled messages, %d dead"
                            + " letters",
                    queue, bytes, account.usedBytes(), queue.unsettled(), waiting);
            allMessages += account.usedMessages();
            allUnsettled += queue.unsettled();
            if (looks % 32 == 0) {
                checkBooks(queue, waiting);
            }
        }
        long ofRemoved = view.counters().unsettledMessages() - allUnsettled;
        long lettersInAll = letters.values().stream().mapToLong(each -> each).sum();
        for (Account exchange : view.exchanges()) {
            Broken.unless(
                    exchange.usedMessages() - view.credit(exchange)[1] <= allMessages + ofRemoved + lettersInAll,
                    "%s counts %d messages, but there are %d in all queues, %d of removed ones are unsettled, and %d dead letters wait",
                    exchange, exchange.usedMessages(), allMessages, ofRemoved, lettersInAll);
        }
        if (view.virtualHost() != null) {
            long used = view.virtualHost().usedMessages();
            Broken.unless(used >= allMessages + ofRemoved && used <= allMessages + ofRemoved + lettersInAll,
                    "%s counts %d messages, but its queues count %d, and %d of removed ones are unsettled",
                    view.virtualHost(), used, allMessages, ofRemoved);
        }
    }

    private void checkBooks(Queue queue, long letters) {
        long stored = queue.account().usedMessages() - view.credit(queue.account())[1];
        ledger.checkCount(ledger.queue(queue.name()), stored, letters,
                queue.account().droppedMessages() + droppedTogether());
    }

    /** Messages dropped by exchange and virtual host accounts, counted once for all their queues. */
    private long droppedTogether() {
        long host = view.virtualHost() == null ? 0 : view.virtualHost().droppedMessages();
        return host + view.exchanges().stream().mapToLong(Account::droppedMessages).sum();
    }

    /** Checks all queues at quiescence. */
    void checkBooks() {
        Map<String, Long> letters = letters();
        for (Queue queue : view.queues()) {
            checkBooks(queue, letters.getOrDefault(lettersOf(queue), 0L));
        }
    }

    boolean lettersWait(QueueModel model) {
        return view.queues().stream()
                .anyMatch(queue -> queue.name().equals(model.name) && view.lettersWait(queue))
                || letters().keySet().stream().anyMatch(each -> each.contains("'" + model.name + "'"));
    }

    long waitingLetters() {
        return letters().values().stream().mapToLong(each -> each).sum();
    }

    long parkedByClients() {
        return view.counters().parkedMessages() - waitingLetters();
    }

    /** Describes all blocked producers. */
    String gates() {
        StringBuilder words = new StringBuilder();
        for (Account account : accounts().keySet()) {
            if (account.isWaited()) {
                words.append("\n  ").append(account).append(" with ").append(account.usedBytes()).append(" bytes and ")
                        .append(account.usedMessages()).append(" messages of ").append(account.limits());
                for (Ticket ticket : tickets(account)) {
                    words.append(", ").append(ticket.holder().producer()).append(" of ")
                            .append(ticket.holder().connection()).append(": ").append(ticket.holder().parkedMessages());
                }
            }
        }
        return words.toString();
    }

    void checkEmpty() {
        for (Account account : accounts().keySet()) {
            Broken.unless(account.usedBytes() == 0 && account.usedMessages() == 0,
                    "%s is empty, but counts %d bytes and %d messages", account, account.usedBytes(),
                    account.usedMessages());
            Broken.unless(!account.isWaited(), "a producer is blocked on empty %s", account);
        }
        BrokerCounters counters = view.counters();
        Broken.unless(counters.parkedMessages() == 0 && counters.parkedBytes() == 0,
                "%d messages of %d bytes are still parked", counters.parkedMessages(),
                counters.parkedBytes());
    }
}
