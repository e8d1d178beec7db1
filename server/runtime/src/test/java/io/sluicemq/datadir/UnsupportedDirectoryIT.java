package io.sluicemq.datadir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.cluster.storage.MemberFiles;
import io.sluicemq.server.SluiceMQ;
import io.sluicemq.server.SluiceMQBuilder;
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
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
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
        SluiceMQ.builder().config(config).port(0).data(data).start().close();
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

    /** The archive has the directories of a single shard and of a cluster's member, as the previous build wrote them. */
    @ParameterizedTest
    @CsvSource({"shard, true", "member, true", "member, false"})
    void shouldRefuseAPartitionedVirtualHost(String name, boolean hasCatalogFile) throws IOException {
        try (ZipInputStream zip = new ZipInputStream(getClass().getResourceAsStream("partitioned-3.zip"))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                Files.createDirectories(temp.resolve(entry.getName()).getParent());
                Files.copy(zip, temp.resolve(entry.getName()));
            }
        }
        data = temp.resolve(name);
        if (!hasCatalogFile) {
            Files.delete(data.resolve("catalog.json"));
        }
        Path config = Files.writeString(temp.resolve("broker.yaml"), """
                data: %s
                shards: {name: a, secret: the secret of the shards, members: [{name: a, urls: ["amqp://127.0.0.1"]}]}
                """.formatted(data)
                + (name.equals("member") ? "cluster: {node: n, nodes: {n: {host: 127.0.0.1}}}" : ""));

        assertRefused(SluiceMQ.builder().config(config), "the partitioned virtual hosts [jobs]", "export-messages");
        if (name.equals("shard")) {
            // Without a shards section, the usual advice is to delete the catalog, which would hide the partition.
            assertRefused(SluiceMQ.builder(), "the partitioned virtual hosts [jobs]");
        }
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
        assertRefused(SluiceMQ.builder(), MalformedRecordException.EXPORT_ADVICE);
    }

    private void assertRefused(SluiceMQBuilder broker, String... message) throws IOException {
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
