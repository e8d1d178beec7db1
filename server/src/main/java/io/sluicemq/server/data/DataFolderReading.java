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
public final class DataFolderReading implements AutoCloseable {

    private final Path path;
    private final String openKey;
    private final FileChannel lockChannel;

    private DataFolderReading(Path path, String openKey, FileChannel lockChannel) {
        this.path = path;
        this.openKey = openKey;
        this.lockChannel = lockChannel;
    }

    /** Whether the directory has a format file, of any version. */
    public static boolean isDataFolder(Path path) {
        return Files.exists(path.resolve(DataFolder.FORMAT_FILE));
    }

    /** @throws DataFolderRefused if the directory is in use, foreign, unreadable or in an unknown format */
    public static DataFolderReading open(Path path) throws DataFolderRefused {
        try {
            return openFolder(path);
        } catch (IOException e) {
            throw DataFolder.refused(path, e);
        }
    }

    private static DataFolderReading openFolder(Path path) throws IOException, DataFolderRefused {
        if (!DataFolder.checkFormat(path)) {
            throw new DataFolderRefused(path + " is not a data directory: missing " + DataFolder.FORMAT_FILE);
        }
        String openKey = DataFolder.claim(path);
        FileChannel channel = null;
        try {
            Path lockFile = path.resolve(DataFolder.LOCK_FILE);
            if (Files.exists(lockFile)) {
                channel = FileChannel.open(lockFile, StandardOpenOption.READ);
                if (channel.tryLock(DataFolder.LOCK_POSITION, 1, true) == null) {
                    throw DataFolder.inUse(path, channel);
                }
            }
            DataFolderReading reading = new DataFolderReading(path, openKey, channel);
            channel = null;
            openKey = null;
            return reading;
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
