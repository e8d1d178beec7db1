package io.sluicemq.simulation.cluster;

import io.sluicemq.store.JournalWorkerScheduler;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Runs workers on the simulation's thread. A worker that blocks runs the rest of the simulation until it resumes. */
final class NestedWorkerScheduler implements JournalWorkerScheduler {
    private final ClusterSimulation simulation;
    private final List<NestedWorker> workers = new ArrayList<>();

    NestedWorkerScheduler(ClusterSimulation simulation) {
        this.simulation = simulation;
    }

    @Override
    public Worker start(String name, Step step) {
        workers.add(new NestedWorker(name, step));
        return workers.getLast();
    }

    @Override
    public long nanoTime() {
        return simulation.nanos;
    }

    @Override
    public void await(CompletableFuture<?> future) {
        simulation.runUntil(future::isDone);
    }

    void step() {
        int first = simulation.random.nextInt(workers.size());
        for (int i = 0; i < workers.size(); i++) {
            if (workers.get((first + i) % workers.size()).runIfDue()) {
                return;
            }
        }
    }

    private final class NestedWorker implements Worker {
        private final String name;
        private final Step step;
        private long dueNanos;
        private boolean running;
        private boolean terminated;

        NestedWorker(String name, Step step) {
            this.name = name;
            this.step = step;
        }

        boolean runIfDue() {
            if (running || terminated || dueNanos > nanoTime()) {
                return false;
            }
            String outer = simulation.worker;
            simulation.worker = name;
            running = true;
            dueNanos = Long.MAX_VALUE;
            long pause = step.run();
            running = false;
            simulation.worker = outer;
            terminated = pause == TERMINATED;
            if (pause != UNTIL_WOKEN) {
                dueNanos = Math.min(dueNanos, nanoTime() + pause);
            }
            return true;
        }

        @Override
        public void wake() {
            dueNanos = 0;
        }

        @Override
        public void awaitTermination() {
            simulation.runUntil(() -> terminated);
        }
    }
}
