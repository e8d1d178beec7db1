package io.sluicemq.test.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.Keys;

/** An operator moves a virtual host and drains a shard in a browser. */
@Tag("full")
class ShardsPageTest {

    private final ConsoleDriver browser = new ConsoleDriver();

    @TempDir
    Path directory;

    @AfterEach
    void stop() {
        browser.close();
    }

    private InternalBroker start(String name, int port, String members) throws IOException {
        Path file = Files.writeString(directory.resolve(name + ".yaml"), """
                http: {enabled: true, port: 0}
                storage: {segment-size: 1MiB}
                shards: {name: %s, secret: the secret of the shards, members: [%s]}
                """.formatted(name, members));
        return InternalBroker.builder().config(file).port(port).ioThreads(1).data(directory.resolve(name)).start();
    }

    private static void until(Callable<Boolean> condition) {
        await().until(condition);
    }

    private void previewAndStart(String button, String field, String preview) {
        browser.click(button);
        browser.fill(field, "b");
        browser.click("Preview");
        until(() -> browser.text().contains(preview));
        browser.click("Start");
        // The broker and the polls can show the result before the response closes the dialog.
        until(() -> browser.eval("!document.querySelector('dialog')").asBoolean());
    }

    @Test
    void shouldMoveAndDrainAfterAPreview() throws Exception {
        int[] ports = {FreePorts.next(), FreePorts.next()};
        String members = "{name: a, urls: ['amqp://127.0.0.1:%d']}, {name: b, urls: ['amqp://127.0.0.1:%d']}"
                .formatted(ports[0], ports[1]);
        try (InternalBroker b = start("b", ports[1], members); InternalBroker a = start("a", ports[0], members)) {
            until(() -> a.shardAdmin().orElseThrow().view().refusal("/") == null);
            until(() -> a.shardAdmin().orElseThrow().moves().previewMove("/", "b", false).get().refusal() == null);
            browser.open(a.httpUri().orElseThrow() + "#/shards");
            browser.use("document.querySelector('[name=name]')", "focus()");
            browser.type("guest" + Keys.TAB + "guest" + Keys.ENTER);

            previewAndStart("Move virtual host…", "to", "/ moves to shard b with 0 messages");
            until(() -> b.shardAdmin().orElseThrow().view().refusal("/") == null);
            until(() -> a.shardAdmin().orElseThrow().moves().previewMove("/", "a", false).get().refusal() == null);
            previewAndStart("Drain shard…", "shard", "/ moves to shard a");
            until(() -> browser.text().contains("drained"));
            browser.use("document.querySelector('[aria-label^=\"Stop the drain\"]')", "click()");
            browser.click("Stop");

            until(() -> !browser.text().contains("drained"));
            assertThat(a.shardAdmin().orElseThrow().moves().drainStatus("b").get().requested()).isFalse();
            assertThat(browser.drainErrors()).isEmpty();
        }
    }
}
