package io.sluicemq.server.users;

import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.base.Quota;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.cluster.ClusterDirectory;
import io.sluicemq.management.AdminRequestFailedException;
import io.sluicemq.management.AdminSocket;
import io.sluicemq.management.AdminSocketClient;
import io.sluicemq.management.AdminSocketUnreachableException;
import io.sluicemq.security.PermissionGrant;
import io.sluicemq.server.config.ConfigException;
import io.sluicemq.server.config.ServerConfig;
import io.sluicemq.server.config.ServerConfigKeys;
import io.sluicemq.server.config.UserConfigKeys;
import io.sluicemq.server.config.YamlConfigReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Implements {@code sluicemq user}: edits the {@link UsersFile} and asks the broker, if running, to reload it. The
 * public methods return exit codes. Not thread-safe.
 */
public final class UsersFileEditor {

    public static final int EXIT_FAILED = 1;

    /** The request, the users file or the configuration is invalid. */
    public static final int EXIT_USAGE = 2;

    private static final Path DEFAULT_DATA = Path.of("data");
    private static final Duration TIMEOUT = Duration.ofSeconds(40);
    private static final JsonMapper JSON = JsonMapper.builder().build();

    private final UsersFile file;
    private final Path data;
    private final PrintWriter out;
    private final PrintWriter err;

    private UsersFileEditor(UsersFile file, Path data, PrintWriter out, PrintWriter err) {
        this.file = file;
        this.data = data;
        this.out = out;
        this.err = err;
    }

    /**
     * Locates the users file. Each path may be null: explicit paths override {@code config}, which overrides the
     * default {@code data/users.yaml}. Returns null, after printing to {@code err}, if the configuration is invalid.
     */
    public static UsersFileEditor of(Path usersFile, Path config, Path data, PrintWriter out, PrintWriter err) {
        Path dir = data;
        Path found = usersFile;
        if (config != null) {
            try {
                List<ConfigProblem> problems = new ArrayList<>();
                ConfigValues settings = YamlConfigReader.read(config, ServerConfigKeys.ROOT, problems);
                ServerConfig read = ServerConfig.of(settings, problems);
                dir = dir == null ? read.data() : dir;
                found = found == null && read.usersFileRequired() ? read.usersFile() : found;
            } catch (ConfigException e) {
                e.problems().forEach(err::println);
                err.flush();
                return null;
            }
        }
        dir = dir == null ? DEFAULT_DATA : dir;
        Path path = found == null ? dir.resolve(UserConfigKeys.DEFAULT_USERS_FILE) : found;
        return new UsersFileEditor(new UsersFile(path), dir, out, err);
    }

    /** Adds a new user with all permissions in {@code virtualHosts}. */
    public int add(String name, UserChange change, List<String> virtualHosts) {
        UnaryOperator<StoredUser> applied;
        try {
            applied = UserRegistry.toUpdate(change);
        } catch (UserChangeException e) {
            return rejected(e);
        }
        return change("User '" + name + "' added", users -> {
            if (users.find(name).isPresent()) {
                throw new UserChangeException(UserChangeException.Reason.EXISTS, "user '" + name
                        + "' already exists: use 'sluicemq user passwd' or 'sluicemq user grant'");
            }
            StoredUser user = applied.apply(UserRegistry.newUser(name));
            PermissionGrant all = PermissionGrant.of(List.of("#"), List.of("#"), List.of("#"));
            for (String host : virtualHosts) {
                user = user.withPermissions(host, all);
            }
            return users.with(user);
        });
    }

    /** Updates an existing user. A limit of {@code none} or {@code -1} removes that limit. */
    public int alter(String name, UserChange change, Map<UserLimit, String> limits) {
        UnaryOperator<StoredUser> applied;
        Map<UserLimit, Long> read = new EnumMap<>(UserLimit.class);
        try {
            applied = UserRegistry.toUpdate(change);
            limits.forEach((limit, text) -> read.put(limit, limit(limit, text)));
        } catch (UserChangeException e) {
            return rejected(e);
        }
        return change("User '" + name + "' updated",
                users -> {
                    StoredUser user = applied.apply(UserRegistry.required(users, name));
                    return users.with(user.withLimits(user.limits().with(read)));
                });
    }

    private static long limit(UserLimit limit, String text) {
        if (text.equals("-1")) {
            return Quota.UNLIMITED;
        }
        Option<Long> option = UserConfigKeys.USER_LIMITS.get(limit);
        try {
            return option.parse(text);
        } catch (InvalidOptionValueException e) {
            throw new UserChangeException(UserChangeException.Reason.INVALID,
                    limit.key() + " cannot be '" + text + "': expected " + e.expected(), e);
        }
    }

    public int remove(String name) {
        return change("User '" + name + "' removed", users -> {
            UserRegistry.required(users, name);
            return users.without(name);
        });
    }

    /** Replaces the user's permissions in a virtual host. */
    public int grant(String name, String virtualHost, PermissionPatterns patterns) {
        PermissionGrant grant;
        try {
            grant = UserRegistry.grant(patterns);
        } catch (UserChangeException e) {
            return rejected(e);
        }
        return change("Permissions of user '" + name + "' for vhost '" + virtualHost + "' set",
                users -> users.with(UserRegistry.required(users, name).withPermissions(virtualHost, grant)));
    }

    public int revoke(String name, String virtualHost) {
        return change("Permissions of user '" + name + "' for vhost '" + virtualHost + "' revoked",
                users -> users.with(UserRegistry.required(users, name).withPermissions(virtualHost, null)));
    }

    /** Prints all users; fails if the file does not exist. */
    public int list() {
        if (!file.exists()) {
            return failed("users file " + file.path() + " not found: run 'sluicemq user add', or check --data");
        }
        try {
            UsersFileContents users = file.read();
            if (users.users().isEmpty()) {
                out.println(file.path() + " contains no users.");
            }
            users.users().forEach(this::print);
            out.flush();
            return 0;
        } catch (ConfigException e) {
            return invalid(e);
        }
    }

    private void print(StoredUser user) {
        out.println(user.name() + ": "
                + user.role().map(AdminRole::label).orElse("no role")
                + (user.password() == null ? ", no password" : "")
                + (user.loopbackOnly() ? ", from loopback only" : "")
                + (user.link() ? ", may run links" : "")
                + user.limits().limits().entrySet().stream()
                        .map(limit -> ", " + limit.getKey().key() + " "
                                + UserConfigKeys.USER_LIMITS.get(limit.getKey()).type().format(limit.getValue()))
                        .collect(Collectors.joining()));
        Map<String, PermissionPatterns> permissions = StoredUser.patterns(user.permissions());
        if (permissions.isEmpty()) {
            out.println("  no permissions");
        }
        permissions.forEach((host, patterns) -> out.println("  in " + host + ": configure "
                + text(patterns.configure()) + ", write " + text(patterns.write()) + ", read "
                + text(patterns.read())));
    }

    private static String text(List<String> patterns) {
        return patterns.isEmpty() ? "nothing" : OptionType.listOf(OptionType.STRING).format(patterns);
    }

    /** A member's users file is only a copy, so its node passes the change to the leader. */
    private int changeInCluster(Path member, String done, UsersFile.UsersUpdate change) {
        ObjectNode request = JSON.createObjectNode().put("command", "stored-users");
        try {
            UsersFileContents before = UsersFile.parse(
                    AdminSocketClient.request(member, request, TIMEOUT).path("users").asString());
            UsersFileContents after = change.apply(before);
            request.put("before", UsersFile.text(before.minus(after))).put("after",
                    UsersFile.text(after.minus(before)));
            AdminSocketClient.request(member, request, TIMEOUT);
        } catch (UserChangeException e) {
            return rejected(e);
        } catch (AdminSocketUnreachableException e) {
            return failed("changing a cluster's users requires a running node: " + e.getMessage());
        } catch (AdminRequestFailedException e) {
            return failed(e.getMessage());
        }
        out.println(done + " in the cluster.");
        out.flush();
        return 0;
    }

    private int change(String done, UsersFile.UsersUpdate change) {
        Path directory = file.path().resolveSibling("");
        if (ClusterDirectory.isMember(directory)) {
            return changeInCluster(directory, done, change);
        }
        try {
            file.change(change);
        } catch (UserChangeException e) {
            return rejected(e);
        } catch (ConfigException e) {
            return invalid(e);
        } catch (AccessDeniedException e) {
            return failed("cannot update " + file.path() + ": permission denied for " + e.getFile());
        } catch (IOException e) {
            return failed("cannot update " + file.path() + ": " + e);
        }
        out.println(done + " in " + file.path() + ".");
        out.flush();
        return notifyBroker();
    }

    private int notifyBroker() {
        if (!Files.exists(data.resolve(AdminSocket.FILE))) {
            out.println("No broker is running on " + data + "; the change applies at the next start."
                    + " Use --data for another directory.");
            out.flush();
            return 0;
        }
        try {
            JsonNode response =
                    AdminSocketClient.request(data, JSON.createObjectNode().put("command", "users"), TIMEOUT);
            if (response.has("problems")) {
                response.path("problems").valueStream().map(JsonNode::asString).forEach(err::println);
                return failed("the broker on " + data + " did not reload its users");
            }
            out.println("The broker on " + data + " reloaded its users.");
            out.flush();
            return 0;
        } catch (AdminSocketUnreachableException e) {
            err.println("sluicemq user: cannot notify the broker: " + e.getMessage());
            err.flush();
            return 0;
        } catch (AdminRequestFailedException e) {
            return failed("the broker on " + data + " did not reload its users: " + e.getMessage());
        }
    }

    private int rejected(UserChangeException error) {
        failed(error.getMessage());
        return error.reason() == UserChangeException.Reason.INVALID ? EXIT_USAGE : EXIT_FAILED;
    }

    private int invalid(ConfigException error) {
        error.problems().forEach(err::println);
        err.flush();
        return EXIT_USAGE;
    }

    private int failed(String reason) {
        err.println("sluicemq user: " + reason);
        err.flush();
        return EXIT_FAILED;
    }
}
