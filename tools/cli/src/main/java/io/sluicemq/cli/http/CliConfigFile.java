package io.sluicemq.cli.http;

import io.sluicemq.base.option.ConfigProblem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;

/** Reads the context file ({@code cli.yaml}), which stores connection settings. */
final class CliConfigFile {

    static final List<String> KEYS = List.of("url", "user", "password", "password-file", "vhost", "ca");
    private static final Set<PosixFilePermission> OTHERS = Set.of(
            PosixFilePermission.GROUP_READ, PosixFilePermission.GROUP_WRITE, PosixFilePermission.OTHERS_READ,
            PosixFilePermission.OTHERS_WRITE);

    private CliConfigFile() {}

    /** @throws InvalidClientConfigException if the file is unreadable, invalid or accessible to other users */
    static Map<String, String> read(Path file) throws InvalidClientConfigException {
        requireOwnerOnly(file);
        Object read;
        try {
            read = new Load(LoadSettings.builder().setLabel(file.toString()).build())
                    .loadFromString(Files.readString(file));
        } catch (YamlEngineException e) {
            throw new InvalidClientConfigException(
                    file + " is not valid YAML: " + String.valueOf(e.getMessage()).lines().findFirst().orElse(""));
        } catch (IOException e) {
            throw InvalidClientConfigException.unreadable(file, e);
        }
        Map<String, String> values = new LinkedHashMap<>();
        if (read == null) {
            return values;
        }
        if (!(read instanceof Map<?, ?> map)) {
            throw new InvalidClientConfigException(
                    file + ": expected a mapping with the keys " + String.join(", ", KEYS));
        }
        for (Map.Entry<?, ?> each : map.entrySet()) {
            String key = String.valueOf(each.getKey());
            if (!KEYS.contains(key)) {
                throw new InvalidClientConfigException(file + ": unknown key '" + ConfigProblem.printableKey(key)
                        + "': expected one of " + String.join(", ", KEYS));
            }
            if (each.getValue() == null || each.getValue() instanceof Map || each.getValue() instanceof List) {
                throw new InvalidClientConfigException(file + ": " + key + " must be a single value");
            }
            values.put(key, each.getValue().toString());
        }
        return values;
    }

    /** Protects files that may contain a password. Does nothing without POSIX permissions. */
    private static void requireOwnerOnly(Path file) throws InvalidClientConfigException {
        try {
            if (!Files.getFileStore(file).supportsFileAttributeView("posix")) {
                return;
            }
            if (Files.getPosixFilePermissions(file).stream().anyMatch(OTHERS::contains)) {
                throw new InvalidClientConfigException(file + " is accessible to other users; run chmod 600 " + file);
            }
        } catch (IOException e) {
            throw InvalidClientConfigException.unreadable(file, e);
        }
    }
}
