package io.sluicemq.datadir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.cluster.storage.MemberFiles;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.server.InternalBrokerBuilder;
import io.sluicemq.server.StartupException;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The broker and every offline command refuse a directory of an unreleased build, and write nothing to it. */
class UnsupportedDirectoryIT {

    @TempDir
    Path temp;

    private Path data;

    @BeforeEach
    void createDirectory() throws IOException {
        data = temp.resolve("data");
        Path config = Files.writeString(temp.resolve("broker.yaml"), "storage: {segment-size: 1MiB}");
        InternalBroker.builder().config(config).port(0).data(data).start().close();
        Files.delete(data.resolve("sluicemq.lock"));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void shouldRefuseAnOlderFormat(int format) throws IOException {
        writeFormat(format);

        assertRefused();
    }

    @Test
    void shouldRefuseAShardWithoutACatalog() throws IOException {
        Files.writeString(data.resolve("shards.json"), "{}");

        assertRefused();
    }

    @Test
    void shouldRefuseAMemberOfAClusterThatWritesAnOlderVersion() throws IOException {
        makeMember(recordVersion(2));

        assertRefused();
    }

    @Test
    void shouldRefuseAMemberOfAClusterThatStoresNoVersion() throws IOException {
        makeMember(Map.of("settings.json", new byte[0]));

        assertRefused();
    }

    @Test
    void shouldAcceptAnOlderMemberWhoseClusterHasRaisedItsVersion() throws Exception {
        writeFormat(1);
        makeMember(recordVersion(3));

        DataDirectory.open(data).close();
    }

    private static Map<String, byte[]> recordVersion(int version) {
        return Map.of("record-version", ByteBuffer.allocate(Integer.BYTES).putInt(version).array());
    }

    private void makeMember(Map<String, byte[]> documents) throws IOException {
        MemberFiles files = new MemberFiles(data);
        Files.createDirectory(files.cluster());
        files.createReplica(documents);
    }

    private void writeFormat(int format) throws IOException {
        Files.writeString(data.resolve("sluicemq.format"), "sluicemq data folder, format " + format + "\n");
    }

    private void assertRefused() throws IOException {
        assertRefused(InternalBroker.builder(), MalformedRecordException.EXPORT_ADVICE);
    }

    private void assertRefused(InternalBrokerBuilder broker, String... message) throws IOException {
        Map<Path, String> before = fingerprints();

        assertThatThrownBy(() -> broker.port(0).data(data).start().close())
                .isInstanceOf(StartupException.class).hasMessageContainingAll(message);
        for (ToIntFunction<PrintWriter> command : List.<ToIntFunction<PrintWriter>>of(
                out -> DataDirectoryBackup.run(data, temp.resolve("backup"), null, true, out, out),
                out -> DataDirectoryRepair.run(data, false, null, out, out),
                out -> DataDirectoryRepair.run(data, true, null, out, out),
                out -> DataDirectoryInspector.verify(data, out, out))) {
            StringWriter output = new StringWriter();
            assertThat(command.applyAsInt(new PrintWriter(output))).isEqualTo(2);
            assertThat(output.toString()).contains(message);
        }

        assertThat(fingerprints()).isEqualTo(before);
    }

    private Map<Path, String> fingerprints() throws IOException {
        Map<Path, String> all = new TreeMap<>();
        try (Stream<Path> files = Files.walk(temp)) {
            for (Path file : files.toList()) {
                all.put(file, Files.getLastModifiedTime(file) + " "
                        + (Files.isRegularFile(file) ? Arrays.hashCode(Files.readAllBytes(file)) : 0));
            }
        }
        return all;
    }
}
