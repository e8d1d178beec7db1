package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.metadata.store.DocumentStore;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class SettingsDocumentsIT {

    @Test
    void shouldNotWriteToTheDataDirectoryAfterTheBrokerHasStopped(@TempDir Path data) {
        DocumentStore documents;
        try (InternalBroker broker = InternalBroker.builder().port(0).data(data).start()) {
            documents = broker.documents();
            documents.put("document.json", "in time");
        }

        assertThatThrownBy(() -> documents.put("document.json", "late")).hasMessageContaining("has been stopped");
        assertThat(data.resolve("document.json")).hasContent("in time");
    }
}
