package io.sluicemq.crash;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;

/** The ZIP files in which the repository keeps the data directories of a release. */
public final class DirectoryArchive {

    private DirectoryArchive() {}

    /** Archives the named files and directories of {@code root}, without lock files and sockets. */
    public static void pack(Path root, List<String> names, Path archive) throws IOException {
        try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(archive))) {
            zip.setLevel(Deflater.BEST_COMPRESSION);
            for (String name : names) {
                try (Stream<Path> files = Files.walk(root.resolve(name))) {
                    for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
                        if (!file.toString().endsWith(".lock")) {
                            zip.putNextEntry(new ZipEntry(root.relativize(file).toString()));
                            Files.copy(file, zip);
                        }
                    }
                }
            }
        }
    }

    public static void unpack(Path archive, Path root) throws IOException {
        try (ZipInputStream zip = new ZipInputStream(Files.newInputStream(archive))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                Path file = root.resolve(entry.getName());
                Files.createDirectories(file.getParent());
                Files.copy(zip, file);
            }
        }
    }
}
