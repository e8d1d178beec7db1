package io.sluicemq.broker.engine;

import io.sluicemq.broker.recovery.RepairPlan;
import io.sluicemq.store.JournalSalvage;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.sim.SimulatedDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/** Finds, damages and repairs the records on a simulated disk. */
final class JournalDamage {

    static final int DESCRIPTION = 250;
    static final int MIRROR = 251;
    static final int MOVED = 252;
    static final int HEADER_BYTES = 12;

    /** A range of a file. {@code type} is that of the record, chunk or header in it. */
    record Part(String file, int offset, int end, int type) {

        long position() {
            return Long.parseLong(file.substring(0, 16), 16) + offset;
        }
    }

    private JournalDamage() {}

    /** Returns the records of an intact journal. */
    static List<Part> records(SimulatedDisk disk) {
        List<Part> records = new ArrayList<>();
        for (Disk.Entry each : disk.list()) {
            ByteBuffer in = ByteBuffer.wrap(disk.content(each.name())).order(ByteOrder.LITTLE_ENDIAN);
            for (int at = 4096; each.name().endsWith(".log") && isRecordAt(in, at); at += (in.getInt(at) + 7) & -8) {
                records.add(new Part(each.name(), at, at + in.getInt(at), in.get(at + 8) & 0xFF));
            }
        }
        return records;
    }

    /** Only the checksum tells a record from the stale contents of a recycled segment. */
    private static boolean isRecordAt(ByteBuffer segment, int at) {
        int length = at < segment.limit() ? segment.getInt(at) : 0;
        if (length < HEADER_BYTES || length > segment.limit() - at) {
            return false;
        }
        var crc = new CRC32C();
        crc.update(segment.slice(at + 8, length - 8));
        long journalId = segment.getLong(24) ^ segment.getLong(32);
        long mask = ((segment.getLong(16) + at) ^ journalId) + length * 0x9E3779B97F4A7C15L;
        mask = (mask ^ (mask >>> 32)) * 0xD6E8FEB86659FD93L;
        return segment.getInt(at + 4) == (int) (crc.getValue() ^ mask ^ (mask >>> 32));
    }

    /** Flips a bit of each record of these types in an intact journal. */
    static void flipAll(SimulatedDisk disk, Integer... types) {
        records(disk).stream().filter(each -> List.of(types).contains(each.type))
                .forEach(each -> flip(disk, each.file, each.end - 1));
    }

    /** Damages the record at a position, or restores it. */
    static void flipRecord(SimulatedDisk disk, long position) {
        Part segment = disk.list().stream().filter(each -> each.name().endsWith(".log"))
                .map(each -> new Part(each.name(), 0, 0, 0)).filter(each -> each.position() <= position).toList()
                .getLast();
        flip(disk, segment.file, (int) (position - segment.position()) + 16);
    }

    static void flip(SimulatedDisk disk, String name, int offset) {
        try (DiskFile file = disk.open(name)) {
            ByteBuffer one = ByteBuffer.allocate(1);
            file.read(one, offset);
            file.write(one.put(0, (byte) (one.get(0) ^ 1)).clear(), offset);
            file.sync();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Repair works on real files, so the journal is copied to an empty directory and back. Returns the findings. */
    static List<String> repair(SimulatedDisk disk, Path directory) throws IOException {
        Path journal = Files.createDirectory(directory.resolve("log"));
        for (Disk.Entry each : disk.list()) {
            ByteBuffer content = ByteBuffer.allocate((int) each.sizeBytes());
            try (DiskFile file = disk.open(each.name())) {
                file.read(content, 0);
            }
            Files.write(journal.resolve(each.name()), content.array());
            disk.delete(each.name());
        }
        disk.syncDirectory();
        JournalSalvage salvage = JournalSalvage.scan(journal);
        RepairPlan plan = RepairPlan.of(salvage, Features::newReplayer, null);
        salvage.rewrite(plan.chunks(), Files.createDirectory(directory.resolve("originals")));
        try (Stream<Path> files = Files.list(journal)) {
            for (Path each : files.toList()) {
                disk.put(each.getFileName().toString(), Files.readAllBytes(each));
            }
        }
        return plan.findings();
    }
}
