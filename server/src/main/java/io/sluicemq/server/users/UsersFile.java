package io.sluicemq.server.users;

import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import io.sluicemq.security.HashedPassword;
import io.sluicemq.security.PermissionGrant;
import io.sluicemq.security.ResourceNamePattern;
import io.sluicemq.server.config.ConfigException;
import io.sluicemq.server.config.PermissionsReader;
import io.sluicemq.server.config.UserConfigKeys;
import io.sluicemq.server.config.YamlConfigReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The YAML file that stores users, readable only by its owner (mode 600).
 *
 * <pre>
 * decoy-secret: "base 64"
 * users:
 *   - name: "ann"
 *     role: administrator
 *     password-sha-256: "iterations:salt:StoredKey:ServerKey"
 *     password-sha-512: "…"
 *     permissions:
 *       - virtual-host: "/"
 *         configure: ["#"]
 *         write: ["#"]
 *         read: ["#"]
 * </pre>
 *
 * <p>Updates write, sync and rename a new file, so readers see the old or the new version even after a power failure.
 * A separate lock file serializes writers. Thread-safe; blocks on disk I/O.
 */
public final class UsersFile {

    private static final String LOCK = ".lock";
    private static final String NEW = ".new";
    private static final Object UPDATE_LOCK = new Object();
    private static final Set<PosixFilePermission> OWNER_ONLY = PosixFilePermissions.fromString("rw-------");
    private static final Set<PosixFilePermission> NON_OWNER_ACCESS = Set.of(
            PosixFilePermission.GROUP_READ, PosixFilePermission.GROUP_WRITE, PosixFilePermission.OTHERS_READ,
            PosixFilePermission.OTHERS_WRITE);

    private final Path path;

    public UsersFile(Path path) {
        this.path = path;
    }

    public Path path() {
        return path;
    }

    public boolean exists() {
        return Files.exists(path);
    }

    @FunctionalInterface
    public interface UsersUpdate {

        /** May throw to reject the change, leaving the file unmodified. */
        UsersFileContents apply(UsersFileContents stored);
    }

    /** Whether group or others can read or write the file; false on non-POSIX file systems. */
    public boolean isOpenToOthers() throws IOException {
        if (!Files.getFileStore(path).supportsFileAttributeView("posix")) {
            return false;
        }
        return Files.getPosixFilePermissions(path).stream().anyMatch(NON_OWNER_ACCESS::contains);
    }

    /** @throws ConfigException if the file is unreadable or invalid; problems give file and line, never a secret */
    public UsersFileContents read() throws ConfigException {
        List<ConfigProblem> problems = new ArrayList<>();
        ConfigValues settings = YamlConfigReader.read(path, UserConfigKeys.USERS_FILE_ROOT, problems);
        List<StoredUser> users = new ArrayList<>();
        for (ConfigValues section : settings.list(UserConfigKeys.STORED_USERS)) {
            section.find(UserConfigKeys.USER_NAME).ifPresent(name -> users.add(new StoredUser(
                    name,
                    password(section, name, problems),
                    section.find(UserConfigKeys.USER_ROLE),
                    section.get(UserConfigKeys.USER_LOOPBACK_ONLY),
                    PermissionsReader.read(section),
                    PermissionsReader.limits(section))));
        }
        byte[] secret = secret(settings, problems);
        if (!problems.isEmpty()) {
            throw new ConfigException(problems);
        }
        return new UsersFileContents(secret, users);
    }

    private static byte[] secret(ConfigValues settings, List<ConfigProblem> problems) {
        Optional<String> text = settings.find(UserConfigKeys.DECOY_SECRET);
        if (text.isEmpty()) {
            return UsersFileContents.empty().decoySecret();
        }
        try {
            return Base64.getDecoder().decode(text.get());
        } catch (IllegalArgumentException e) {
            problems.add(error(settings, UserConfigKeys.DECOY_SECRET, "expected base 64"));
            return new byte[0];
        }
    }

    /** Returns null if absent or invalid. */
    private static HashedPassword password(ConfigValues user, String name, List<ConfigProblem> problems) {
        Optional<String> sha256 = user.find(UserConfigKeys.STORED_SHA_256);
        Optional<String> sha512 = user.find(UserConfigKeys.STORED_SHA_512);
        if (sha256.isEmpty() && sha512.isEmpty()) {
            return null;
        }
        Option<String> option = sha256.isPresent() ? UserConfigKeys.STORED_SHA_256 : UserConfigKeys.STORED_SHA_512;
        if (sha256.isEmpty() || sha512.isEmpty()) {
            problems.add(error(user, option,
                    "user " + name + " has only one of password-sha-256 and password-sha-512: expected both or none"));
            return null;
        }
        try {
            return HashedPassword.parse(sha256.get(), sha512.get());
        } catch (IllegalArgumentException e) {
            problems.add(error(user, option, "the stored password of user " + name + " is corrupt: " + e.getMessage()));
            return null;
        }
    }

    private static ConfigProblem error(ConfigValues settings, Option<String> option, String message) {
        ConfigLocation location = settings.location(option);
        return ConfigProblem.of(location, option.key(), message);
    }

    /**
     * Applies a change durably, creating the file if necessary, and returns the new contents.
     *
     * @throws IOException if the file cannot be written; nothing is changed
     */
    public UsersFileContents change(UsersUpdate change) throws IOException, ConfigException {
        Path target = exists() ? path.toRealPath() : path.toAbsolutePath();
        Path dir = target.getParent();
        if (!Files.isDirectory(dir)) {
            Files.createDirectories(dir);
        }
        synchronized (UPDATE_LOCK) {
            try (FileChannel lockFile = open(target.resolveSibling(target.getFileName() + LOCK));
                    FileLock lock = lockFile.lock()) {
                UsersFileContents before = exists() ? read() : UsersFileContents.empty();
                UsersFileContents after = change.apply(before);
                if (!lock.isValid()) {
                    throw new IOException("the lock on " + target + " was lost");
                }
                if (!after.equals(before) || !exists()) {
                    replace(target, text(after));
                }
                return after;
            }
        }
    }

    private static FileChannel open(Path file) throws IOException {
        Set<OpenOption> options = Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        boolean posix = Files.getFileStore(file.getParent()).supportsFileAttributeView("posix");
        FileAttribute<?>[] mode = posix
                ? new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(OWNER_ONLY)}
                : new FileAttribute<?>[0];
        return FileChannel.open(file, options, mode);
    }

    private static void replace(Path target, String text) throws IOException {
        Path temp = target.resolveSibling(target.getFileName() + NEW);
        Files.deleteIfExists(temp);
        try {
            try (FileChannel channel = open(temp)) {
                ByteBuffer bytes = StandardCharsets.UTF_8.encode(text);
                while (bytes.hasRemaining()) {
                    channel.write(bytes);
                }
                channel.force(true);
            }
            Files.move(temp, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } finally {
            Files.deleteIfExists(temp);
        }
        try (FileChannel dir = FileChannel.open(target.getParent(), StandardOpenOption.READ)) {
            dir.force(true); // makes the rename durable
        }
    }

    private static String text(UsersFileContents stored) {
        StringBuilder out = new StringBuilder();
        out.append("# The users of SluiceMQ, written by 'sluicemq user' and by the broker: comments are not kept.\n");
        out.append(UserConfigKeys.DECOY_SECRET.key()).append(": ")
                .append(quoted(Base64.getEncoder().encodeToString(stored.decoySecret()))).append('\n');
        out.append(UserConfigKeys.STORED_USERS.key()).append(stored.users().isEmpty() ? ": []\n" : ":\n");
        for (StoredUser user : stored.users()) {
            out.append("  - ").append(UserConfigKeys.USER_NAME.key()).append(": ").append(quoted(user.name()))
                    .append('\n');
            user.role().ifPresent(
                    role -> line(out, "    ", UserConfigKeys.USER_ROLE, role.label()));
            if (user.loopbackOnly()) {
                line(out, "    ", UserConfigKeys.USER_LOOPBACK_ONLY, "true");
            }
            if (user.password() != null) {
                line(out, "    ", UserConfigKeys.STORED_SHA_256, quoted(user.password().sha256()));
                line(out, "    ", UserConfigKeys.STORED_SHA_512, quoted(user.password().sha512()));
            }
            user.limits().limits().forEach((limit, max) -> {
                Option<Long> option = UserConfigKeys.USER_LIMITS.get(limit);
                line(out, "    ", option, option.type().format(max));
            });
            permissions(out, user.permissions());
        }
        return out.toString();
    }

    private static void permissions(StringBuilder out, Map<String, PermissionGrant> permissions) {
        if (permissions.isEmpty()) {
            return;
        }
        out.append("    ").append(UserConfigKeys.USER_PERMISSIONS.key()).append(":\n");
        new TreeMap<>(permissions).forEach((host, grant) -> {
            line(out, "      - ", UserConfigKeys.PERMISSION_HOST, quoted(host));
            line(out, "        ", UserConfigKeys.CONFIGURE, list(grant.configure()));
            line(out, "        ", UserConfigKeys.WRITE, list(grant.write()));
            line(out, "        ", UserConfigKeys.READ, list(grant.read()));
        });
    }

    private static void line(StringBuilder out, String indent, Option<?> option, String value) {
        out.append(indent).append(option.key()).append(": ").append(value).append('\n');
    }

    private static String list(List<ResourceNamePattern> patterns) {
        return patterns.stream()
                .map(pattern -> quoted(pattern.toString()))
                .collect(Collectors.joining(", ", "[", "]"));
    }

    /** A text as a double-quoted scalar of YAML (1.2, §7.3.1). */
    private static String quoted(String text) {
        StringBuilder out = new StringBuilder("\"");
        for (char c : text.toCharArray()) {
            switch (c) {
                case '"', '\\' -> out.append('\\').append(c);
                default -> {
                    if (c < ' ' || c == 0x7f || c >= 0x80 && !Character.isLetterOrDigit(c)) {
                        out.append(String.format("\\u%04x", (int) c));
                    } else {
                        out.append(c);
                    }
                }
            }
        }
        return out.append('"').toString();
    }
}
