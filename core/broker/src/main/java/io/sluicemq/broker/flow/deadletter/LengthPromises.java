package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.entry.PromisedMessage;
import io.sluicemq.broker.resource.container.DeadLetterWait;
import io.sluicemq.broker.resource.container.DeadLetterWait.Cause;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Obtains a place for one dead letter at a time under the length limits of all its targets, or of none. Owned by the
 * loop of the source queue.
 *
 * <p>In a {@linkplain DeadLetterWait cycle of waits}, a dead letter may exceed a length limit, as a requeued message may.
 */
@LoopOwned
final class LengthPromises implements DeadLetterWait.Waiter {

    private record FullTarget(QueueProxy target, Runnable waiter) {}

    private final Queue source;
    private final Loop loop;
    private final Runnable resume;
    private @Nullable FullTarget full;

    /** @param resume runs when the wait for a full target has ended, so that a new request may succeed */
    LengthPromises(Queue source, Runnable resume) {
        this.source = source;
        this.loop = source.loop();
        this.resume = resume;
    }

    /** Returns the targets from which a dead letter needs a promise. */
    static List<QueueProxy> limitedOf(List<QueueProxy> targets) {
        return targets.stream().filter(each -> each.queue().options().rejectsOverflow()).toList();
    }

    static void withdraw(Loop here, Message message, List<QueueProxy> targets) {
        for (QueueProxy target : targets) {
            target.run(here, () -> target.queue().withdraw(List.of(new PromisedMessage(message))));
        }
    }

    /**
     * Asks the targets in turn. Either callback may run before this method returns.
     *
     * @param waits whether a refusal begins a wait for that target
     */
    void request(Message message, List<QueueProxy> targets, boolean waits, Runnable onPromised,
            Consumer<QueueProxy> onRefused) {
        new Request(message, targets, waits, onPromised, onRefused).ask(0);
    }

    boolean isWaiting() {
        return full != null;
    }

    void endWait() {
        if (full instanceof FullTarget(QueueProxy target, Runnable waiter)) {
            full = null;
            source.alarm().endWaits(this);
            target.run(loop, () -> target.queue().cancelAwaitCapacity(waiter));
        }
    }

    private void wake() {
        if (isWaiting()) {
            endWait();
            resume.run();
        }
    }

    @Override
    public void onCycleClosed() {
        loop.execute(this::wake);
    }

    /** Returns false if the limit gives way instead. */
    private boolean tryAwait(QueueProxy target, int bodyBytes) {
        DeadLetterWait wait = new DeadLetterWait(this, target.queue(), Cause.LENGTH_LIMIT, true);
        source.alarm().addWaits(List.of(wait));
        if (wait.tryPass(source)) {
            source.alarm().endWaits(this);
            return false;
        }
        Runnable waiter = () -> target.home().loop().send(loop, this::wake);
        full = new FullTarget(target, waiter);
        target.run(loop, () -> target.queue().awaitCapacity(bodyBytes, waiter));
        return true;
    }

    private final class Request {

        private final Message message;
        private final List<QueueProxy> targets;
        private final boolean waits;
        private final Runnable onPromised;
        private final Consumer<QueueProxy> onRefused;

        Request(Message message, List<QueueProxy> targets, boolean waits, Runnable onPromised,
                Consumer<QueueProxy> onRefused) {
            this.message = message;
            this.targets = targets;
            this.waits = waits;
            this.onPromised = onPromised;
            this.onRefused = onRefused;
        }

        void ask(int index) {
            if (index == targets.size()) {
                onPromised.run();
                return;
            }
            QueueProxy target = targets.get(index);
            Loop targetLoop = target.home().loop();
            Runnable task = () -> {
                // The admission of a dead letter with a deleted target routes it again.
                boolean promised = target.queue().isRemoved()
                        || target.queue().promise(List.of(new PromisedMessage(message))) == null;
                targetLoop.send(loop, promised ? () -> ask(index + 1) : () -> onFull(index));
            };
            if (index > 0 && targetLoop == loop) {
                loop.execute(task); // a direct call would recurse once per target
            } else {
                target.run(loop, task);
            }
        }

        private void onFull(int index) {
            QueueProxy target = targets.get(index);
            if (waits && !tryAwait(target, message.bodyBytes())) {
                target.run(loop, () -> {
                    target.queue().promiseBeyondLimit(List.of(new PromisedMessage(message)));
                    target.home().loop().send(loop, () -> ask(index + 1));
                });
                return;
            }
            withdraw(loop, message, targets.subList(0, index));
            onRefused.accept(target);
        }
    }
}
