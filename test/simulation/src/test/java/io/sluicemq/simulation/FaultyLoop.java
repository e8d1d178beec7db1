package io.sluicemq.simulation;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.testkit.ManualLoop;

/** A deliberately faulty loop that loses or duplicates one kind of flow control task, recognised by its class. */
final class FaultyLoop implements Loop {

    enum Bug {
        /** A gate is not notified of released capacity. */
        LOST_WAKE_UP("io.sluicemq.broker.resource.capacity.CapacityAccount$$Lambda", 1),
        /** A loop is not notified that its producers' credit blocks others. */
        LOST_RECALL("io.sluicemq.broker.flow.credit.CreditRegistry$$Lambda", 2),
        /** A grant is duplicated, so its holder releases capacity that it never had. */
        DOUBLE_RELEASE("io.sluicemq.broker.resource.capacity.BlockedProducerGate$$Lambda", 3);

        private final String eventClass;
        /** The number of values that the lambda captures, which distinguishes it from others in its class. */
        private final int captured;

        Bug(String eventClass, int captured) {
            this.eventClass = eventClass;
            this.captured = captured;
        }

        boolean concerns(Runnable item) {
            Class<?> type = item.getClass();
            return type.getName().startsWith(eventClass) && type.getDeclaredFields().length == captured;
        }
    }

    private final ManualLoop loop;
    private final Bug bug;
    private long hits;

    FaultyLoop(ManualLoop loop, Bug bug) {
        this.loop = loop;
        this.bug = bug;
    }

    /** How often the bug was triggered. */
    long hits() {
        return hits;
    }

    @Override
    public void send(Loop target, Runnable item) {
        Loop below = target instanceof FaultyLoop faulty ? faulty.loop : target;
        boolean hit = bug.concerns(item);
        hits += hit ? 1 : 0;
        if (hit && bug != Bug.DOUBLE_RELEASE) {
            return;
        }
        loop.send(below, item);
        if (hit) {
            loop.send(below, item);
        }
    }

    @Override
    public int index() {
        return loop.index();
    }

    @Override
    public boolean isCurrent() {
        return loop.isCurrent();
    }

    @Override
    public void execute(Runnable task) {
        loop.execute(task);
    }

    @Override
    public void atIterationEnd(Runnable hook) {
        loop.atIterationEnd(hook);
    }

    @Override
    public Timer schedule(long delayNanos, Runnable task) {
        return loop.schedule(delayNanos, task);
    }

    @Override
    public LoopTimeScheduler timeScheduler() {
        return loop.timeScheduler();
    }

    @Override
    public long workNanos() {
        return loop.workNanos();
    }

    @Override
    public long nanoTime() {
        return loop.nanoTime();
    }

    @Override
    public long currentTimeMillis() {
        return loop.currentTimeMillis();
    }
}
