package io.sluicemq.store.replica;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The leader's view of its replica. A change completes when it is committed and applied locally, so syncs have nothing
 * to do. Files are created with temporary names, and the bytes before the end of a finished write never change.
 */
final class ReplicatedDisk implements Disk {
    /** Per write. */
    private static final int MAX_ENTRIES_IN_FLIGHT = 4;

    private final LeaderEpoch epoch;
    private final ConsensusLog log;
    private final ReplicaDirectory directory;
    /** Checks the named file and stops the replica if it is corrupt. */
    private final Consumer<String> verifier;

    ReplicatedDisk(LeaderEpoch epoch, ConsensusLog log, ReplicaDirectory directory, Consumer<String> verifier) {
        this.epoch = epoch;
        this.log = log;
        this.directory = directory;
        this.verifier = verifier;
    }

    private void commit(ReplicaEntry.Kind kind, String name, long offset, ByteBuffer payload) throws IOException {
        epoch.await(epoch.propose(kind, name, offset, payload));
    }

    @Override
    public boolean isReplicated() {
        return true;
    }

    @Override
    public long writtenBytes(String name) throws IOException {
        return directory.state(name).written();
    }

    @Override
    public List<Entry> list() {
        return directory.states().stream()
                .map(file -> new Entry(file.name(), file.size()))
                .toList();
    }

    @Override
    public DiskFile create(String name) throws IOException {
        commit(ReplicaEntry.Kind.CREATE, name, 0, ReplicaEntry.EMPTY);
        return open(name);
    }

    /** Cannot fail: an error in a deposed leader's writer would reject publishes whose outcome is unknown. */
    @Override
    public DiskFile open(String name) {
        return new WritableFile(name);
    }

    @Override
    public DiskFile openReadOnly(String name) throws IOException {
        try {
            return directory.openReadOnly(name);
        } catch (CorruptReplicaException e) {
            verifier.accept(name);
            throw e;
        }
    }

    @Override
    public void delete(String name) throws IOException {
        commit(ReplicaEntry.Kind.DELETE, name, 0, ReplicaEntry.EMPTY);
    }

    @Override
    public void rename(String from, String to) throws IOException {
        commit(ReplicaEntry.Kind.RENAME, from, 0, StandardCharsets.UTF_8.encode(to));
    }

    @Override
    public void syncDirectory() {}

    @Override
    public long usableBytes() {
        return log.usableBytes();
    }

    @Override
    public int recordVersion() {
        return log.recordVersion();
    }

    @Override
    public String location() {
        return directory.disk.location();
    }

    private final class WritableFile implements DiskFile {
        private final String name;

        WritableFile(String name) {
            this.name = name;
        }

        @Override
        public String name() {
            return name;
        }

        @Override
        public long sizeBytes() throws IOException {
            return directory.state(name).size();
        }

        @Override
        public void write(ByteBuffer source, long offset) throws IOException {
            epoch.await(writeAsync(source, offset));
        }

        @Override
        public CompletableFuture<Void> writeAsync(ByteBuffer source, long offset) throws IOException {
            checkAppends(offset);
            ArrayDeque<CompletableFuture<Void>> parts = new ArrayDeque<>(MAX_ENTRIES_IN_FLIGHT);
            int partBytes = log.maxWriteBytes();
            long at = offset;
            for (; source.remaining() > partBytes; at += partBytes) {
                ByteBuffer part = source.slice(source.position(), partBytes);
                parts.add(epoch.propose(ReplicaEntry.Kind.PARTIAL_WRITE, name, at, part));
                source.position(source.position() + partBytes);
                if (parts.size() == MAX_ENTRIES_IN_FLIGHT) {
                    epoch.await(parts.remove());
                }
            }
            CompletableFuture<Void> applied = epoch.propose(ReplicaEntry.Kind.WRITE, name, at, source);
            source.position(source.limit());
            return applied;
        }

        /** Recovery mistakes corruption of the last records for a torn tail; the other nodes must keep them. */
        private void checkAppends(long offset) {
            if (directory.isImmutable(name, offset) && epoch.isActive()) {
                verifier.accept(name);
                epoch.end(Epoch.DATA_LOST + " at offset " + offset + " of " + name);
            }
        }

        @Override
        public int read(ByteBuffer target, long offset) throws IOException {
            try (DiskFile file = openReadOnly(name)) {
                return file.read(target, offset);
            }
        }

        @Override
        public void allocateZeros(long offset, long lengthBytes) throws IOException {
            checkAppends(offset);
            commit(ReplicaEntry.Kind.ZERO, name, offset, ByteBuffer.allocate(Long.BYTES).putLong(0, lengthBytes));
        }

        @Override
        public void sync() {}

        @Override
        public void close() {}
    }
}
