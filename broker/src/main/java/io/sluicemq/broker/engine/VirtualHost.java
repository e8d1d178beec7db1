package io.sluicemq.broker.engine;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.MessageFilter;
import io.sluicemq.api.MessageFormat;
import io.sluicemq.api.Undeliverable;
import io.sluicemq.api.Usage;
import io.sluicemq.api.operate.Event;
import io.sluicemq.base.Count;
import io.sluicemq.base.Loop;
import io.sluicemq.base.NamedCounts;
import io.sluicemq.base.Published;
import io.sluicemq.broker.flow.Account;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.AddressSettings;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A tenant with its own exchanges, queues and bindings. Any loop may read its published {@link RoutingTable};
 * {@link Topology} is the only writer.
 */
final class VirtualHost {

    private final String name;
    private final Published<RoutingTable<QueueProxy>> table = new Published<>(RoutingTable.withDefaults());
    private final Topology topology;
    private final Usage usage = new Usage();
    private final NamedCounts queuesByUser;
    private final Identities identities = new Identities();
    private final LoopContext home;
    private final HostEffects[] effects;
    private final LoopContext[] contexts;
    private final Count creditLines = new Count();
    private boolean routesToldPlanned;
    private final BrokerConfig config;
    /** Topology changes waiting for journal capacity, in order. */
    private final ArrayDeque<Runnable> postponed = new ArrayDeque<>(0);
    private boolean stillNoRoom;
    private final int queueIdStep;
    private long nextQueueId;
    private final Account account;

    private final Published<AddressSettings> settings;
    private final ConsumerRules consumerRules;
    private final Published<Map<String, Account>> exchangeAccounts = new Published<>(Map.of());

    /**
     * @param queueIdStep the distance between this host's queue ids, which keeps them unique across hosts
     * @param queuesByUser queue counts by user name, shared by all virtual hosts
     */
    VirtualHost(
            String name, LoopContext home, LoopContext[] contexts, BrokerConfig config, long firstQueueId,
            int queueIdStep, NamedCounts queuesByUser) {
        this.queuesByUser = queuesByUser;
        this.name = name;
        this.home = home;
        this.config = config;
        this.nextQueueId = firstQueueId;
        this.queueIdStep = queueIdStep;
        this.contexts = contexts;
        this.effects = new HostEffects[contexts.length];
        for (int i = 0; i < contexts.length; i++) {
            effects[i] = new HostEffects(this, contexts[i]);
        }
        AddressLimits ownLimits = config.virtualHostLimits().get(name);
        this.account = ownLimits == null
                ? null
                : newAccount(Account.Kind.VIRTUAL_HOST, name, null, home.loop, ownLimits);
        this.settings = new Published<>(config.addressSettings());
        this.consumerRules = new ConsumerRules(home, config.addressSettings(), table.get());
        home.firstInRoom(this::room);
        this.topology = new Topology(this, home, contexts, table, config.names());
        table.get().exchanges().forEach(exchange -> limitExchange(exchange.name()));
    }

    String name() {
        return name;
    }

    LoopContext home() {
        return home;
    }

    Usage usage() {
        return usage;
    }

    NamedCounts queuesByUser() {
        return queuesByUser;
    }

    // ---- client IDs

    /** May fail with {@link BrokerError.IdentityInUse}. */
    void takeIdentity(Loop here, String identity, boolean sole, Relay<Void> relay) {
        here.send(home.loop, () -> relay.answer(
                home.loop,
                identities.take(identity, sole) ? null : new BrokerError.IdentityInUse(identity, name),
                null));
    }

    void releaseIdentity(Loop here, String identity, Relay<Void> relay) {
        here.send(home.loop, () -> {
            identities.release(identity);
            relay.done(home.loop, null);
        });
    }

    // ---- accounts

    /** The parent of all queue accounts, or null if the host is unlimited. */
    Account account() {
        return account;
    }

    Account newAccount(String queue, Loop loop) {
        return newAccount(Account.Kind.QUEUE, queue, account, loop, settings.get().limitsOf(queue));
    }

    private Account newAccount(Account.Kind kind, String address, Account parent, Loop loop, AddressLimits limits) {
        Account made = new Account(kind, address, name, parent, loop, limits);
        made.gate().recallsBy(() -> {
            for (LoopContext context : contexts) {
                loop.send(context.loop, context.credits.recalling(made));
            }
        });
        made.gate().tellsBy(ticket -> contexts[loop.index()].events.add(
                Event.Kind.LIMIT_REACHED, name, address,
                ticket.holder().connection() + ", " + ticket.holder().producer() + " is blocked on "
                        + kind.word() + " '" + address + "': " + made.waitsFor()));
        return made;
    }

    ConsumerRules consumerRules() {
        return consumerRules;
    }

    // ---- credit

    /** Counts an opened (1) or closed (-1) reservation. Call from any loop, before its first route lookup. */
    void creditLines(int difference) {
        creditLines.add(difference);
    }

    /** Makes credit reservations follow the new routing table. Call on the topology's loop. */
    void routesChanged() {
        if (creditLines.sum() > 0 && !routesToldPlanned) {
            routesToldPlanned = true;
            home.loop.atTurnEnd(() -> {
                routesToldPlanned = false;
                for (LoopContext context : contexts) {
                    home.loop.send(context.loop, () -> context.credits.routesChanged(this));
                }
            });
        }
    }

    /** Returns the exchange's account, or null if it is unlimited. */
    Account exchangeAccount(String exchange) {
        Map<String, Account> accounts = exchangeAccounts.get();
        Account found = accounts.isEmpty() ? null : accounts.get(exchange);
        return found == null || !found.isLimited() ? null : found;
    }

    Map<String, Account> exchangeAccounts() {
        return exchangeAccounts.get();
    }

    /** The names of the queues bound directly to the exchange. */
    Set<String> boundQueues(String exchange) {
        Exchange<QueueProxy> found = table.get().exchange(exchange);
        Set<String> names = new HashSet<>();
        if (found != null) {
            for (Binding binding : found.bindings()) {
                if (binding.kind() == Binding.Kind.QUEUE) {
                    names.add(binding.destination());
                }
            }
        }
        return names;
    }

    /** Creates or updates the account from the address settings. Call on the topology's loop. */
    void limitExchange(String exchange) {
        if (exchange.isEmpty()) {
            return; // the default exchange's addresses are the queues
        }
        AddressLimits limits = settings.get().limitsOf(exchange);
        Account existing = exchangeAccounts.get().get(exchange);
        if (existing != null) {
            existing.limits(limits.limitsExchanges() ? limits : AddressLimits.UNLIMITED);
        } else if (limits.limitsExchanges()) {
            Map<String, Account> more = new HashMap<>(exchangeAccounts.get());
            more.put(exchange, newAccount(Account.Kind.EXCHANGE, exchange, null, home.loop, limits));
            exchangeAccounts.publish(Map.copyOf(more));
        }
    }

    /** Drops the unused accounts of deleted exchanges; the rest wait for a later call. Call on the topology's loop. */
    void forgetExchanges() {
        Map<String, Account> left = new HashMap<>(exchangeAccounts.get());
        boolean any = left.values().removeIf(account -> table.get().exchange(account.name()) == null
                && account.usedMessages() == 0
                && !account.isWaited());
        if (any) {
            exchangeAccounts.publish(Map.copyOf(left));
        }
    }

    Undeliverable undeliverable(String address) {
        return settings.get().undeliverableOf(address);
    }

    /** Whether the address is configured as a dead-letter or expiry address. May be called on any loop. */
    boolean isForUndeliverable(String address) {
        return settings.get().isForUndeliverable(address);
    }

    /**
     * Applies new settings to existing addresses and their blocked producers. Call on the topology's loop.
     *
     * @param applied one future per loop, completed when that loop's queues are updated
     */
    void addressSettings(AddressSettings next, LoopContext[] contexts, List<CompletableFuture<Void>> applied) {
        settings.publish(next);
        table.get().exchanges().forEach(exchange -> limitExchange(exchange.name()));
        exchangeAccounts.get().keySet().forEach(this::limitExchange); // includes deleted exchanges
        consumerRules.settings(next, table.get());
        for (int i = 0; i < contexts.length; i++) {
            LoopContext context = contexts[i];
            CompletableFuture<Void> done = applied.get(i);
            home.loop.send(context.loop, () -> {
                for (Queue queue : context.queues.toArray(Queue[]::new)) {
                    if (queue.account().virtualHost().equals(name)) {
                        queue.limits(next.limitsOf(queue.name()));
                    }
                }
                done.complete(null);
            });
        }
    }

    /** Returns a queue id that has never been used. Call on the topology's loop. */
    long newQueueId() {
        long id = nextQueueId;
        nextQueueId += queueIdStep;
        return id;
    }

    /** An upper bound of the queue ids used. Call on the topology's loop. */
    long highestQueueId() {
        return nextQueueId;
    }

    Function<String, MessageFormat> formats() {
        return config::format;
    }

    /** The selector parser, or null if selectors are unsupported. */
    Function<String, MessageFilter> filters() {
        return config.filters();
    }

    boolean hasWitness() {
        return home.hasWitness();
    }

    void witness(Witness.Command command, Completion completion) {
        home.witness(command, completion);
    }

    Topology topology() {
        return topology;
    }

    RoutingTable<QueueProxy> table() {
        return table.get();
    }

    HostEffects effects(int loopIndex) {
        return effects[loopIndex];
    }

    /** Runs {@code task} on the topology's loop, after any postponed changes. */
    void change(Loop here, Consumer<Topology> task) {
        here.send(home.loop, () -> {
            if (postponed.isEmpty()) {
                task.accept(topology);
            } else {
                postponed.addLast(() -> task.accept(topology));
            }
        });
    }

    /** Postpones this and all later changes until the journal has capacity. Call on the topology's loop. */
    void postpone(Runnable task) {
        postponed.addFirst(task);
        stillNoRoom = true;
    }

    private void room() {
        stillNoRoom = false;
        while (!postponed.isEmpty() && !stillNoRoom) {
            postponed.pollFirst().run();
        }
    }

    void queueRemoved(Loop here, Queue queue) {
        here.send(home.loop, () -> topology.queueRemoved(queue));
    }

    /** Responds through the topology's loop, so that the routing table reflects earlier removals by then. */
    <T> void answerAfterRemoval(Loop here, Relay<T> relay, T result) {
        here.send(home.loop, () -> relay.done(home.loop, result));
    }

    BrokerError noQueue(String queue) {
        return new BrokerError.NotFound(BrokerError.Kind.QUEUE, queue, name);
    }

    BrokerError noExchange(String exchange) {
        return new BrokerError.NotFound(BrokerError.Kind.EXCHANGE, exchange, name);
    }
}
