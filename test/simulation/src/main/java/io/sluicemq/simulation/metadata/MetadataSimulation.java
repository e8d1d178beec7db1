package io.sluicemq.simulation.metadata;

import static io.sluicemq.simulation.InvariantViolationError.unless;

import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.api.admin.ProvisioningAdmin.SettingDefinitions;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardUnavailableException;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.metadata.MetadataService;
import io.sluicemq.metadata.ReloadableConfig;
import io.sluicemq.metadata.config.ServerConfigKeys;
import io.sluicemq.metadata.config.format.ConfigException;
import io.sluicemq.metadata.config.stored.SettingOverrides;
import io.sluicemq.simulation.LivenessPhase;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * One deterministic run of three shards, of which a has the catalog. An operator changes limits, policies and users while
 * shards crash, connections break and disks fill up. The oracles are:
 *
 * <ul>
 * <li>A shard that serves a virtual host accepts its limits and policies, whatever happens to the others.
 * <li>It always has the latest confirmed value in effect, or a later one whose outcome is unknown.
 * <li>Any two shards serve after a power failure of all three.
 * <li>In the end all shards have the same values, and none has an unpublished edit.
 * </ul>
 */
final class MetadataSimulation {
    private static final List<String> NAMES = List.of("a", "b", "c");
    private static final long TICK_NANOS = 1_000_000;
    private static final int MAX_TICKS = 100_000;
    private static final long ABSENT = -1;
    private static final String MAX_QUEUES = "max-queues";
    private static final String ACTOR = "the simulation";

    static final ReloadableConfig.LoadedConfig CONFIG = config();

    /** Each subject has one value for each shard's name: of that virtual host, or of that user. */
    private enum Subject {
        LIMIT,
        POLICY,
        USER
    }

    final RandomGenerator random;

    /** The changes that a shard has confirmed while it could not reach the catalog. */
    int changesWithoutCatalog;

    private final List<MetadataShard> shards = new ArrayList<>();

    /** The values that each entry may have. */
    private final Map<String, Set<Long>> possible = new TreeMap<>();
    private boolean faults;
    private long elapsedNanos;
    private long nextValue = 1;

    MetadataSimulation(long seed) {
        random = new SplittableRandom(seed);
        List<ShardList.Shard> members =
                NAMES.stream().map(name -> new ShardList.Shard(name, List.of(new LinkUrl(false, name, 1)), false))
                        .toList();
        NAMES.forEach(
                name -> shards.add(new MetadataShard(this, new ShardList(name, "a", members), Map.of(), Map.of())));
        runUntil("the start", this::isSettled);
    }

    private static ReloadableConfig.LoadedConfig config() {
        ConfigLocation location = ConfigLocation.of(ACTOR);
        try {
            // The data directory only lets the broker store users. Nothing writes to it.
            ConfigValues settings = new ConfigValues(ServerConfigKeys.ROOT, location)
                    .set(ServerConfigKeys.VIRTUAL_HOSTS, NAMES, location)
                    .set(ServerConfigKeys.DATA, Path.of("target/no-such-directory"), location);
            return new ReloadableConfig(null, location, List.of(), "simulated").load(settings, new ArrayList<>());
        } catch (ConfigException | InvalidOptionValueException e) {
            throw new IllegalStateException(e);
        }
    }

    void run(int actions) {
        try {
            for (int i = 0; i < actions; i++) {
                faults = true;
                switch (random.nextInt(12)) {
                    case 0 -> failPower();
                    case 1 -> pick().diskFull = true;
                    case 2, 3 -> repair();
                    default -> change(Subject.values()[random.nextInt(Subject.values().length)], pick());
                }
                IntStream.range(0, random.nextInt(20)).forEach(_ -> tick());
            }
            faults = false;
            repair();
            new LivenessPhase(this::tick, () -> elapsedNanos).await(() -> 0, () -> isSettled() ? null : toString());
            for (Subject subject : Subject.values()) {
                NAMES.forEach(name -> shards.forEach(shard -> verify(subject, name, shard)));
            }
        } finally {
            shards.forEach(MetadataShard::crash);
        }
    }

    private MetadataShard pick() {
        return shards.get(random.nextInt(shards.size()));
    }

    MetadataShard shard(String name) {
        return shards.get(NAMES.indexOf(name));
    }

    void restart(String name) {
        shards.set(NAMES.indexOf(name), shard(name).restart());
    }

    /** Tells the oracle of a limit that a scripted test sets. */
    void allowLimit(String virtualHost, long value) {
        possible(Subject.LIMIT, virtualHost).add(value);
    }

    private void repair() {
        shards.replaceAll(each -> each.crashed ? each.restart() : each);
        shards.forEach(each -> each.diskFull = false);
    }

    private void failPower() {
        faults = false;
        shards.forEach(MetadataShard::crash);
        MetadataShard absent = pick();
        shards.replaceAll(each -> each.equals(absent) ? each : each.restart());
        runUntil("the return of two shards",
                () -> shards.stream().allMatch(each -> each.crashed || each.serves(each.name)));
    }

    private void change(Subject subject, MetadataShard shard) {
        if (!shard.serves(shard.name)) {
            return;
        }
        String name = subject == Subject.USER ? pick().name : shard.name;
        // A repeated deletion of a user changes nothing, so it does not settle an earlier change whose outcome is unknown.
        boolean deletion = random.nextInt(4) == 0 && valueOf(subject, name, shard) != ABSENT;
        long value = deletion ? ABSENT : nextValue++;
        Set<Long> values = possible(subject, name);
        values.add(value);
        try {
            write(subject, name, value, shard.service);
        } catch (ShardUnavailableException | UserChangeException e) {
            unless(subject == Subject.USER || shard.crashed || shard.diskFull, "a healthy shard refused a change: %s",
                    e);
            return;
        }
        values.retainAll(Set.of(value));
        verify(subject, name, shard);
        changesWithoutCatalog += shard.catalog().unavailable() == null ? 0 : 1;
    }

    private static void write(Subject subject, String name, long value, MetadataService service) {
        PolicyDefinition policy =
                new PolicyDefinition(name, "p", false, ".*", "queues", 0, Map.of("max-length", value));
        if (subject == Subject.LIMIT) {
            service.limitVirtualHost(name, MAX_QUEUES, Optional.of(value).filter(each -> each != ABSENT));
        } else if (subject == Subject.POLICY && value == ABSENT) {
            service.deletePolicy(policy);
        } else if (subject == Subject.POLICY) {
            service.define(new SettingDefinitions(Map.of(), Map.of(), Map.of(), List.of(policy)));
        } else if (value == ABSENT) {
            service.users().remove(name, ACTOR);
        } else {
            service.users().put(name,
                    new UserChange(null, null, null, Map.of(), null, null, List.of(Long.toString(value)), null), ACTOR);
        }
    }

    private static long valueOf(Subject subject, String name, MetadataShard shard) {
        return switch (subject) {
            case LIMIT -> SettingOverrides.hostLimits(shard.applied.effective(), name).getOrDefault(MAX_QUEUES, ABSENT);
            case POLICY -> shard.applied.stored().policies().stream().filter(each -> each.virtualHost().equals(name))
                    .map(each -> Long.parseLong(String.valueOf(each.definition().get("max-length"))))
                    .findFirst().orElse(ABSENT);
            case USER ->
                shard.service.users().find(name).map(user -> Long.parseLong(user.tags().getFirst())).orElse(ABSENT);
        };
    }

    private Set<Long> possible(Subject subject, String name) {
        return possible.computeIfAbsent(subject + " " + name, _ -> new TreeSet<>(Set.of(ABSENT)));
    }

    private void verify(Subject subject, String name, MetadataShard shard) {
        long value = valueOf(subject, name, shard);
        unless(possible(subject, name).contains(value), "shard %s has the value %s for %s %s, but expected one of %s",
                shard.name, value, subject, name, possible(subject, name));
    }

    private void tick() {
        elapsedNanos += TICK_NANOS;
        if (faults && random.nextInt(150) == 0) {
            pick().crash();
        } else if (faults && random.nextInt(40) == 0) {
            pick().network.cut(_ -> true);
        }
        MetadataShard from = pick();
        MetadataShard to = pick();
        if (!from.equals(to) && !from.crashed && !to.crashed) {
            from.network.connect(to.network);
        }
        for (MetadataShard shard : shards) {
            if (!shard.crashed) {
                shard.network.transmit(0.5);
                shard.loop.advance(TICK_NANOS);
            }
            if (shard.serves(shard.name)) {
                verify(Subject.LIMIT, shard.name, shard);
                verify(Subject.POLICY, shard.name, shard);
            }
        }
    }

    boolean isSettled() {
        return shards.stream().allMatch(each -> each.serves(each.name) && each.catalog().state().edits().isEmpty()
                && each.catalog().state().equals(each.catalog().applied())
                && each.catalog().state().catalog().equals(shards.getFirst().catalog().state().catalog()));
    }

    void runUntil(String subject, BooleanSupplier condition) {
        for (int ticks = 0; !condition.getAsBoolean(); ticks++) {
            unless(ticks < MAX_TICKS, "%s does not end", subject);
            tick();
        }
    }
}
