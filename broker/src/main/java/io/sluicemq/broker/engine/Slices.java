package io.sluicemq.broker.engine;

import io.sluicemq.base.Loop;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/** Queries loop-owned state from any thread, one batch per iteration so that message traffic is not delayed. */
final class Slices {

    /** Batch sizes by kind of item. A batch of queues takes a few hundred microseconds. */
    static final int QUEUES = 256;

    static final int CONNECTIONS = 16;

    static final int CONSUMERS = 256;

    private Slices() {}

    static <T> CompletableFuture<T> ask(Loop loop, Supplier<T> question) {
        CompletableFuture<T> answer = new CompletableFuture<>();
        loop.execute(() -> {
            try {
                answer.complete(question.get());
            } catch (RuntimeException | Error e) {
                answer.completeExceptionally(e);
            }
        });
        return answer;
    }

    /** Queries items owned by {@code loop} and returns the non-null results in order. */
    static <S, T> CompletableFuture<List<T>> ask(Loop loop, List<S> things, int slice, Function<S, T> question) {
        if (things.isEmpty()) {
            return CompletableFuture.completedFuture(List.of());
        }
        Walk<S, T> walk = new Walk<>(loop, things, slice, question);
        loop.execute(walk);
        return walk.answers;
    }

    /** Isolates a query: on failure, returns null and rethrows in a separate task on the loop. */
    static <T> T guarded(Loop loop, Supplier<T> question) {
        try {
            return question.get();
        } catch (RuntimeException e) {
            loop.execute(() -> {
                throw e;
            });
        } catch (Error e) {
            loop.execute(() -> {
                throw e;
            });
        }
        return null;
    }

    static <T> CompletableFuture<List<T>> joined(Collection<CompletableFuture<List<T>>> parts) {
        return CompletableFuture.allOf(parts.toArray(CompletableFuture<?>[]::new)).thenApply(all -> {
            List<T> sum = new ArrayList<>();
            parts.forEach(part -> sum.addAll(part.resultNow()));
            return sum;
        });
    }

    private static final class Walk<S, T> implements Runnable {

        private final Loop loop;
        private final List<S> things;
        private final int slice;
        private final Function<S, T> question;
        private final List<T> found = new ArrayList<>();
        private final CompletableFuture<List<T>> answers = new CompletableFuture<>();
        private int next;

        Walk(Loop loop, List<S> things, int slice, Function<S, T> question) {
            this.loop = loop;
            this.things = things;
            this.slice = slice;
            this.question = question;
        }

        @Override
        public void run() {
            try {
                int end = Math.min(things.size(), next + slice);
                for (; next < end; next++) {
                    T answer = question.apply(things.get(next));
                    if (answer != null) {
                        found.add(answer);
                    }
                }
            } catch (RuntimeException | Error e) {
                answers.completeExceptionally(e);
                return;
            }
            if (next < things.size()) {
                loop.execute(this);
            } else {
                answers.complete(found);
            }
        }
    }
}
