package io.sluicemq.broker.engine;

import io.sluicemq.api.Broker;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Client;
import io.sluicemq.api.Reply;
import io.sluicemq.api.operate.Operations;
import io.sluicemq.base.Loop;
import io.sluicemq.base.NamedCounts;
import io.sluicemq.base.Quota;
import io.sluicemq.broker.flow.AddressLimits;
import io.sluicemq.broker.flow.AddressSettings;
import io.sluicemq.broker.flow.AddressState;
import io.sluicemq.broker.journal.Journal;
import io.sluicemq.store.LogState;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/** Assembles the broker from virtual hosts and event loops. Callable from any loop; loops own all mutable state. */
public final class BrokerEngine implements Broker {

    private final BrokerConfig config;
    private final LoopContext[] contexts;
    private final MemoryBudget memory;
    private final Map<String, VirtualHost> hosts = new LinkedHashMap<>();

    private Checkpoints checkpoints;

    /** Creates an in-memory broker. Each loop's position in the list must equal its {@link Loop#index}. */
    public BrokerEngine(BrokerConfig config, List<? extends Loop> loops) {
        this(config, loops, null, state -> {});
    }

    /**
     * @param store the recovered journal, whose virtual hosts must all be configured; null for an in-memory broker
     * @param storeWatch called on an event loop when the journal's state changes
     */
    public BrokerEngine(
            BrokerConfig config, List<? extends Loop> loops, BrokerStore store, Consumer<LogState> storeWatch) {
        this.config = config;
        this.memory = new MemoryBudget(config.memoryBudgetBytes(), loops.get(0));
        this.contexts = new LoopContext[loops.size()];
        for (int i = 0; i < contexts.length; i++) {
            if (loops.get(i).index() != i) {
                throw new IllegalArgumentException("event loop at position " + i + " has index " + loops.get(i).index());
            }
            contexts[i] = new LoopContext(loops.get(i), contexts.length, memory, config.witness());
        }
        memory.contexts(contexts);
        long firstQueueId = 1 + (store == null ? 0 : store.recovery().highestQueueId());
        NamedCounts queuesByUser = new NamedCounts();
        int home = 0;
        for (String name : config.virtualHosts()) {
            hosts.put(name, new VirtualHost(
                    name, contexts[home % contexts.length], contexts, config, firstQueueId + home,
                    config.virtualHosts().size(), queuesByUser));
            home++;
        }
        if (store != null) {
            begin(store, storeWatch);
        }
    }

    private void begin(BrokerStore store, Consumer<LogState> watch) {
        for (String name : store.virtualHosts()) {
            if (!hosts.containsKey(name)) {
                throw new IllegalArgumentException("journal contains unconfigured virtual host '" + name + "'");
            }
        }
        for (LoopContext context : contexts) {
            context.journal(new Journal(store.log(), context.loop, new Journal.Owner() {
                @Override
                public void room() {
                    context.room();
                }

                @Override
                public void stateChanged(LogState state) {
                    context.logState(state);
                    if (context == contexts[0]) {
                        checkpoints.segmentEmptied(); // segments may have been emptied earlier
                        watch.accept(state);
                    }
                }

                @Override
                public void segmentEmptied() {
                    context.loop.send(contexts[0].loop, checkpoints::segmentEmptied);
                }
            }));
        }
        List<QueueProxy> queues = new ArrayList<>();
        hosts.forEach((name, host) -> queues.addAll(host.topology().restore(store.recovery().of(name))));
        Moving moving = new Moving(contexts);
        checkpoints = new Checkpoints(contexts, hosts.values(), store.log(), moving);
        store.log().start(moving);
        // Starting a queue dead-letters its expired messages, which needs a running journal and all other queues.
        for (QueueProxy queue : queues) {
            queue.home().loop.execute(queue::begin);
        }
        contexts[0].loop.execute(checkpoints::start);
    }

    /**
     * Waits for parked journal writes, then writes a checkpoint to shorten the next recovery. All sessions must be
     * closed first. The loops may stop once the future completes.
     */
    public CompletableFuture<Void> rest() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        if (checkpoints == null) {
            done.complete(null);
        } else {
            contexts[0].loop.execute(() -> afterParked(0, () -> checkpoints.now(() -> done.complete(null))));
        }
        return done;
    }

    @Override
    public Loop home() {
        return contexts[0].loop;
    }

    @Override
    public void kept(int links, int deliveries) {
        contexts[0].loop.assertCurrent();
        contexts[0].tally.keptLinks += links;
        contexts[0].tally.keptDeliveries += deliveries;
    }

    @Override
    public void connect(ClientSpec spec, Loop loop, Reply<Client> reply) {
        loop.assertCurrent();
        VirtualHost host = hosts.get(spec.virtualHost());
        if (host == null) {
            reply.failed(
                    new BrokerError.NotFound(BrokerError.Kind.VIRTUAL_HOST, spec.virtualHost(), spec.virtualHost()));
            return;
        }
        if (!spec.user().mayUse(spec.virtualHost())) {
            LoopContext context = contexts[loop.index()];
            context.tally.refusedAccesses++;
            context.refusals.refused("access of user '" + spec.user().name() + "' to vhost '" + spec.virtualHost()
                    + "' by " + spec.name(), loop.nanoTime());
            reply.failed(new BrokerError.AccessRefused(
                    spec.user().name(),
                    BrokerError.Kind.VIRTUAL_HOST,
                    spec.virtualHost(),
                    spec.virtualHost(),
                    "access to vhost '" + spec.virtualHost() + "' refused for user '" + spec.user().name() + "'"));
            return;
        }
        Quota ofUser = spec.user().usage().connections();
        Quota ofHost = host.usage().connections();
        if (!ofHost.tryTake()) {
            reply.failed(limitReached(contexts[loop.index()], "connections", host.name(), host.name(), ofHost.limit(),
                    spec.name()));
            return;
        }
        if (!ofUser.tryTake()) {
            ofHost.give(1);
            reply.failed(limitReached(contexts[loop.index()], "connections", spec.user().name(), host.name(),
                    ofUser.limit(), spec.name()));
            return;
        }
        if (spec.identity().isEmpty()) {
            admit(spec, host, contexts[loop.index()], reply);
            return;
        }
        Reply<Void> admission = new Reply<>() {
            @Override
            public void done(Void result) {
                admit(spec, host, contexts[loop.index()], reply);
            }

            @Override
            public void failed(BrokerError error) {
                ofUser.give(1);
                ofHost.give(1);
                reply.failed(error);
            }
        };
        host.takeIdentity(loop, spec.identity(), spec.sole(), new Relay<>(loop, admission));
    }

    BrokerError limitReached(
            LoopContext context, String what, String whose, String virtualHost, long limit, Object client) {
        context.tally.refusedByUserLimit++;
        context.limits.refused(
                "request by " + client + " over the limit of " + limit + " " + what + " for '" + whose + "'",
                context.loop.nanoTime());
        return new BrokerError.LimitReached(what, whose, virtualHost, limit);
    }

    private void admit(ClientSpec spec, VirtualHost host, LoopContext context, Reply<Client> reply) {
        ConnectedClient client = new ConnectedClient(spec, host, context, this);
        context.clients.add(client);
        client.came();
        reply.done(client);
        client.resources(context.shortage());
        client.accessChanged(); // permissions may have changed while the client ID was acquired
    }

    /** Returns the admin interface of this broker. */
    public Operations operations(Publishable publishable) {
        return new EngineOperations(this, hosts, contexts, publishable);
    }

    /**
     * Rechecks permissions in batches, closing sessions and consumers that lost access. One failing check does not stop
     * the others. May be called from any thread.
     */
    public CompletableFuture<Void> accessChanged() {
        List<CompletableFuture<?>> all = new ArrayList<>();
        for (LoopContext context : contexts) {
            Loop loop = context.loop;
            all.add(Slices.ask(loop, () -> List.copyOf(context.clients))
                    .thenCompose(clients -> Slices.ask(
                            loop, clients, Slices.CONNECTIONS,
                            client -> Slices.guarded(loop, client::accessChanged)))
                    .thenCompose(ports -> Slices.ask(
                            loop, ports.stream().flatMap(List::stream).toList(), Slices.CONSUMERS,
                            port -> Slices.guarded(loop, port::accessChanged))));
        }
        return CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new));
    }

    /** Sums the counters of all loops. The result is not an atomic snapshot. */
    public CompletableFuture<BrokerCounters> counters() {
        CompletableFuture<Tally> sum = CompletableFuture.completedFuture(new Tally());
        for (LoopContext context : contexts) {
            CompletableFuture<Tally> part = new CompletableFuture<>();
            context.loop.execute(() -> {
                Tally copy = new Tally();
                copy.add(context.tally);
                part.complete(copy);
            });
            sum = sum.thenCombine(part, (all, one) -> {
                all.add(one);
                return all;
            });
        }
        return sum.thenApply(Tally::toCounters);
    }

    /** Returns the active resource alarm, if any. May be called from any thread. */
    public CompletableFuture<Optional<Shortage>> shortage() {
        CompletableFuture<Optional<Shortage>> found = new CompletableFuture<>();
        LoopContext first = contexts[0]; // all loops see the same alarm
        first.loop.execute(() -> found.complete(Optional.ofNullable(first.shortageNow())));
        return found;
    }

    /** Applies the settings to existing and future addresses. May be called from any thread. */
    public CompletableFuture<Void> addressSettings(AddressSettings settings) {
        List<CompletableFuture<Void>> all = new ArrayList<>();
        for (VirtualHost host : hosts.values()) {
            List<CompletableFuture<Void>> ofHost = new ArrayList<>();
            for (int i = 0; i < contexts.length; i++) {
                ofHost.add(new CompletableFuture<>());
            }
            all.addAll(ofHost);
            host.home().loop.execute(() -> host.addressSettings(settings, contexts, ofHost));
        }
        return CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new));
    }

    /**
     * Applies size limits by virtual host name; absent hosts become unlimited. May be called from any thread.
     *
     * @return hosts that started without limits and need a restart for the new ones to apply
     */
    public List<String> virtualHostLimits(Map<String, AddressLimits> limits) {
        List<String> needRestart = new ArrayList<>();
        hosts.forEach((name, host) -> {
            if (host.account() != null) {
                AddressLimits next = limits.getOrDefault(name, AddressLimits.UNLIMITED);
                host.home().loop.execute(() -> host.account().limits(next));
            } else if (limits.containsKey(name)) {
                needRestart.add(name);
            }
        });
        return needRestart;
    }

    /**
     * Applies quotas by virtual host name; absent hosts become unlimited. Existing connections and queues are
     * unaffected. May be called from any thread.
     */
    public void hostLimits(Map<String, HostLimits> limits) {
        hosts.forEach((name, host) -> {
            HostLimits next = limits.getOrDefault(name, HostLimits.NONE);
            host.usage().connections().limit(next.maxConnections());
            host.usage().queues().limit(next.maxQueues());
            host.usage().messageBytes().set(next.maxMessageBytes());
        });
    }

    /**
     * Returns the usage and blocked producers of addresses. May be called from any thread.
     *
     * @param virtualHost null for all virtual hosts
     * @param name null for all addresses
     * @param waitingOnly whether to return only addresses with blocked producers
     */
    public CompletableFuture<List<AddressState>> addressStates(String virtualHost, String name, boolean waitingOnly) {
        return AddressStates.collect(hosts.values(), contexts,
                new AddressStates.Wanted(virtualHost, name, waitingOnly), Function.identity());
    }

    /** Runs {@code task} on the first loop once every loop has drained its parked journal writes. */
    private void afterParked(int next, Runnable task) {
        if (next == contexts.length) {
            task.run();
            return;
        }
        LoopContext context = contexts[next];
        Loop home = contexts[0].loop;
        home.send(context.loop, () -> context.afterParked(
                () -> context.loop.send(home, () -> afterParked(next + 1, task))));
    }

    LoopContext context(int index) {
        return contexts[index];
    }

    int loops() {
        return contexts.length;
    }

    MemoryBudget memory() {
        return memory;
    }

    String newName() {
        return config.names().get();
    }
}
