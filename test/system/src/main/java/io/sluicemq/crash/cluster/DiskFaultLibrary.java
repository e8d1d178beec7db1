package io.sluicemq.crash.cluster;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Locale;

/** Makes a process's disk slow or full by preloading {@code disk-faults.c}. It needs Linux and a C compiler. */
record DiskFaultLibrary(Path library) {
    enum Fault {
        /** Each sync takes 300 ms longer. */
        SLOW,
        /** Each sync takes 3 s longer. */
        VERY_SLOW,
        /** No sync returns until the fault ends. */
        HUNG,
        /** 199 MiB are free, which is less than a member reserves. */
        LOW,
        /** The free space is what the node's files leave of a capacity; see {@link #setCapacity}. */
        SMALL,
        /** Syncs fail for lack of space. */
        FULL
    }

    static DiskFaultLibrary compile(Path directory) throws IOException, InterruptedException {
        Path source = directory.resolve("disk-faults.c");
        Path library = directory.resolve("disk-faults.so");
        try (InputStream in = DiskFaultLibrary.class.getResourceAsStream("disk-faults.c")) {
            Files.copy(in, source);
        }
        var compiler =
                new ProcessBuilder("cc", "-shared", "-fPIC", "-o", library.toString(), source.toString(), "-ldl");
        if (compiler.inheritIO().start().waitFor() != 0) {
            throw new IOException("cannot compile " + source);
        }
        return new DiskFaultLibrary(library);
    }

    void load(ProcessBuilder process, String node) {
        process.environment().put("LD_PRELOAD", library.toString());
        for (Fault fault : Fault.values()) {
            process.environment().put("DISK_" + fault, marker(node, fault).toString());
        }
    }

    private Path marker(String node, Fault fault) {
        return library.resolveSibling(node + "." + fault.name().toLowerCase(Locale.ROOT));
    }

    Path begin(String node, Fault fault) throws IOException {
        return Files.createFile(marker(node, fault));
    }

    /** Begins or changes {@link Fault#SMALL}. */
    void setCapacity(String node, Path data, long bytes) throws IOException {
        Path next = Files.writeString(library.resolveSibling("capacity.tmp"), bytes + " " + data);
        Files.move(next, marker(node, Fault.SMALL), StandardCopyOption.ATOMIC_MOVE);
    }

    void end(String node, Fault fault) throws IOException {
        Files.delete(marker(node, fault));
    }
}
