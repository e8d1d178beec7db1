package io.sluicemq.testkit;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** A semaphore between processes. Each slot is a file lock, so a process that is killed releases its slot. */
record ProcessSlots(Path directory, int count) {

    /** Waits for a free slot, which the caller releases by closing it. A process may hold one slot at a time. */
    Closeable acquire() throws IOException, InterruptedException {
        Files.createDirectories(directory);
        List<FileChannel> slots = new ArrayList<>();
        // The turnstile keeps a process that has just released its slot from overtaking one that waits.
        try (FileChannel turnstile = open("turnstile"); ExecutorService waiters = Executors.newCachedThreadPool()) {
            turnstile.lock();
            try {
                for (int i = 0; i < count; i++) {
                    slots.add(open("slot-" + i));
                }
                FileChannel acquired = waiters.invokeAny(
                        slots.stream().<Callable<FileChannel>>map(slot -> () -> slot.lock().channel()).toList());
                slots.remove(acquired);
                return acquired;
            } catch (ExecutionException e) {
                throw new IOException("cannot lock a file in " + directory, e);
            } finally {
                for (FileChannel other : slots) {
                    other.close();
                }
            }
        }
    }

    private FileChannel open(String name) throws IOException {
        return FileChannel.open(directory.resolve(name), CREATE, WRITE);
    }
}
