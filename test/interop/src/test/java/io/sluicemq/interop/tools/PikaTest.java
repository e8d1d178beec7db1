package io.sluicemq.interop.tools;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A client in Python. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class PikaTest {

    static String python() {
        return ExternalClientProcess.pythonWith("pika", "python3-pika");
    }

    @Test
    @Spec({"0-9-1 basic.publish", "0-9-1 basic.consume", "0-9-1 tx.commit", "RabbitMQ publisher confirms",
        "RabbitMQ direct reply-to"})
    void shouldServeAnApplicationInPython(InteropFixture lab, @TempDir Path dir) throws Exception {
        String python = python();
        Path script = dir.resolve("pika_client.py");
        try (InputStream source = PikaTest.class.getResourceAsStream("pika_client.py")) {
            Files.copy(source, script);
        }
        assertThat(ExternalClientProcess.run("", python, script.toString(), ExternalClientProcess.uri(lab.broker())))
                .isEqualTo("done\n");
    }
}
