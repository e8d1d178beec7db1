package io.sluicemq.datadir;

import java.io.IOException;
import java.nio.file.Path;

/** A process that locks the given data directory, prints a line, and holds the lock until it exits. */
public final class DataDirectoryLockProcess {

    private DataDirectoryLockProcess() {}

    public static void main(String[] args) throws IOException, DataDirectoryException {
        try (DataDirectory dir = DataDirectory.open(Path.of(args[0]))) {
            System.out.println("open " + dir.path());
            int end = System.in.read();
            System.out.println("closing at " + end);
        }
    }
}
