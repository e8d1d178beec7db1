package io.sluicemq.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sluicemq.testkit.Checkout;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class BrokerProcessTest {

    /** The launcher omits its heap options for a user who sets a heap size, but a test's size must not remove them. */
    @Test
    void shouldUseTheLaunchersOptionsWithTheTestsHeapSize() throws Exception {
        List<String> launcher = Checkout.launcherJvmOptions();

        assertThat(launcher).contains("-Dsluicemq.trimHeap=true", "-XX:+ExitOnOutOfMemoryError");
        assertThat(BrokerProcess.serveCommand()).containsSequence(launcher).contains("-Xmx256m");
        assertThat(BrokerJvm.probedCommand(List.of("-Xmx96m"))).containsSequence(launcher).contains("-Xmx96m");
    }

    /** The last value of a system property applies. */
    @Test
    void shouldDetectLeaksAlthoughTheLauncherDoesNot() throws Exception {
        for (List<String> command : List.of(BrokerProcess.serveCommand(), BrokerJvm.probedCommand(List.of()))) {
            assertThat(command).filteredOn(each -> each.startsWith("-Dio.netty.leakDetection.level="))
                    .last().isEqualTo("-Dio.netty.leakDetection.level=simple");
        }
    }

    /** By default, a JVM ignores a cache that it cannot use, and the build only becomes slower. */
    @Test
    void shouldStartFromTheSharedCache() throws Exception {
        assumeTrue(BrokerJvm.PACKAGED, "an AOT cache needs JARs");

        try (BrokerProcess broker = BrokerProcess.probed(96).jvmOptions("-XX:AOTMode=on").start()) {
            assertThat(broker.jvm().log()).doesNotContain("ERROR");
            assertThat(broker.liveHeapBytes()).isBetween(1L << 20, 32L << 20);
        }
    }
}
