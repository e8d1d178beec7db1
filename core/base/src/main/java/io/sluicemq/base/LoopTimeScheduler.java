package io.sluicemq.base;

import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.base.resource.ResourceUsage;
import io.sluicemq.base.resource.ResourceUsage.HolderUsage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Shares the time of one event loop among users. It measures what their connections use, so it also covers work whose
 * cost nobody has estimated. Once a user has used its quantum of an iteration, its connections wait for later ones,
 * those that have used the least first. Unused time is lost, so nothing is reserved, and the loop never idles.
 *
 * <p>All other work that can grow is a {@link Job}. The jobs of all holders share one round in each iteration, in which they
 * take turns by their {@linkplain RunnableJobs measured time}.
 *
 * <p>Invariant: while a job is runnable, a round is scheduled or running.
 */
@LoopOwned
public final class LoopTimeScheduler {
    static final long QUANTUM_NANOS = TimeUnit.MILLISECONDS.toNanos(4);
    /** A user that is alone on the loop delays only logins and the queues of others. */
    static final long LONE_QUANTUM_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    /** The length of a round of jobs on a loop whose connections are not busy. */
    public static final long JOB_QUANTUM_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    /** The entries that all work outside jobs may process in one iteration, before it must continue in jobs. */
    public static final int DIRECT_ENTRIES = 2048;

    /** The entries that a job processes between two readings of the clock. */
    public static final int UNMEASURED_ENTRIES = 64;

    /** A shorter turn would lose the benefit of batches. */
    private static final long MIN_JOB_TURN_NANOS = JOB_QUANTUM_NANOS / 8;

    /** The assumed time of a connection that has yielded before it could work. */
    private static final long MIN_TURN_NANOS = TimeUnit.MICROSECONDS.toNanos(50);

    private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** Fewer yields in a period may be due to pauses of the process. */
    private static final int MIN_REPORTED_YIELDS = 8;

    private static final int MAX_REPORTED_USERS = 16;
    private static final int MAX_CLOSED_ACCOUNTS = 256;

    /** @param users the largest, with their nanoseconds per second */
    private record Period(long endNanos, long usedNanos, long yields, List<HolderUsage> users) {}

    private final Loop loop;
    private final Map<Holder, Account> accounts = new HashMap<>();
    private final SnapshotRef<Period> period;
    private @Nullable Meter running;
    private long sinceNanos;
    private long yields;

    /** The accounts that have connections. The others remain until the period ends, so that reconnecting hides no usage. */
    private int openAccounts;

    private final RunnableJobs jobs = new RunnableJobs();
    private final Runnable round = this::runRound;
    private final Runnable endDirectWork = () -> this.directWorkBegun = false;
    private final Runnable resetDirectEntries = () -> this.directEntries = 0;
    private boolean roundScheduled;
    /** The time of all connections since the current round was scheduled. */
    private long connectionNanos;

    private @Nullable Holder runningJob;
    private long turnEndNanos;
    private boolean firstStep;
    private long unmeasuredEntries;

    /** Whether work outside jobs has asked for time in this iteration. */
    private boolean directWorkBegun;
    private long directWorkEndNanos;
    private long directEntries;

    public LoopTimeScheduler(Loop loop) {
        this.loop = loop;
        this.period = new SnapshotRef<>(new Period(loop.nanoTime(), 0, 0, List.of()));
    }

    /** Returns the meter for a new connection of a user or source address, which the caller closes. */
    public Meter open(Holder holder) {
        return open(holder, "");
    }

    /**
     * Returns the meter for a new connection of an application. A client can invent applications, so a user's turns are
     * divided among its source addresses first.
     */
    public Meter open(Holder holder, String source) {
        Account account = accounts.computeIfAbsent(holder.enclosing(Holder.Kind.USER), Account::new);
        Application application = account.applications.computeIfAbsent(holder, Application::new);
        application.connections++;
        if (account.connections++ == 0) {
            openAccounts++;
        }
        return new Meter(account, application, source);
    }

    /** Returns the application or user that has used the most time recently, or null if the loop has no connections. */
    public @Nullable Holder largestHolder() {
        Stream<Holder> current = accounts.values().stream()
                .sorted(Comparator.comparingLong(each -> -each.periodNanos)).map(each -> each.user);
        return Stream.concat(recentPeriod().users.stream().map(HolderUsage::holder), current)
                .filter(each -> each.nameOf(Holder.Kind.USER) != null).findFirst().orElse(null);
    }

    /** Returns the name of the user whose connection the loop is serving now, or an empty string. */
    public String runningUser() {
        return running != null && running.account.user.nameOf(Holder.Kind.USER) instanceof String name ? name : "";
    }

    /** Returns the holder of the running job or connection, or null if the loop is running another task. */
    public @Nullable Holder runningHolder() {
        return running != null ? running.account.user : runningJob;
    }

    void submit(Holder holder, Job job) {
        assert loop.isCurrent() : "job submitted from another thread";
        jobs.add(holder, job);
        if (!roundScheduled) {
            roundScheduled = true;
            connectionNanos = 0;
            loop.execute(round);
        }
    }

    boolean hasTime() {
        TouchedEntries.add(1);
        if (runningJob != null) {
            boolean first = firstStep;
            firstStep = false;
            return first || loop.workNanos() - turnEndNanos < 0;
        }
        if (!directWorkBegun) {
            directWorkBegun = true;
            directWorkEndNanos = loop.workNanos() + JOB_QUANTUM_NANOS;
            loop.atIterationEnd(endDirectWork);
            return true;
        }
        return loop.workNanos() - directWorkEndNanos < 0;
    }

    boolean hasTimeFor(int entries) {
        if (runningJob == null) {
            // A few entries may remain from earlier iterations, which saves those a hook.
            if (directEntries < UNMEASURED_ENTRIES && directEntries + entries >= UNMEASURED_ENTRIES) {
                loop.atIterationEnd(resetDirectEntries);
            }
            directEntries += entries;
            return directEntries <= DIRECT_ENTRIES;
        }
        TouchedEntries.add(entries);
        unmeasuredEntries += entries;
        if (unmeasuredEntries > UNMEASURED_ENTRIES && loop.workNanos() - turnEndNanos < 0) {
            unmeasuredEntries = 0;
        }
        return unmeasuredEntries <= UNMEASURED_ENTRIES;
    }

    /** The round matches the time of the connections, so that jobs keep up with the work that those cause. */
    private void runRound() {
        long quantum = Math.clamp(connectionNanos, JOB_QUANTUM_NANOS, quantumNanos());
        long endNanos = loop.workNanos() + quantum;
        try {
            for (long left = quantum; left > 0 && jobs.size() > 0; left = endNanos - loop.workNanos()) {
                runTurn(Math.max(MIN_JOB_TURN_NANOS, left / jobs.size()));
            }
        } finally {
            connectionNanos = 0;
            roundScheduled = jobs.size() > 0;
            if (roundScheduled) {
                loop.atIterationEnd(() -> loop.execute(round));
            }
        }
    }

    private void runTurn(long maxNanos) {
        RunnableJobs.Submitted next = jobs.beginTurn();
        long startNanos = loop.workNanos();
        long connectionsBefore = connectionNanos;
        runningJob = next.holder;
        turnEndNanos = startNanos + maxNanos;
        firstStep = true;
        unmeasuredEntries = 0;
        boolean more = false;
        try {
            more = runSteps(next.job);
        } finally {
            runningJob = null;
            long nanos = loop.workNanos() - startNanos;
            // A longer turn is a pause of the process, for which its holder must not wait.
            jobs.endTurn(next, Math.clamp(nanos, 1, LONE_QUANTUM_NANOS), more);
            report(next.holder, nanos - (connectionNanos - connectionsBefore));
        }
    }

    private boolean runSteps(Job job) {
        do {
            TouchedEntries.add(1);
            if (!job.step()) {
                return false;
            }
        } while (loop.workNanos() - turnEndNanos < 0);
        return true;
    }

    /** Adds the time of a job to the usage of its user, or else of its virtual host. */
    private void report(Holder holder, long nanos) {
        Holder user = holder.enclosing(Holder.Kind.USER);
        Holder reported = user.kind() == Holder.Kind.USER
                ? user
                : holder.enclosing(Holder.Kind.VIRTUAL_HOST).enclosing(Holder.Kind.SOURCE_ADDRESS);
        if (!reported.equals(Holder.BROKER)
                && (accounts.size() - openAccounts < MAX_CLOSED_ACCOUNTS || accounts.containsKey(reported))) {
            accounts.computeIfAbsent(reported, Account::new).periodNanos += nanos;
        }
        endPeriodIfDue();
    }

    private long quantumNanos() {
        return openAccounts > 1 ? QUANTUM_NANOS : LONE_QUANTUM_NANOS;
    }

    private void switchTo(@Nullable Meter next) {
        long now = loop.workNanos();
        if (running != null) {
            connectionNanos += now - sinceNanos;
            running.charge(now - sinceNanos);
        }
        running = next;
        sinceNanos = now;
        if (next == null) {
            endPeriodIfDue();
        }
    }

    private void endPeriodIfDue() {
        long now = loop.nanoTime();
        if (now - period.get().endNanos >= PERIOD_NANOS) {
            endPeriod(now);
        }
    }

    private void endPeriod(long now) {
        double scale = (double) PERIOD_NANOS / (now - period.get().endNanos);
        List<HolderUsage> users = new ArrayList<>();
        for (Account account : accounts.values()) {
            long used = (long) (account.periodNanos * scale);
            if (used > 0) {
                boolean limited =
                        openAccounts > Math.min(1, account.connections) && account.periodYields >= MIN_REPORTED_YIELDS
                                && used > PERIOD_NANOS / 4;
                users.add(new HolderUsage(account.mainHolder(), used, used, limited));
            }
            account.applications.values().forEach(each -> each.periodNanos = 0);
            account.periodNanos = 0;
            account.periodYields = 0;
        }
        accounts.values().removeIf(each -> each.connections == 0);
        period.publish(new Period(now, users.stream().mapToLong(HolderUsage::used).sum(), yields,
                largestFirst(users.stream()).limit(MAX_REPORTED_USERS).toList()));
    }

    private static Stream<HolderUsage> largestFirst(Stream<HolderUsage> holders) {
        return holders.sorted(Comparator.comparingLong(HolderUsage::used).reversed());
    }

    /** An idle loop does not end its periods. */
    private Period recentPeriod() {
        Period last = period.get();
        return loop.nanoTime() - last.endNanos < 2 * PERIOD_NANOS ? last : new Period(0, 0, last.yields, List.of());
    }

    /** Returns the usage of all loops during the last second. May be called on any thread. */
    public static ResourceUsage usageOf(List<LoopTimeScheduler> loops) {
        List<Period> periods = loops.stream().map(LoopTimeScheduler::recentPeriod).toList();
        long capacity = loops.size() * PERIOD_NANOS;
        long used = periods.stream().mapToLong(Period::usedNanos).sum();
        Map<Holder, Long> byHolder = new HashMap<>();
        Set<Holder> limited = new HashSet<>();
        periods.stream().flatMap(each -> each.users.stream()).forEach(user -> {
            for (Holder holder = user.holder(); holder != null; holder = holder.parent()) {
                byHolder.merge(holder, user.used(), Long::sum);
            }
            if (user.limited()) {
                limited.add(user.holder());
                limited.add(user.holder().enclosing(Holder.Kind.USER));
            }
        });
        Stream<HolderUsage> holders = byHolder.entrySet().stream().map(each -> {
            boolean atLimit = limited.contains(each.getKey());
            return new HolderUsage(
                    each.getKey(), each.getValue(), each.getValue() + (atLimit ? 0 : capacity - used), atLimit);
        });
        return new ResourceUsage(Resource.EVENT_LOOP_TIME, capacity, used,
                periods.stream().mapToLong(Period::yields).sum(), largestFirst(holders).toList());
    }

    private record Waiter(long virtualNanos, long sequence, Meter meter, Runnable resume) implements Runnable {
        @Override
        public void run() {
            meter.addWaiting(-1);
            resume.run();
        }
    }

    private static final class Application {
        final Holder holder;
        int connections;
        long periodNanos;

        Application(Holder holder) {
            this.holder = holder;
        }
    }

    private final class Account {
        final Holder user;
        final Map<Holder, Application> applications = new HashMap<>(2);
        /** The number of waiting connections of each application, by source address. */
        final Map<String, Map<Holder, Integer>> waitingBySource = new HashMap<>(0);
        final PriorityQueue<Waiter> waiting =
                new PriorityQueue<>(1,
                        Comparator.comparingLong(Waiter::virtualNanos).thenComparingLong(Waiter::sequence));
        int connections;
        long usedNanos;
        long periodNanos;
        int periodYields;
        /** The time of the connection that was resumed first in the latest iteration, as in fair queuing. */
        long virtualNanos;
        boolean renewalScheduled;

        Account(Holder user) {
            this.user = user;
        }

        /** Returns the application that has used nearly all of the user's time in this period, or else the user. */
        Holder mainHolder() {
            return applications.values().stream().filter(each -> each.periodNanos >= periodNanos - periodNanos / 4)
                    .map(each -> each.holder).findAny().orElse(user);
        }

        void scheduleRenewal() {
            if (!renewalScheduled) {
                renewalScheduled = true;
                loop.atIterationEnd(this::renew);
            }
        }

        private void renew() {
            renewalScheduled = false;
            usedNanos = 0;
            if (waiting.peek() instanceof Waiter first) {
                virtualNanos = Math.max(virtualNanos, first.virtualNanos);
                first.meter.guaranteedNanos = QUANTUM_NANOS / 4;
                List<Waiter> due = new ArrayList<>();
                for (long expected = 0; expected < quantumNanos() && !waiting.isEmpty();) {
                    due.add(waiting.remove());
                    expected += Math.max(MIN_TURN_NANOS, due.getLast().meter.lastNanos);
                }
                if (!waiting.isEmpty()) {
                    scheduleRenewal();
                }
                due.forEach(each -> loop.execute(each));
            }
        }
    }

    /** Measures the time of one connection. */
    public final class Meter {
        private final Account account;
        private final Application application;
        private final String source;
        private long virtualNanos;
        /** The time since the latest {@link #start}, without that of other meters. */
        private long lastNanos;
        private long nanosSinceTurn;
        /** How long it may work even if others have used up the quantum, so that a waiting connection cannot starve. */
        private long guaranteedNanos;

        private Meter(Account account, Application application, String source) {
            this.account = account;
            this.application = application;
            this.source = source;
        }

        /** Charges the loop's time to this connection from now on. Pass the result to {@link #stop}. */
        public @Nullable Meter start() {
            Meter outer = running;
            switchTo(this);
            if (outer != this) {
                lastNanos = 0;
            }
            return outer;
        }

        public void stop(@Nullable Meter outer) {
            switchTo(outer);
        }

        /** The waiting connections of an application get the turns of one, and so do the applications of an address. */
        private long weighted(long nanos) {
            Map<Holder, Integer> applications =
                    account.applications.size() == 1 ? null : account.waitingBySource.get(source);
            if (applications == null) {
                return nanos;
            }
            int others = applications.getOrDefault(application.holder, 0);
            return nanos * (1 + others) * (applications.size() + (others == 0 ? 1 : 0));
        }

        private void addWaiting(int delta) {
            Map<Holder, Integer> applications = account.waitingBySource.computeIfAbsent(source, _ -> new HashMap<>(2));
            applications.merge(application.holder, delta, (before, _) -> before + delta == 0 ? null : before + delta);
            if (applications.isEmpty()) {
                account.waitingBySource.remove(source);
            }
        }

        private void charge(long nanos) {
            lastNanos += nanos;
            nanosSinceTurn += nanos;
            guaranteedNanos -= nanos;
            // The upper bound forgives the time that a connection has used while no other was waiting.
            virtualNanos =
                    Math.clamp(virtualNanos, account.virtualNanos, account.virtualNanos + LONE_QUANTUM_NANOS)
                            + weighted(nanos);
            application.periodNanos += nanos;
            account.periodNanos += nanos;
            account.usedNanos += nanos;
            if (account.usedNanos > QUANTUM_NANOS / 4) {
                account.scheduleRenewal();
            }
        }

        /** Returns whether the meter runs and the quantum is used up. The connection must then {@link #awaitTurn}. */
        public boolean mustYield() {
            if (running != this) {
                return false;
            }
            long nanos = loop.workNanos() - sinceNanos;
            return account.usedNanos + nanos > quantumNanos() && nanos >= guaranteedNanos;
        }

        /** Like {@link #mustYield}, for work that is usually too cheap to be worth a wait: it gets a minimum time for each turn. */
        public boolean mustYieldAfterMinimum() {
            return mustYield() && nanosSinceTurn + loop.workNanos() - sinceNanos >= MIN_TURN_NANOS;
        }

        /** Runs the task in a later iteration. */
        public void awaitTurn(Runnable resume) {
            nanosSinceTurn = sinceNanos - loop.workNanos();
            countYield();
            long position = Math.max(virtualNanos, account.virtualNanos) + weighted(loop.workNanos() - sinceNanos);
            addWaiting(1);
            account.waiting.add(new Waiter(position, yields, this, resume));
            account.scheduleRenewal();
        }

        /** Returns the jobs of the connection's application. */
        public Jobs jobs() {
            return loop.jobs(application.holder);
        }

        /** Records a wait, which may also be one for a job. */
        public void countYield() {
            yields++;
            account.periodYields++;
        }

        /** Call once. */
        public void close() {
            if (--application.connections == 0) {
                account.applications.remove(application.holder);
            }
            if (--account.connections == 0) {
                openAccounts--;
                if (accounts.size() - openAccounts > MAX_CLOSED_ACCOUNTS) {
                    accounts.remove(account.user);
                }
            }
        }
    }
}
