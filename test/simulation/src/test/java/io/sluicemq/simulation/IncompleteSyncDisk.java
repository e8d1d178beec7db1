package io.sluicemq.simulation;

import io.sluicemq.simulation.cluster.ForwardingDisk;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;

/**
 * A deliberately faulty disk whose sync omits the end of the last segment write, so one record too many is considered
 * durable. Use it for one broker generation; the deferred bytes are lost with it.
 */
final class IncompleteSyncDisk extends ForwardingDisk {

    /** Less than any record of a message. */
    private static final int HELD_BYTES = 64;

    private final Map<String, DeferredWrite> held = new HashMap<>();

    IncompleteSyncDisk(Disk disk) {
        super(disk);
    }

    /** The end of the latest write, which the disk below does not have yet. */
    private record DeferredWrite(byte[] bytes, long offset) {}

    private static boolean isSegment(String name) {
        return name.endsWith(".log");
    }

    private void flushDeferred(String name, DiskFile file) throws IOException {
        DeferredWrite last = held.remove(name);
        if (last != null) {
            file.write(ByteBuffer.wrap(last.bytes()), last.offset());
        }
    }

    @Override
    public DiskFile create(String name) throws IOException {
        return new IncompleteSyncFile(super.create(name));
    }

    @Override
    public DiskFile open(String name) throws IOException {
        return new IncompleteSyncFile(super.open(name));
    }

    @Override
    public DiskFile openReadOnly(String name) throws IOException {
        return new IncompleteSyncFile(super.openReadOnly(name));
    }

    @Override
    public void delete(String name) throws IOException {
        held.remove(name);
        super.delete(name);
    }

    private final class IncompleteSyncFile implements DiskFile {

        private final DiskFile file;

        IncompleteSyncFile(DiskFile file) {
            this.file = file;
        }

        @Override
        public String name() {
            return file.name();
        }

        @Override
        public long sizeBytes() throws IOException {
            return file.sizeBytes();
        }

        @Override
        public void write(ByteBuffer source, long offset) throws IOException {
            if (!isSegment(name())) {
                file.write(source, offset);
                return;
            }
            flushDeferred(name(), file);
            byte[] end = new byte[Math.min(HELD_BYTES, source.remaining())];
            ByteBuffer begin = source.slice(source.position(), source.remaining() - end.length);
            long endsAt = offset + begin.remaining();
            file.write(begin, offset);
            source.position(source.limit() - end.length).get(end);
            held.put(name(), new DeferredWrite(end, endsAt));
        }

        @Override
        public int read(ByteBuffer target, long offset) throws IOException {
            flushDeferred(name(), file);
            return file.read(target, offset);
        }

        @Override
        public void allocateZeros(long offset, long lengthBytes) throws IOException {
            file.allocateZeros(offset, lengthBytes);
        }

        @Override
        public void sync() throws IOException {
            file.sync();
            flushDeferred(name(), file);
        }

        @Override
        public void close() throws IOException {
            flushDeferred(name(), file);
            file.close();
        }
    }
}
