package io.sluicemq.broker.queue.slowconsumer;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.Message;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.queue.index.SampleQueueMessages;
import io.sluicemq.testkit.ManualLoop;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The age of the oldest message in a paged priority queue. */
class OldestMessageAgeTest {

    private record Read(List<Long> positions, QueueJournal.MessageReadCallback batch) {

        /** Returns one message per publish time, and fails the read if more were requested. */
        void complete(long... publishedMillis) {
            for (long millis : publishedMillis) {
                Message message = SampleQueueMessages.message("q", 1);
                message.published(millis);
                batch.onMessage(message);
            }
            batch.onComplete(publishedMillis.length,
                    publishedMillis.length < positions.size() ? new IOException("on purpose") : null);
        }
    }

    private final List<Read> reads = new ArrayList<>();
    private final ReadyMessages ready = new ReadyMessages(2, 0);
    private final OldestMessageAge ages = new OldestMessageAge(ready, ManualLoop.single(), reading());

    /** Returns a stub that only records reads. */
    private QueueJournal reading() {
        return (QueueJournal) Proxy.newProxyInstance(
                QueueJournal.class.getClassLoader(), new Class<?>[] {QueueJournal.class}, (proxy, method, args) -> {
                    if (!method.getName().equals("read")) {
                        throw new UnsupportedOperationException(method.getName());
                    }
                    List<Long> positions = new ArrayList<>();
                    for (int i = 0; i < (int) args[1]; i++) {
                        positions.add(((long[]) args[0])[i]);
                    }
                    reads.add(new Read(positions, (QueueJournal.MessageReadCallback) args[3]));
                    return null;
                });
    }

    private void addPaged(int level, long position) {
        ready.openPaged(level).append(
                ready.takeSequence(level), position, 100, 0, 1, QueueEntry.NEVER, null);
        ready.addPagedCount(1);
    }

    @Test
    void shouldReadAllHeadsAtOnceAndCacheThem() {
        addPaged(0, 8);
        addPaged(0, 16);
        addPaged(2, 24);
        assertThat(ages.oldestReadyMillis()).as("treated as new").isEqualTo(Long.MAX_VALUE);
        assertThat(ages.oldestReadyMillis()).isEqualTo(Long.MAX_VALUE);
        assertThat(reads).as("one read at a time").hasSize(1);
        assertThat(reads.getFirst().positions).containsExactly(8L, 24L);
        reads.getFirst().complete(500, 300);

        assertThat(ages.oldestReadyMillis()).isEqualTo(300);
        assertThat(ages.oldestReadyMillis()).isEqualTo(300);
        ready.paged(2).removeFirst();
        assertThat(ages.oldestReadyMillis()).isEqualTo(500);
        assertThat(reads).hasSize(1);

        ready.paged(0).removeFirst();
        assertThat(ages.oldestReadyMillis()).isEqualTo(Long.MAX_VALUE);
        reads.get(1).complete(700);
        assertThat(ages.oldestReadyMillis()).isEqualTo(700);
    }

    @Test
    void shouldReadTheOtherHeadsWhenOneIsUnreadable() {
        addPaged(0, 8);
        addPaged(1, 16);
        addPaged(2, 24);
        ages.oldestReadyMillis();
        reads.getFirst().complete(500);
        assertThat(ages.oldestReadyMillis()).isEqualTo(500);
        assertThat(reads.get(1).positions).as("the failed read is retried last").containsExactly(24L, 16L);
        reads.get(1).complete(300);
        assertThat(ages.oldestReadyMillis()).isEqualTo(300);
        assertThat(reads.get(2).positions).containsExactly(16L);
    }

    @ParameterizedTest
    @ValueSource(longs = {-3_600_000, 3_600_000})
    void shouldNotCountAStepOfTheWallClock(long step) {
        ManualLoop loop = ManualLoop.single();
        OldestMessageAge stepped = new OldestMessageAge(ready, loop, reading());
        long before = loop.currentTimeMillis();
        loop.advance(TimeUnit.SECONDS.toNanos(2));
        loop.loops().stepWallClock(step);
        long after = loop.currentTimeMillis();
        loop.advance(TimeUnit.SECONDS.toNanos(1));

        assertThat(stepped.ageMillis(before)).isEqualTo(3000);
        assertThat(stepped.ageMillis(after)).isEqualTo(1000);
    }
}
