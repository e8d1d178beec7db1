package io.sluicemq.server;

import io.sluicemq.broker.journal.RecordText;
import io.sluicemq.server.data.DataFolderReading;
import io.sluicemq.server.data.DataFolderRefused;
import io.sluicemq.store.LogTool;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads a stopped broker's journal without modifying it. Locks the data directory while reading. */
public final class InspectLog {

    public static final int EXIT_WHOLE = 0;

    /** Data is corrupt or missing; the output gives the location. */
    public static final int EXIT_DAMAGED = 1;

    /** No readable journal was found. */
    public static final int EXIT_UNUSABLE = 2;

    private static final String LOG_FOLDER = "log";

    private static final int OUT_BUFFER_CHARS = 64 << 10;

    private InspectLog() {}

    /** An operation that returns whether the journal is intact. */
    private interface Look {
        boolean at(Path log, PrintWriter out) throws IOException;
    }

    /**
     * Checks every record and every checkpoint.
     *
     * @param folder a data directory or a directory of segment files
     * @return {@link #EXIT_WHOLE}, {@link #EXIT_DAMAGED} or {@link #EXIT_UNUSABLE}
     */
    public static int verify(Path folder, PrintWriter out, PrintWriter err) {
        return run(folder, LogTool::verify, out, err);
    }

    /**
     * Prints one line per record. Directory and exit codes are as for {@link #verify}.
     *
     * @param from the journal position to start at; 0 for the beginning
     */
    public static int dump(Path folder, long from, boolean payloads, PrintWriter out, PrintWriter err) {
        return run(folder, (log, to) -> LogTool.dump(log, from, payloads, RecordText::of, to), out, err);
    }

    private static int run(Path folder, Look look, PrintWriter out, PrintWriter err) {
        try {
            return look(folder, look, out) ? EXIT_WHOLE : EXIT_DAMAGED;
        } catch (FileSystemException e) {
            String reason = e.getReason() == null ? e.getClass().getSimpleName() : e.getReason();
            err.println("sluicemq: cannot read " + e.getFile() + ": " + reason);
        } catch (DataFolderRefused e) {
            err.println("sluicemq: " + e.getMessage() + (e.isInUse() ? ": stop the broker first" : ""));
        } catch (IOException e) {
            err.println("sluicemq: " + e.getMessage());
        }
        err.flush();
        return EXIT_UNUSABLE;
    }

    private static boolean look(Path folder, Look look, PrintWriter out) throws IOException, DataFolderRefused {
        if (!Files.isDirectory(folder)) {
            throw new IOException("no such directory: " + folder);
        }
        if (DataFolderReading.isDataFolder(folder)) {
            return lookLocked(folder, Path.of(LOG_FOLDER), look, out);
        }
        if (!LogTool.hasSegments(folder)) {
            return lookAt(folder.resolve(LOG_FOLDER), look, out);
        }
        Path real = folder.toRealPath();
        Path above = real.getParent();
        return above != null && DataFolderReading.isDataFolder(above)
                ? lookLocked(above, real.getFileName(), look, out)
                : lookAt(folder, look, out);
    }

    private static boolean lookLocked(Path data, Path name, Look look, PrintWriter out)
            throws IOException, DataFolderRefused {
        try (DataFolderReading reading = DataFolderReading.open(data)) {
            return lookAt(reading.path().resolve(name), look, out);
        }
    }

    private static boolean lookAt(Path log, Look look, PrintWriter out) throws IOException {
        if (!Files.isDirectory(log)) {
            throw new IOException("no journal in " + log.toAbsolutePath().getParent() + ": found no directory '"
                    + LOG_FOLDER + "' and no .log file");
        }
        // The caller's writer may flush after every line, and a journal has millions of records.
        PrintWriter buffered = new PrintWriter(new BufferedWriter(out, OUT_BUFFER_CHARS));
        try {
            return look.at(log, buffered);
        } finally {
            buffered.flush();
        }
    }
}
