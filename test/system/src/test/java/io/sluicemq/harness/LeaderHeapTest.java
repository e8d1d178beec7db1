package io.sluicemq.harness;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.GarbageCollectionNotificationInfo;
import io.sluicemq.server.HeapTrimmer;
import io.sluicemq.server.HeapTrimmer.Role;
import io.sluicemq.testkit.Checkout;
import io.sluicemq.testkit.ChildJvm;
import io.sluicemq.testkit.TestDeadline;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.LongPredicate;
import javax.management.NotificationEmitter;
import javax.management.openmbean.CompositeData;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs {@link HeapTrimmer} with the launcher's options, because it depends on the heuristics of G1. */
@Tag("full")
class LeaderHeapTest {

    @Test
    void shouldGrowTheHeapOfALeaderAndShrinkItAfterwards() throws Exception {
        List<String> options = new ArrayList<>(Checkout.launcherJvmOptions());
        // With a ratio of 1, G1 does not grow the heap because of the time that it spends collecting.
        options.addAll(List.of("-Xmx1g", "-XX:+UseG1GC", "-XX:ActiveProcessorCount=2", "-XX:GCTimeRatio=1"));
        List<String> command = ChildJvm.command(options, System.getProperty("java.class.path"), Leader.class);
        Path log = ChildJvm.newLog();

        try (ChildJvm jvm = ChildJvm.start(new ProcessBuilder(command), log)) {
            assertThat(jvm.awaitExit(TestDeadline.DURATION)).as(jvm.log()).isTrue();
            assertThat(jvm.exitCode()).as(jvm.log()).isZero();
        }
    }

    /** Allocates only while the trimmer is idle, because G1 cannot release the regions that fill during a cycle. */
    static final class Leader {
        /** The trimmer sizes the heap in percent of the live data, of which a node has about this much. */
        static final byte[][] LIVE = new byte[20 << 10][1024];

        static volatile byte[] garbage;

        /** The size of the heap after the trimmer has handled the collection with this number. */
        private record Sample(long collection, long heapMebibytes) {}

        private final GarbageCollectorMXBean collector = ManagementFactory.getGarbageCollectorMXBeans().stream()
                .filter(each -> each.getName().equals("G1 Young Generation")).findAny().orElseThrow();
        private final BlockingQueue<Sample> samples = new LinkedBlockingQueue<>();
        private long sampledCollection;

        public static void main(String[] arguments) throws InterruptedException {
            // The leader comes first, because a follower's heap can already reach 144 MiB and need no growth.
            HeapTrimmer.setRole(Role.LEADER);
            HeapTrimmer.install();
            Leader node = new Leader();
            node.startSampling();
            node.allocateUntil(Role.LEADER, heapMebibytes -> heapMebibytes >= 144);
            node.allocateUntil(Role.FOLLOWER, heapMebibytes -> heapMebibytes < 144);
            node.allocateUntil(Role.FOLLOWER, heapMebibytes -> heapMebibytes >= 96);
            node.allocateUntil(Role.LEADER, heapMebibytes -> heapMebibytes >= 144);
        }

        /** The JVM calls the listeners in the order of their registration, so this one runs after the trimmer. */
        private void startSampling() {
            ((NotificationEmitter) collector).addNotificationListener((notification, _) -> {
                CompositeData details = (CompositeData) notification.getUserData();
                long collection = GarbageCollectionNotificationInfo.from(details).getGcInfo().getId();
                samples.add(new Sample(collection, Runtime.getRuntime().totalMemory() >> 20));
            }, null, null);
            sampledCollection = collector.getCollectionCount();
        }

        private void allocateUntil(Role role, LongPredicate condition) throws InterruptedException {
            HeapTrimmer.setRole(role);
            Sample sample;
            do {
                while (collector.getCollectionCount() == sampledCollection) {
                    garbage = new byte[1024];
                }
                sample = samples.take();
                sampledCollection = sample.collection;
            } while (!condition.test(sample.heapMebibytes));
            System.err.println(role + " has " + sample.heapMebibytes + " MiB.");
        }
    }
}
