package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.store.JournalOptions;
import io.sluicemq.store.JournalReadCallback;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The limit on one loop's concurrent journal reads. */
@Tag("full")
class JournalReadLimitTest {

    private final JournaledTestBroker broker = JournaledTestBroker.open(
            new JournaledTestBroker.Setup(1, JournalOptions.defaults().withReads(1, 2, 64 << 10, 16 << 10)));
    private final BrokerJournal journal = broker.engine.context(0).storage().journal();
    private final List<String> done = new ArrayList<>();

    @Test
    void shouldQueueReadsStartedByACompletingRead() {
        long[] position = new long[1];
        broker.loops.get(0).run(() -> position[0] = journal.append(
                TestBroker.persistent("", "q", "x"), new long[] {1}));

        broker.loops.get(0).run(() -> {
            journal.read(position, 1, batch("first", () -> {
                journal.read(position, 1, batch("third", () -> {}));
                journal.read(position, 1, batch("fourth", () -> {}));
                journal.read(position, 1, batch("fifth", () -> {}));
            }));
            journal.read(position, 1, batch("second", () -> {}));
        });
        broker.settle();

        assertThat(done).containsExactly("first", "second", "third", "fourth", "fifth");
    }

    private JournalReadCallback batch(String name, Runnable then) {
        return new JournalReadCallback() {
            @Override
            public void onRecord(long position, int type, ByteBuffer payload) {
                // The content is irrelevant.
            }

            @Override
            public void onComplete(int records, IOException failure) {
                assertThat(failure).isNull();
                assertThat(records).isOne();
                done.add(name);
                then.run();
            }
        };
    }
}
