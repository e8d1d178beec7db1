package io.sluicemq.crash;

import io.sluicemq.testkit.FileTrees;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/** The files of a data directory by relative path, with a record parser that shares no code with the broker's. */
record DirectoryImage(NavigableMap<String, byte[]> files) {

    static final int MESSAGE = 1;
    static final int BODY = 2;
    static final int COMMIT = 3;
    static final int TOPOLOGY = 5;
    static final int CHUNK = 13;
    static final int INDEX_BLOCK = 15;
    static final int MIRROR = 251;
    static final int MOVED = 252;
    static final int MARK = 253;

    private static final int HEADER_BYTES = 12;
    private static final int BODY_PREFIX_BYTES = 128;
    private static final int POLL_MILLIS = 20;

    /**
     * @param syncedOffset how far the file was synced when the record was written
     * @param messageId -1 unless the record holds a {@link VerifiableBody} or a part of one
     * @param chunk whether it is a chunk of a body, or a copy of one
     */
    record StoredRecord(String file, int offset, int end, int type, int syncedOffset, long messageId, boolean chunk) {}

    /** Omits the lock file, because closing it would release this process's lock. */
    static DirectoryImage read(Path data) throws IOException {
        NavigableMap<String, byte[]> files = new TreeMap<>();
        for (Path directory : List.of(data, data.resolve("log"))) {
            try (Stream<Path> listing = Files.list(directory)) {
                for (Path file : listing.filter(Files::isRegularFile).toList()) {
                    try {
                        if (!file.endsWith("sluicemq.lock")) {
                            files.put(data.relativize(file).toString(), Files.readAllBytes(file));
                        }
                    } catch (NoSuchFileException e) {
                        return read(data); // a running broker deleted it
                    }
                }
            }
        }
        return new DirectoryImage(files);
    }

    /** Waits until a running broker has written its idle marker, and returns what {@code kill -9} would leave. */
    static DirectoryImage readWhenIdle(Path data) throws IOException, InterruptedException, TimeoutException {
        long deadline = System.nanoTime() + TestDeadline.NANOS;
        while (System.nanoTime() - deadline < 0) {
            DirectoryImage image = read(data);
            if (image.hasSameContent(read(data)) && image.records().getLast().type() == MARK) {
                return image;
            }
            Thread.sleep(POLL_MILLIS);
        }
        throw new TimeoutException("the journal in " + data + " does not become idle");
    }

    boolean hasSameContent(DirectoryImage other) {
        return files.keySet().equals(other.files.keySet())
                && files.keySet().stream().allMatch(name -> Arrays.equals(files.get(name), other.files.get(name)));
    }

    /** Returns a copy in which one file has other content, or is absent if {@code content} is null. */
    DirectoryImage with(String file, byte[] content) {
        NavigableMap<String, byte[]> copy = new TreeMap<>(files);
        copy.compute(file, (name, before) -> content);
        return new DirectoryImage(copy);
    }

    /** Replaces the directory. */
    void writeTo(Path data) throws IOException {
        FileTrees.delete(data);
        Files.createDirectories(data.resolve("log"));
        for (Map.Entry<String, byte[]> file : files.entrySet()) {
            Files.write(data.resolve(file.getKey()), file.getValue());
        }
    }

    List<String> segments() {
        return files.keySet().stream().filter(name -> name.endsWith(".log")).toList();
    }

    boolean isRecycled(String file) {
        return file.endsWith(".log") && files.get(file) instanceof byte[] content && isRecycled(content);
    }

    static boolean isRecycled(byte[] segmentHeader) {
        return segmentHeader[8] == 4;
    }

    /** Only the checksum tells a record from the stale contents of a recycled segment. */
    private static boolean isRecordAt(ByteBuffer segment, int at) {
        int length = segment.getInt(at);
        if (length < HEADER_BYTES || length > segment.limit() - at) {
            return false;
        }
        if (!isRecycled(segment.array())) {
            return true; // tests also parse records that they have corrupted
        }
        var crc = new CRC32C();
        crc.update(segment.slice(at + 8, length - 8));
        long journalId = segment.getLong(24) ^ segment.getLong(32);
        long mask = ((segment.getLong(16) + at) ^ journalId) + length * 0x9E3779B97F4A7C15L;
        mask = (mask ^ (mask >>> 32)) * 0xD6E8FEB86659FD93L;
        return segment.getInt(at + 4) == (int) (crc.getValue() ^ mask ^ (mask >>> 32));
    }

    /** Parses an intact journal. */
    List<StoredRecord> records() {
        Map<Long, Long> chunkedMessages = new HashMap<>();
        records(chunkedMessages); // a chunk precedes the record that names its message
        return records(chunkedMessages);
    }

    /** @param chunkedMessages message IDs by the ID of their chunked body, which this method completes */
    private List<StoredRecord> records(Map<Long, Long> chunkedMessages) {
        List<StoredRecord> records = new ArrayList<>();
        for (String name : segments()) {
            ByteBuffer in = ByteBuffer.wrap(files.get(name)).order(ByteOrder.LITTLE_ENDIAN);
            for (int at = 4096; at < in.limit() && isRecordAt(in, at); at += (in.getInt(at) + 7) & -8) {
                int end = at + in.getInt(at);
                int type = in.get(at + 8) & 0xFF;
                long id = -1;
                int payload = at + (type == MOVED ? 2 : 1) * HEADER_BYTES;
                boolean chunk = (type == MOVED ? in.get(at + HEADER_BYTES + Long.BYTES) : type) == CHUNK;
                if (chunk) {
                    id = chunkedMessages.getOrDefault(in.getLong(payload), -1L);
                } else if (type == MESSAGE || type == BODY || type == MOVED) {
                    int bodyBytes = in.getInt(payload + 4);
                    if (bodyBytes < 0) {
                        id = Long.reverseBytes(in.getLong(end - Long.BYTES - BODY_PREFIX_BYTES));
                        chunkedMessages.put(in.getLong(end - Long.BYTES), id);
                    } else if (bodyBytes >= VerifiableBody.MIN_BYTES) {
                        id = Long.reverseBytes(in.getLong(end - bodyBytes));
                    }
                }
                records.add(new StoredRecord(name, at, end, type, at - 8 * (in.getInt(at + 8) >>> 8), id, chunk));
            }
        }
        return records;
    }

    boolean isMirrorOf(StoredRecord mirror, StoredRecord original) {
        ByteBuffer in = ByteBuffer.wrap(files.get(mirror.file)).order(ByteOrder.LITTLE_ENDIAN);
        long position = Long.parseLong(original.file.replaceAll("log/|\\.log", ""), 16) + original.offset;
        for (int at = mirror.offset + HEADER_BYTES; mirror.type == MIRROR && at < mirror.end;
                at += 13 + in.getInt(at + 9)) {
            if (in.getLong(at) == position) {
                return true;
            }
        }
        return false;
    }

    /** Whether a record of this image is unchanged in another one. */
    boolean isIntactIn(DirectoryImage other, StoredRecord record) {
        byte[] content = other.files.get(record.file);
        return content != null
                && content.length >= record.end
                && Arrays.equals(content, record.offset, record.end, files.get(record.file), record.offset, record.end);
    }
}
