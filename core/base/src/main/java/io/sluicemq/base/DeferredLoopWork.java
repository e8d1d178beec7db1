package io.sluicemq.base;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The work deferred to the end of an event loop iteration: one batch per target loop, and the end-of-iteration hooks.
 * Used by all {@link Loop} implementations.
 *
 * <p>Invariant: while work is pending, exactly one call to {@link #end} has been requested.
 */
@LoopOwned
public final class DeferredLoopWork {

    /** Passes the batches to their loops. */
    @FunctionalInterface
    public interface BatchSender {
        /** Queues each batch as a task of its loop. */
        BatchSender QUEUED = (target, batch, _) -> target.execute(batch);

        /** Has {@code batch}, which contains {@code size} items, run on {@code target} after the sender's earlier tasks. */
        void send(Loop target, Runnable batch, int size);
    }

    private final Loop loop;
    private final Runnable requestEnd;
    private final Consumer<Runnable> guard;
    private final BatchSender sender;
    private final List<@Nullable Batch> batches = new ArrayList<>();
    private List<Runnable> hooks = new ArrayList<>();
    private List<Runnable> spareHooks = new ArrayList<>();
    private boolean endRequested;

    /** Creates the state for {@code loop}; {@code requestEnd} must schedule {@link #end} after the current work. */
    public DeferredLoopWork(Loop loop, Runnable requestEnd, Consumer<Runnable> guard, BatchSender sender) {
        this.loop = loop;
        this.requestEnd = requestEnd;
        this.sender = sender;
        this.guard = guard;
    }

    /** Implements {@link Loop#send} for a target other than the owning loop. */
    public void send(Loop target, Runnable item) {
        int index = target.index();
        while (batches.size() <= index) {
            batches.add(null);
        }
        Batch batch = batches.get(index);
        if (batch == null) {
            batch = new Batch(target, guard);
            batches.set(index, batch);
            requestEnd();
        }
        batch.add(item);
    }

    /** Implements {@link Loop#atIterationEnd}. */
    public void atEnd(Runnable hook) {
        hooks.add(hook);
        requestEnd();
    }

    /** Runs the hooks, then submits each batch to its target loop. */
    public void end() {
        // The batches that the hooks start are sent below, so only further hooks need another iteration.
        endRequested = true;
        try {
            runHooks();
            sendBatches();
        } finally {
            endRequested = false;
        }
        if (!hooks.isEmpty()) {
            requestEnd();
        }
    }

    private void runHooks() {
        List<Runnable> due = hooks;
        hooks = spareHooks;
        for (int i = 0; i < due.size(); i++) {
            guard.accept(due.get(i));
        }
        due.clear();
        spareHooks = due;
    }

    private void sendBatches() {
        for (int i = 0; i < batches.size(); i++) {
            Batch batch = batches.get(i);
            if (batch != null) {
                batches.set(i, null);
                sender.send(batch.target, batch, batch.size);
            }
        }
    }

    private void requestEnd() {
        if (!endRequested) {
            assert loop.isCurrent() : "loop iteration accessed from another thread";
            endRequested = true;
            requestEnd.run();
        }
    }

    /** One iteration's tasks for one target loop. Filled by the sender, run once by the target. */
    private static final class Batch implements Runnable {

        private final Loop target;
        private final Consumer<Runnable> guard;
        private Runnable[] items = new Runnable[16];
        private int size;

        Batch(Loop target, Consumer<Runnable> guard) {
            this.target = target;
            this.guard = guard;
        }

        void add(Runnable item) {
            if (size == items.length) {
                items = Arrays.copyOf(items, size * 2);
            }
            items[size++] = item;
        }

        @Override
        public void run() {
            for (int i = 0; i < size; i++) {
                guard.accept(items[i]);
            }
        }
    }
}
