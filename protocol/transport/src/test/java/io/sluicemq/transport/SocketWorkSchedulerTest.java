package io.sluicemq.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.resource.Holder;
import io.sluicemq.testkit.ManualLoop;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SocketWorkSchedulerTest {
    private final ManualLoop loop = ManualLoop.single();
    private final SocketWorkScheduler<Holder> scheduler = new SocketWorkScheduler<>(loop, Duration.ofMillis(50));
    private final List<String> steps = new ArrayList<>();

    private void submit(String source) {
        scheduler.submit(Holder.source(source), () -> {
            steps.add(source);
            loop.loops().passTime(TimeUnit.MILLISECONDS.toNanos(1));
        });
    }

    @Test
    void shouldBoundEachIterationAndAlternateBetweenSources() {
        loop.execute(() -> {
            for (int i = 0; i < 100; i++) {
                submit("flood");
            }
            for (int i = 0; i < 100; i++) {
                submit("other" + i);
            }
        });
        while (loop.isReady()) {
            int before = steps.size();
            loop.runIteration();
            assertThat(steps.size() - before).isLessThanOrEqualTo(4);
        }

        assertThat(steps).hasSize(200);
        assertThat(steps.indexOf("other0")).isEqualTo(5);
    }
}
