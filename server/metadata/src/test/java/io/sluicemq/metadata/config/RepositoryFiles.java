package io.sluicemq.metadata.config;

import java.nio.file.Files;
import java.nio.file.Path;

/** Locates repository files outside this module. */
final class RepositoryFiles {

    private RepositoryFiles() {}

    /** Resolves a path against the repository root: the closest ancestor that contains {@code docs}. */
    static Path file(String path) {
        Path dir = Path.of("").toAbsolutePath();
        while (dir != null && !Files.isDirectory(dir.resolve("docs"))) {
            dir = dir.getParent();
        }
        if (dir == null) {
            throw new IllegalStateException("no folder above has a folder docs");
        }
        return dir.resolve(path);
    }
}
