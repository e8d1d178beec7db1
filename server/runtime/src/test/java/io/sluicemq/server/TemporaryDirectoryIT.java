package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** The directory of a broker without the setting {@code data}. */
@Isolated
class TemporaryDirectoryIT {
    private static final String PROPERTY = "java.io.tmpdir";

    @TempDir
    Path parent;

    private String original;

    @BeforeEach
    void redirect() {
        original = System.setProperty(PROPERTY, parent.toString());
    }

    @AfterEach
    void restore() {
        System.setProperty(PROPERTY, original);
    }

    @Test
    void shouldExistOnlyWhileTheBrokerRuns() {
        try (InternalBroker broker = InternalBroker.builder().port(0).start()) {
            assertThat(broker.data()).isEmpty();
            assertThat(parent).isDirectoryContaining("glob:**/sluicemq-journal-*");
        }
        assertThat(parent).isEmptyDirectory();
    }

    @Test
    void shouldBeDeletedAfterAFailedStart() throws Exception {
        try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            assertThatThrownBy(InternalBroker.builder().port(taken.getLocalPort())::start)
                    .hasMessageContaining("in use");
        }
        assertThat(parent).isEmptyDirectory();
    }

    @Test
    void shouldNameTheRemedyIfItCannotBeCreated() throws Exception {
        Files.delete(parent);
        assertThatThrownBy(InternalBroker.builder().port(0)::start)
                .isInstanceOf(StartupException.class)
                .hasMessageContainingAll(parent.toString(), "set data", PROPERTY);
    }
}
