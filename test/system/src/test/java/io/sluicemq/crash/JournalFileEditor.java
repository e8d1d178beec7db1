package io.sluicemq.crash;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/** Inspects and corrupts the journal files of a stopped broker. */
final class JournalFileEditor {

    private static final int HEADER_BYTES = 4096;
    /** In these tests, only message bodies contain this many consecutive non-zero bytes. */
    private static final int BODY_RUN_BYTES = 50;
    private static final String CHECKPOINT = "checkpoint-";

    private final Path dir;

    JournalFileEditor(Path data) {
        this.dir = data.resolve("log");
    }

    Path path() {
        return dir;
    }

    /** Returns the last segment with records, skipping a preallocated one. */
    Path lastSegment() throws IOException {
        List<Path> segments;
        try (Stream<Path> files = Files.list(dir)) {
            segments = files.filter(file -> file.toString().endsWith(".log")).sorted().toList();
        }
        for (Path segment : segments.reversed()) {
            if (end(segment) > HEADER_BYTES) {
                return segment;
            }
        }
        throw new IOException("no segment with records in " + dir + ": " + segments);
    }

    /** Returns the offset after the last non-zero byte; 4096 for an empty segment. */
    long end(Path segment) throws IOException {
        byte[] bytes = Files.readAllBytes(segment);
        int end = bytes.length;
        while (end > HEADER_BYTES && bytes[end - 1] == 0) {
            end--;
        }
        return Math.min(end, bytes.length);
    }

    /** Returns the offset in a segment at which recovery starts to replay. */
    long replayedFrom(Path segment) throws IOException {
        long start = Long.parseLong(segment.getFileName().toString().replace(".log", ""), 16);
        try (Stream<Path> files = Files.list(dir)) {
            long checkpoint = files.map(file -> file.getFileName().toString())
                    .filter(name -> name.matches(CHECKPOINT + "[0-9a-f]{16}"))
                    .mapToLong(name -> Long.parseLong(name.substring(CHECKPOINT.length()), 16))
                    .max()
                    .orElse(0);
            return Math.max(HEADER_BYTES, checkpoint - start);
        }
    }

    /** Returns the next offset inside a message body; padding between records is not checksummed. */
    long withinABody(Path segment, long from) throws IOException {
        byte[] bytes = Files.readAllBytes(segment);
        int run = 0;
        for (int at = (int) from; at < bytes.length; at++) {
            run = bytes[at] == 0 ? 0 : run + 1;
            if (run == BODY_RUN_BYTES) {
                return at;
            }
        }
        throw new IOException("no body behind offset " + from + " of " + segment);
    }

    void flip(Path segment, long offset) throws IOException {
        try (FileChannel channel = FileChannel.open(segment, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            ByteBuffer one = ByteBuffer.allocate(1);
            channel.read(one, offset);
            one.flip();
            channel.write(ByteBuffer.wrap(new byte[] {(byte) (one.get() ^ 0x55)}), offset);
        }
    }

    void write(Path segment, long offset, byte[] bytes) throws IOException {
        try (FileChannel channel = FileChannel.open(segment, StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.wrap(bytes), offset);
        }
    }

    void truncate(Path segment, long size) throws IOException {
        try (FileChannel channel = FileChannel.open(segment, StandardOpenOption.WRITE)) {
            channel.truncate(size);
        }
    }

    /** Returns a checksum for each file. */
    Map<String, Long> contents() throws IOException {
        Map<String, Long> contents = new TreeMap<>();
        try (Stream<Path> files = Files.list(dir)) {
            for (Path file : files.toList()) {
                CRC32C checksum = new CRC32C();
                checksum.update(Files.readAllBytes(file));
                contents.put(file.getFileName().toString(), checksum.getValue() << 32 ^ Files.size(file));
            }
        }
        return contents;
    }
}
