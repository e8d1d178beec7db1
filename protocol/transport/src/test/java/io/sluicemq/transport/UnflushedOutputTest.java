package io.sluicemq.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.resource.Holder;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class UnflushedOutputTest {

    private static final int SOCKETS = 30;
    private static final int CHUNK_BYTES = 64 << 10;

    private final ManualLoop loop = ManualLoop.single();
    private final UnflushedOutput unflushed = new UnflushedOutput(loop, Long.MAX_VALUE);
    private final List<String> flushed = new ArrayList<>();

    private void flushEncrypted(String user, long nanos) {
        flushEncrypted(user, user, CHUNK_BYTES, nanos);
    }

    private void flushEncrypted(String name, String user, long bytes, long nanos) {
        unflushed.flushInTurn(Holder.virtualHost("/").user(user), bytes, true, () -> {
            flushed.add(name);
            loop.loops().passTime(nanos);
            unflushed.chargeEncryption(nanos);
        });
    }

    @Test
    void shouldFlushAFewSocketsInTurnsOnceTheirEncryptionIsSlow() {
        loop.run(() -> {
            for (int i = 0; i < SOCKETS; i++) {
                flushEncrypted("greedy", MILLISECONDS.toNanos(3));
            }
            flushEncrypted("bystander", 0);
            unflushed.flushInTurn(Holder.virtualHost("/").user("greedy"), CHUNK_BYTES, false,
                    () -> flushed.add("plain"));
        });

        assertThat(flushed).hasSize(4).endsWith("plain");
        loop.runAll();
        assertThat(flushed).hasSize(SOCKETS + 2);
        assertThat(flushed.indexOf("bystander")).isEqualTo(5);
        assertThat(unflushed.limitsEncryption()).isFalse();
    }

    @Test
    void shouldLetASmallFlushOvertakeTheLargeOnesOfItsUser() {
        loop.run(() -> {
            for (int i = 0; i < SOCKETS; i++) {
                flushEncrypted("greedy", MILLISECONDS.toNanos(3));
            }
            flushEncrypted("response", "greedy", 20, 0);
        });
        loop.runAll();

        assertThat(flushed.indexOf("response")).isEqualTo(3);
    }

    @Test
    void shouldNotAddUpTheEncryptionOfSeveralIterations() {
        for (int i = 1; i <= 100; i++) {
            loop.run(() -> flushEncrypted("steady", MILLISECONDS.toNanos(1) / 2));

            assertThat(flushed).hasSize(i);
            assertThat(unflushed.limitsEncryption()).isFalse();
        }
    }
}
