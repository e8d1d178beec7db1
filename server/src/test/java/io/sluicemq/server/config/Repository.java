package io.sluicemq.server.config;

import java.nio.file.Files;
import java.nio.file.Path;

/** Locates repository files outside this module. */
final class Repository {

    private Repository() {}

    /** Resolves a path against the repository root: the closest ancestor that contains {@code docs}. */
    static Path file(String path) {
        Path folder = Path.of("").toAbsolutePath();
        while (folder != null && !Files.isDirectory(folder.resolve("docs"))) {
            folder = folder.getParent();
        }
        if (folder == null) {
            throw new IllegalStateException("no folder above has a folder docs");
        }
        return folder.resolve(path);
    }
}
