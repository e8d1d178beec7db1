package io.sluicemq.simulation;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.sluicemq.api.Callback;
import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageAdmin;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.admin.QueueView;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.auth.Permission;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.auth.VirtualHostPermissions;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.base.Loop;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.broker.engine.EngineInspector;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.Divert;
import io.sluicemq.broker.routing.RoutingRules;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolProvider;
import io.sluicemq.protocol.common.ProtocolSettings;
import io.sluicemq.protocol.mqtt.MqttOptions;
import io.sluicemq.protocol.mqtt.MqttProvider;
import io.sluicemq.protocol.stomp.StompOptions;
import io.sluicemq.protocol.stomp.StompProvider;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.testkit.FakeTransportConnection;
import io.sluicemq.testkit.ManualLoop;
import io.sluicemq.testkit.conservation.ConservationBroker;
import io.sluicemq.testkit.conservation.ConservationWorkload;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/** Runs the {@link ConservationWorkload} on the real MQTT and STOMP engines, with a seeded schedule and crashes. */
final class ConservationSimulation implements ConservationBroker {

    private static final int STEPS_PER_ROUND = 250;
    private static final long TIMEOUT_NANOS = 20_000_000_000L;

    /** Small enough for paging. An alarm would block a client whose acknowledgements wait for its confirms. */
    private static final long MEMORY_BYTES = 1 << 20;

    private static final AdminCaller OPERATOR = new AdminCaller(UserPrincipal.named("ann", UserAccess.ALL), "test");
    private static final ProtocolProvider MQTT = new MqttProvider(MqttOptions.DEFAULT);
    private static final ProtocolProvider STOMP = new StompProvider(new StompOptions(false, false));

    private final RandomGenerator random;
    private final SimulationProfile profile;
    private final SimulatedDisk disk = new SimulatedDisk();
    private AddressSettings settings = new AddressSettings(List.of(
            AddressRule.of("#").with(AddressConfigKeys.DEAD_LETTER_ADDRESS, "dead"),
            AddressRule.of("audit").with(AddressConfigKeys.DEAD_LETTER_ADDRESS, AddressConfigKeys.NO_ADDRESS)));
    private SimulatedBroker broker;
    private BrokerAdmin admin;

    private ConservationSimulation(long seed) {
        random = new SplittableRandom(seed);
        profile = SimulationProfile.of(random).withMemoryBytes(MEMORY_BYTES);
        start(0);
        for (String queue : List.of("orders", "audit")) {
            join(admin.declareQueue(OPERATOR, "/", new QueueSpec(queue, true, false, false, Map.of())));
        }
        join(admin.declareExchange(OPERATOR, "/", new ExchangeSpec("gateway", "fanout", true, false, false, Map.of())));
        join(admin.bind(OPERATOR, "/", new BindingSpec("gateway", "amq.topic", true, "", Map.of())));
    }

    /** Runs one seed, and adds to the counts of {@code events}. Returns the failure report, or null. */
    static String run(long seed, long steps, Map<String, Long> events) {
        ConservationSimulation simulation = new ConservationSimulation(seed);
        try {
            ConservationWorkload workload = new ConservationWorkload(
                    simulation, simulation.random, event -> events.merge(event, 1L, Long::sum));
            for (long step = 0; step < steps; step += STEPS_PER_ROUND) {
                workload.runRound(STEPS_PER_ROUND);
                simulation.checkEmpty();
            }
            simulation.broker.awaitEmptyAccounts();
            events.merge("page in", simulation.broker.counters().get(Counter.PAGED_IN), Long::sum);
            return null;
        } catch (RuntimeException | AssertionError e) {
            StringWriter trace = new StringWriter();
            e.printStackTrace(new PrintWriter(trace));
            for (Queue queue : new EngineInspector(simulation.broker.engine).queues()) {
                trace.append("  " + queue.name() + ": " + queue.gauges().ready() + " ready, "
                        + queue.gauges().unsettled() + " unacknowledged\n");
            }
            return "FAILED: " + trace + "  repeat with: test/run simulate --conservation --seed " + seed + " --steps "
                    + steps;
        }
    }

    private void checkEmpty() {
        broker.checkEmpty();
        for (QueueView queue : join(admin.describeQueues(admin.queues("/")))) {
            long removed = queue.removedMessages().values().stream().mapToLong(Long::longValue).sum();
            InvariantViolationError.unless(queue.enqueuedMessages() == removed, "the counts differ in %s", queue);
        }
    }

    private void start(long nowNanos) {
        try {
            broker = new SimulatedBroker(disk, profile,
                    config -> config.withAddressSettings(settings).withFormats(List.of(MQTT.format(), STOMP.format())),
                    loop -> loop, nowNanos, random);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        admin = broker.engine.operations(null);
        broker.drive();
    }

    private <T> T join(CompletableFuture<T> request) {
        InvariantViolationError.unless(await(request::isDone), "a request has no response; %s", broker);
        return request.join();
    }

    @Override
    public Wire connect(boolean mqtt) {
        ManualLoop loop = broker.loops.get(random.nextInt(broker.loops.size()));
        FakeTransportConnection transport = new FakeTransportConnection(loop);
        ProtocolContext context = new ProtocolContext(broker.engine, new NameLogin(), new ProtocolSettings(
                "1", Set.of("/"), 1, 1 << 16, Duration.ZERO, Duration.ofMinutes(1), 1 << 20, 1 << 18, 1000, false,
                _ -> null));
        List<ProtocolEngine> engine = new ArrayList<>();
        loop.run(() -> engine.add((mqtt ? MQTT : STOMP).create(context).open(transport)));
        transport.engine(engine.getFirst());
        return new Wire() {
            @Override
            public void write(String bytes) {
                transport.receive(bytes.getBytes(ISO_8859_1));
            }

            @Override
            public String read() {
                String bytes = new String(transport.writtenBytes(), ISO_8859_1);
                if (transport.ended()) {
                    return bytes.isEmpty() ? null : bytes;
                }
                loop.execute(() -> {
                    if (!transport.ended()) {
                        engine.getFirst().flushed();
                    }
                });
                return bytes;
            }

            @Override
            public void close() {
                loop.execute(engine.getFirst()::closed);
            }
        };
    }

    @Override
    public void step() {
        for (int turns = random.nextInt(12); turns > 0; turns--) {
            if (random.nextInt(profile.loopTurns() + profile.workerTurns()) < profile.loopTurns()) {
                broker.stepLoop();
            } else {
                broker.stepWorker();
            }
        }
        broker.loops.passTime(random.nextInt(1_000_000));
        if (random.nextInt(100) == 0) {
            broker.engine.finalCheckpoint();
        }
    }

    @Override
    public boolean await(BooleanSupplier condition) {
        return broker.driveUntil(condition, TIMEOUT_NANOS);
    }

    @Override
    public void reload(Set<DivertRule> diverts) {
        settings = settings.withRouting(new RoutingRules(diverts.stream().map(rule -> {
            Divert.Side side = rule.topic() ? Divert.Side.TOPIC : Divert.Side.QUEUE;
            return new Divert(rule.source(), "/", WildcardPattern.of(rule.source()), side, null, rule.exclusive(),
                    List.of(new Divert.Target(rule.target(), side, null)));
        }).toList(), List.of()));
        join(broker.engine.addressSettings(settings));
    }

    @Override
    public Future<?> apply(MessageAction.Kind action) {
        return admin.apply(OPERATOR, "/", "dead", MessageSelection.ALL, MessageAction.of(action), _ -> {},
                new CompletableFuture<>());
    }

    @Override
    public List<StoredDeadLetter> deadLetters() {
        broker.drive();
        return join(admin.browse(OPERATOR, "/", "dead", new MessageAdmin.Browse(MessageSelection.ALL, 32))).messages()
                .stream().map(MessageView::message).map(message -> new StoredDeadLetter(
                        new String(message.body(), ISO_8859_1), message.deaths().getFirst().queue()))
                .toList();
    }

    @Override
    public Totals totals() {
        BrokerCounters counters = broker.counters();
        return new Totals(counters.readyMessages() + counters.unsettledMessages(), counters.removals());
    }

    @Override
    public void restart() {
        SimulatedDisk.Loss[] losses = SimulatedDisk.Loss.values();
        disk.crash(random, losses[random.nextInt(losses.length)]);
        start(broker.loops.nanoTime() + 5_000_000);
    }

    /** Accepts any password. */
    private static final class NameLogin implements Authenticator {

        @Override
        public List<String> mechanisms(Peer peer) {
            return List.of("PLAIN");
        }

        @Override
        public SaslExchange begin(String mechanism, Peer peer, Loop loop) {
            return (response, callback) -> {
                String user = new String(response, ISO_8859_1).split("\0", -1)[1];
                UserAccess access =
                        user.equals("ann") ? UserAccess.ALL : new UserAccess(Map.of(), new ReadsOnly("cmd." + user));
                callback.onSuccess(new SaslStep.Success(UserPrincipal.named(user, access), null));
            };
        }

        @Override
        public void renew(UserPrincipal user, byte[] secret, Peer peer, Loop loop, Callback<UserPrincipal> callback) {
            callback.onSuccess(user);
        }
    }

    private record ReadsOnly(String topic) implements VirtualHostPermissions {

        @Override
        public boolean allows(Permission permission, String name) {
            return permission == Permission.READ && name.equals(topic);
        }

        @Override
        public boolean allowsAllMatching(Permission permission, String bindingKey) {
            return allows(permission, bindingKey);
        }
    }
}
