package io.sluicemq.cli.http;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The context files of a user: {@code contexts/NAME.yaml}, the name in {@code current-context}, and {@code cli.yaml},
 * which is the context {@value #DEFAULT}.
 */
record NamedContexts(Path directory) {

    static final String DEFAULT = "default";

    private static final String SUFFIX = ".yaml";

    /** Returns null if no home directory is set. */
    static @Nullable NamedContexts of(Function<String, @Nullable String> environment) {
        String configured = environment.apply("XDG_CONFIG_HOME");
        String home = environment.apply("HOME");
        if (configured != null && configured.startsWith("/")) {
            return new NamedContexts(Path.of(configured, "sluicemq"));
        }
        return home == null || home.isEmpty() ? null : new NamedContexts(Path.of(home, ".config", "sluicemq"));
    }

    static boolean isName(String text) {
        return text.matches("[\\w-]+");
    }

    Path fileOf(String name) {
        return directory.resolve(name.equals(DEFAULT) ? "cli" + SUFFIX : "contexts/" + name + SUFFIX);
    }

    boolean exists(String name) {
        return isName(name) && (name.equals(DEFAULT) || Files.exists(fileOf(name)));
    }

    Map<String, String> read(String name) throws InvalidClientConfigException {
        if (!exists(name)) {
            throw new InvalidClientConfigException("no context '" + name + "'; see 'sluicemq context list'");
        }
        return Files.exists(fileOf(name)) ? CliConfigFile.read(fileOf(name)) : Map.of();
    }

    List<String> names() throws IOException {
        Path contexts = directory.resolve("contexts");
        try (Stream<Path> files = Files.exists(contexts) ? Files.list(contexts) : Stream.empty()) {
            return Stream.concat(Stream.of(DEFAULT), files.map(file -> file.getFileName().toString())
                    .filter(name -> name.endsWith(SUFFIX))
                    .map(name -> name.substring(0, name.length() - SUFFIX.length()))
                    .filter(NamedContexts::isName)
                    .sorted()).toList();
        }
    }

    Path currentFile() {
        return directory.resolve("current-context");
    }

    String current() throws InvalidClientConfigException {
        try {
            return Files.exists(currentFile()) ? Files.readString(currentFile()).strip() : DEFAULT;
        } catch (IOException e) {
            throw InvalidClientConfigException.unreadable(currentFile(), e);
        }
    }

    /** Replaces a file with one that only its owner can read, as every temporary file is. */
    void write(Path file, String text) throws IOException {
        Path temporary = Files.createTempFile(Files.createDirectories(file.getParent()), null, null);
        Files.move(Files.writeString(temporary, text), file, StandardCopyOption.ATOMIC_MOVE);
    }
}
