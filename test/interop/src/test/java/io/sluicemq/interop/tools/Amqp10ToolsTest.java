package io.sluicemq.interop.tools;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.server.AddressOptions;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Python and Node.js AMQP 1.0 clients: outcomes, browsing, drain, replies, transactions, and a full address that must
 * not block the session's other links.
 */
@ExtendWith(InteropExtension.class)
@Tag("full")
class Amqp10ToolsTest {

    private static final int LIMIT = 5;

    @TempDir
    Path dir;

    private String script(String name) throws IOException {
        Path script = dir.resolve(name);
        try (InputStream source = Amqp10ToolsTest.class.getResourceAsStream(name)) {
            Files.copy(source, script);
        }
        return script.toString();
    }

    private record Queues(String free, String full, String failing) {

        static Queues of(InteropFixture lab) throws IOException, TimeoutException {
            Queues queues = new Queues(lab.queue(), lab.queue(), lab.queue());
            lab.limit(
                    AddressOptions.match(queues.full).maxSizeMessages(LIMIT).fullPolicy(AddressFullPolicy.BLOCK),
                    AddressOptions.match(queues.failing).maxSizeMessages(LIMIT).fullPolicy(AddressFullPolicy.FAIL));
            return queues;
        }
    }

    @Test
    void shouldServeProtonInPython(InteropFixture lab) throws Exception {
        String python = ExternalClientProcess.pythonWith("proton", "python3-qpid-proton");
        Queues queues = Queues.of(lab);

        String printed = ExternalClientProcess.run("", python, script("proton_client.py"),
                ExternalClientProcess.uri(lab.broker()), queues.free,
                queues.full, queues.failing);

        assertThat(printed).isEqualTo("done\n");
        assertThat(lab.depth(queues.full)).isEqualTo(LIMIT);
    }

    @Test
    void shouldServeRheaOnNode(InteropFixture lab) throws Exception {
        Map<String, String> modules = Map.of("NODE_PATH", NodeClient.RHEA.installed().toString());
        Queues queues = Queues.of(lab);

        ExternalClientProcess tool = lab
                .closing(ExternalClientProcess.start(modules, "", "node", script("rhea_client.js"), lab.broker().host(),
                        Integer.toString(lab.broker().port()), queues.free, queues.full, queues.failing));

        assertThat(tool.join()).isEqualTo("done\n");
        assertThat(lab.depth(queues.full)).isZero();
    }
}
