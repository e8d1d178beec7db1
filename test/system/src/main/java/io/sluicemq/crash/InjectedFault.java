package io.sluicemq.crash;

import java.util.Arrays;
import java.util.List;
import java.util.Random;

/** One fault in one file of a template, and the resulting directory. */
record InjectedFault(CorruptionTemplate template, Kind kind, String file, int offset, DirectoryImage result) {

    enum Kind {
        FLIP, ZERO, TRUNCATE, DELETE, STALE
    }

    /** Returns a fault that changes at least one byte. */
    static InjectedFault random(CorruptionTemplate template, Random random) {
        Kind kind = WorkloadQueues.any(List.of(Kind.values()), random);
        while (true) {
            String file;
            int offset;
            if (random.nextInt(5) < 3) {
                // By record, or the small records would hardly ever be hit.
                List<DirectoryImage.StoredRecord> blocks =
                        template.records().stream().filter(each -> each.type() == DirectoryImage.INDEX_BLOCK).toList();
                DirectoryImage.StoredRecord record = WorkloadQueues
                        .any(!blocks.isEmpty() && random.nextBoolean() ? blocks : template.records(), random);
                file = record.file();
                offset = random.nextInt(record.offset(), random.nextInt(4) == 0 ? record.offset() + 12 : record.end());
            } else {
                // A stale copy can also bring back a deleted file.
                DirectoryImage source =
                        kind == Kind.STALE ? WorkloadQueues.any(template.earlier(), random) : template.image();
                file = WorkloadQueues.any(List.copyOf(source.files().keySet()), random);
                offset = random.nextInt(
                        Math.clamp(source.files().get(file).length, 1, random.nextBoolean() ? 64 : Integer.MAX_VALUE));
            }
            byte[] before = template.image().files().get(file);
            byte[] after = switch (kind) {
                case FLIP -> before.length == 0 ? before : flip(before, offset, random.nextInt(8));
                case ZERO -> zero(before, offset, 1 << random.nextInt(21));
                case TRUNCATE -> Arrays.copyOf(before, random.nextBoolean() ? offset : offset & -4096);
                case DELETE -> null;
                case STALE -> WorkloadQueues.any(template.earlier(), random).files().getOrDefault(file, before);
            };
            if (!Arrays.equals(before, after)) {
                return new InjectedFault(template, kind, file, offset, template.image().with(file, after));
            }
        }
    }

    static byte[] flip(byte[] content, int offset, int bit) {
        byte[] copy = content.clone();
        copy[offset] ^= (byte) (1 << bit);
        return copy;
    }

    private static byte[] zero(byte[] content, int offset, int length) {
        byte[] copy = content.clone();
        Arrays.fill(copy, offset, Math.min(copy.length, offset + length), (byte) 0);
        return copy;
    }

    List<DirectoryImage.StoredRecord> destroyedRecords() {
        return template.records().stream()
                .filter(record -> record.file().equals(file) && !template.image().isIntactIn(result, record))
                .toList();
    }

    boolean destroysIndexBlock() {
        return destroyedRecords().stream().anyMatch(each -> each.type() == DirectoryImage.INDEX_BLOCK);
    }

    boolean destroysIndexBlockAndMirror() {
        return destroyedRecords().stream().anyMatch(block -> block.type() == DirectoryImage.INDEX_BLOCK
                && template.records().stream().noneMatch(each -> template.image().isMirrorOf(each, block)
                        && template.image().isIntactIn(result, each)));
    }

    /** Whether the fault destroyed the end of a killed broker's journal, with every record that proves it synced. */
    boolean destroysTail() {
        List<DirectoryImage.StoredRecord> destroyed = destroyedRecords();
        return !template.cleanStop()
                && destroyed.contains(template.records().getLast())
                && template.records().stream()
                        .filter(each -> each.file().equals(file) && each.syncedOffset() > destroyed.getFirst().offset())
                        .allMatch(destroyed::contains);
    }

    @Override
    public String toString() {
        return kind + " " + file + " at " + offset + " (" + template.name() + ")";
    }
}
