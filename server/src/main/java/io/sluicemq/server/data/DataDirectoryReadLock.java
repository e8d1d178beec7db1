package io.sluicemq.server.data;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A shared lock that keeps brokers out of a data directory until {@link #close}. It writes nothing, so read-only
 * directories work. A directory without a lock file, such as a copy, is read unlocked. Not thread-safe.
 */
public final class DataDirectoryReadLock implements AutoCloseable {

    private final Path path;
    private final String openKey;
    private final FileChannel lockChannel;

    private DataDirectoryReadLock(Path path, String openKey, FileChannel lockChannel) {
        this.path = path;
        this.openKey = openKey;
        this.lockChannel = lockChannel;
    }

    /** Whether the directory has a format file, of any version. */
    public static boolean isDataDirectory(Path path) {
        return Files.exists(path.resolve(DataDirectory.FORMAT_FILE));
    }

    /** @throws DataDirectoryException if the directory is in use, foreign, unreadable or in an unknown format */
    public static DataDirectoryReadLock open(Path path) throws DataDirectoryException {
        try {
            return openDirectory(path);
        } catch (IOException e) {
            throw DataDirectory.unusable(path, e);
        }
    }

    private static DataDirectoryReadLock openDirectory(Path path) throws IOException, DataDirectoryException {
        if (!DataDirectory.checkFormat(path)) {
            throw new DataDirectoryException(path + " is not a data directory: missing " + DataDirectory.FORMAT_FILE);
        }
        String openKey = DataDirectory.claim(path);
        FileChannel channel = null;
        try {
            Path lockFile = path.resolve(DataDirectory.LOCK_FILE);
            if (Files.exists(lockFile)) {
                channel = FileChannel.open(lockFile, StandardOpenOption.READ);
                if (channel.tryLock(DataDirectory.LOCK_POSITION, 1, true) == null) {
                    throw DataDirectory.inUse(path, channel);
                }
            }
            DataDirectoryReadLock lock = new DataDirectoryReadLock(path, openKey, channel);
            channel = null;
            openKey = null;
            return lock;
        } finally {
            if (channel != null) {
                channel.close();
            }
            if (openKey != null) {
                System.getProperties().remove(openKey);
            }
        }
    }

    public Path path() {
        return path;
    }

    @Override
    public void close() throws IOException {
        try {
            if (lockChannel != null) {
                lockChannel.close();
            }
        } finally {
            System.getProperties().remove(openKey);
        }
    }
}
