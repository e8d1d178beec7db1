package io.sluicemq.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Rules that can be checked only in source code. */
class SourceConventionsTest {

    /** A pool of its own would have no holder and no metric. The two exceptions report theirs as resources. */
    @Test
    void shouldTakeEverySlotOfManagementFromAShare() {
        Pattern pool = Pattern
                .compile("new (Semaphore|ResourceLedger|ThreadPoolExecutor|\\w*BlockingQueue)\\b|newFixedThreadPool");
        assertThat(SourceTree.sources("admin/http", "src/main/java"))
                .filteredOn(file -> pool.matcher(SourceTree.read(file)).find())
                .extracting(file -> file.getFileName().toString())
                .containsExactlyInAnyOrder("ManagementShares.java", "HttpConnectionLimiter.java");
    }
}
