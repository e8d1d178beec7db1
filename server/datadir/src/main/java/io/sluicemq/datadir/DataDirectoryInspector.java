package io.sluicemq.datadir;

import io.sluicemq.broker.engine.Features;
import io.sluicemq.broker.journal.JournalRecordFormatter;
import io.sluicemq.store.JournalInspector;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads a stopped broker's journal without modifying it. Locks the data directory while reading. */
public final class DataDirectoryInspector {

    public static final int EXIT_INTACT = 0;

    /** Data is corrupt or missing; the output gives the location. */
    public static final int EXIT_CORRUPT = 1;

    /** No readable journal was found. */
    public static final int EXIT_UNUSABLE = 2;

    private static final String JOURNAL_DIRECTORY = DataDirectory.JOURNAL_DIRECTORY;

    private static final int OUT_BUFFER_CHARS = 64 << 10;

    private DataDirectoryInspector() {}

    /** An operation that returns whether the journal is intact. */
    private interface JournalScan {
        boolean run(Path journal, PrintWriter out) throws IOException;
    }

    /**
     * Checks every record and every checkpoint.
     *
     * @param dir a data directory or a directory of segment files
     * @return {@link #EXIT_INTACT}, {@link #EXIT_CORRUPT} or {@link #EXIT_UNUSABLE}
     */
    public static int verify(Path dir, PrintWriter out, PrintWriter err) {
        return run(dir, (journal, to) -> JournalInspector.verify(journal, Features.newReplayer(), to), out, err);
    }

    /**
     * Prints one line per record. Directory and exit codes are as for {@link #verify}.
     *
     * @param from the journal position to start at; 0 for the beginning
     */
    public static int dump(Path dir, long from, boolean payloads, PrintWriter out, PrintWriter err) {
        return run(dir, (journal, to) -> JournalInspector.dump(journal, from, payloads, JournalRecordFormatter::of, to),
                out, err);
    }

    private static int run(Path dir, JournalScan scan, PrintWriter out, PrintWriter err) {
        try {
            return locateAndScan(dir, scan, out) ? EXIT_INTACT : EXIT_CORRUPT;
        } catch (FileSystemException e) {
            String reason = e.getReason() == null ? e.getClass().getSimpleName() : e.getReason();
            err.println("sluicemq: cannot read " + e.getFile() + ": " + reason);
        } catch (DataDirectoryException e) {
            err.println("sluicemq: " + e.getMessage() + (e.isInUse() ? ": stop the broker first" : ""));
        } catch (IOException e) {
            err.println("sluicemq: " + e.getMessage());
        }
        err.flush();
        return EXIT_UNUSABLE;
    }

    private static boolean locateAndScan(Path dir, JournalScan scan, PrintWriter out)
            throws IOException, DataDirectoryException {
        if (!Files.isDirectory(dir)) {
            throw new IOException("no such data directory: " + dir);
        }
        Path journal = dir.resolve(JOURNAL_DIRECTORY);
        if (Files.isDirectory(journal) && DataDirectory.isFormatFileLost(dir)) {
            scanJournal(journal, scan, out);
            out.println("CORRUPT sluicemq.format: missing or invalid");
            out.flush();
            return false;
        }
        if (DataDirectory.isDataDirectory(dir)) {
            return scanLocked(dir, Path.of(JOURNAL_DIRECTORY), scan, out);
        }
        if (!JournalInspector.hasSegments(dir)) {
            return scanJournal(journal, scan, out);
        }
        Path real = dir.toRealPath();
        Path parent = real.getParent();
        return parent != null && DataDirectory.isDataDirectory(parent)
                ? scanLocked(parent, real.getFileName(), scan, out)
                : scanJournal(dir, scan, out);
    }

    private static boolean scanLocked(Path data, Path name, JournalScan scan, PrintWriter out)
            throws IOException, DataDirectoryException {
        try (DataDirectory lock = DataDirectory.openReadOnly(data)) {
            return scanJournal(lock.path().resolve(name), scan, out);
        }
    }

    private static boolean scanJournal(Path journal, JournalScan scan, PrintWriter out) throws IOException {
        if (!Files.isDirectory(journal)) {
            throw new IOException("no journal in " + journal.toAbsolutePath().getParent() + ": found no directory '"
                    + JOURNAL_DIRECTORY + "' and no .log file");
        }
        // The caller's writer may flush after every line, and a journal has millions of records.
        PrintWriter buffered = new PrintWriter(new BufferedWriter(out, OUT_BUFFER_CHARS));
        try {
            return scan.run(journal, buffered);
        } finally {
            buffered.flush();
        }
    }
}
