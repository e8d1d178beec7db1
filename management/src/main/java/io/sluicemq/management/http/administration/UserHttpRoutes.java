package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserDirectory;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserView;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.CommonJsonFields;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * HTTP routes for users and permissions. Only users stored in the users file can be modified.
 *
 * @param changed called after each modification
 */
public record UserHttpRoutes(BrokerAdmin broker, UserDirectory users, Runnable changed) {

    private static final String USER = "/api/users/{name}";
    private static final String PERMISSION = "/api/permissions/{vhost}/{name}";
    private static final Pattern TAGS = Pattern.compile("[\\p{L}\\p{N}_.:/@=, -]{0,1024}");
    private static final String REGEX = "regex:";
    static final PermissionPatterns ALL =
            new PermissionPatterns(List.of("#"), List.of("#"), List.of("#"));

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/users", AdminRole.ADMINISTRATOR, "All users",
                        _ -> ApiResponse.ofEach(users.list(), UserHttpRoutes::json)),
                HttpRoute.get(USER, AdminRole.ADMINISTRATOR, "A user", call -> ApiResponse.of(json(find(call, users)))),
                HttpRoute.put(USER, AdminRole.ADMINISTRATOR, "Creates or updates a user",
                        "`password`, `tags` (monitor, operator or administrator; empty for none), `loopback_only`,"
                                + " `link`; instead of `password`, RabbitMQ's `password_hash` and `hashing_algorithm`",
                        this::put),
                HttpRoute.delete(USER, AdminRole.ADMINISTRATOR, "Removes a user", this::delete),
                HttpRoute.get(USER + "/permissions", AdminRole.ADMINISTRATOR, "The permissions of a user",
                        this::ofUser),
                HttpRoute.get("/api/permissions", AdminRole.ADMINISTRATOR, "All permissions", this::permissions),
                HttpRoute.get("/api/vhosts/{vhost}/permissions", AdminRole.ADMINISTRATOR, "The permissions in a vhost",
                        this::permissionsInVirtualHost),
                HttpRoute.get(PERMISSION, AdminRole.ADMINISTRATOR, "A user's permissions in a vhost", this::permission),
                HttpRoute.put(PERMISSION, AdminRole.ADMINISTRATOR, "Sets a user's permissions in a vhost",
                        "`configure`, `write`, `read`: regular expressions that match resource names", this::grant),
                HttpRoute.delete(PERMISSION, AdminRole.ADMINISTRATOR, "Revokes all permissions in a vhost",
                        this::revoke));
    }

    private static String by(ApiRequest call) {
        return call.login().user().name() + " (" + call.actor().peer() + ")";
    }

    static UserView find(ApiRequest call, UserDirectory users) {
        return users.find(call.path("name"))
                .orElseThrow(() -> ApiException.notFound("no user '" + call.path("name") + "'"));
    }

    private ApiResponse change(Runnable change, int status) {
        try {
            users.keepingGuest(broker.virtualHosts(), change);
        } catch (UserChangeException e) {
            throw ApiException.of(e);
        }
        changed.run();
        return ApiResponse.of(status);
    }

    // ---- users

    static ObjectNode json(UserView user) {
        ObjectNode json = ApiJson.object().put("name", user.name());
        ArrayNode tags = json.putArray("tags");
        if (role(user.tags()).equals(user.role())) {
            user.tags().forEach(tags::add);
        } else { // the role was not set through tags
            user.role().ifPresent(role -> tags.add(CommonJsonFields.lowerCase(role)));
        }
        json.set("limits", limits(user));
        return json.put("loopback_only", user.loopbackOnly())
                .put("link", user.link())
                .put("has_password", user.hasPassword())
                .put("changeable", user.changeable());
    }

    static ObjectNode limits(UserView user) {
        ObjectNode json = ApiJson.object();
        user.limits().limits().forEach((limit, max) -> json.put(limit.key(), max));
        return json;
    }

    private ApiResponse put(ApiRequest call) {
        boolean exists = users.find(call.path("name")).isPresent();
        UserChange change = read(call, Map.of());
        return change(() -> users.put(call.path("name"), change, by(call)), exists ? 204 : 201);
    }

    public static UserChange read(ApiRequest call, Map<UserLimit, Long> limits) {
        String password = call.textOrNull("password");
        String hash = call.textOrNull("password_hash");
        Optional<String> plaintext = Optional.ofNullable(password).filter(text -> !text.isEmpty());
        String imported = hash == null || hash.isEmpty() ? null : hashingAlgorithm(call) + ":" + hash;
        if (plaintext.isPresent() && imported != null) {
            throw ApiException.badRequest("expected either password or password_hash, not both");
        }
        List<String> tags = call.json().has("tags") ? tags(call.json().path("tags")) : null;
        return new UserChange(
                password == null && hash == null ? null : plaintext, tags == null ? null : role(tags),
                optionalFlag(call, "loopback_only"), limits, optionalFlag(call, "link"), imported, tags);
    }

    private static @Nullable Boolean optionalFlag(ApiRequest call, String name) {
        return call.json().has(name) ? (Boolean) call.flag(name, false) : null;
    }

    private static String hashingAlgorithm(ApiRequest call) {
        return call.text("hashing_algorithm", "sha256").replace("rabbit_password_hashing_", "");
    }

    /** Reads an array or a comma-separated string. */
    private static List<String> tags(JsonNode tags) {
        String text = tags.isArray()
                ? tags.valueStream().map(each -> each.asString("")).collect(Collectors.joining(","))
                : tags.asString("");
        if (!TAGS.matcher(text).matches()) {
            throw ApiException.badRequest("invalid tags: expected at most 1024 letters, digits and _.:/@=-");
        }
        return Stream.of(text.split(",")).map(String::strip).filter(tag -> !tag.isEmpty()).toList();
    }

    /** Returns the highest role among the tags, accepting RabbitMQ's names. Other tags grant nothing. */
    private static Optional<AdminRole> role(List<String> names) {
        return names.stream()
                .flatMap(name -> switch (name.toLowerCase(Locale.ROOT)) {
                    case "administrator" -> Stream.of(AdminRole.ADMINISTRATOR);
                    case "operator", "management", "policymaker" -> Stream.of(AdminRole.OPERATOR);
                    case "monitor", "monitoring" -> Stream.of(AdminRole.MONITOR);
                    default -> Stream.empty();
                })
                .reduce((highest, role) -> role.includes(highest) ? role : highest);
    }

    private ApiResponse delete(ApiRequest call) {
        find(call, users);
        return change(() -> users.remove(call.path("name"), by(call)), 204);
    }

    // ---- permissions

    List<ObjectNode> permissionsOf(UserView user) {
        List<ObjectNode> all = new ArrayList<>();
        for (String host : broker.virtualHosts()) {
            PermissionPatterns patterns = user.permissions().isEmpty() ? ALL : user.permissions().get().get(host);
            if (patterns != null) {
                all.add(json(user.name(), host, patterns));
            }
        }
        return all;
    }

    private ObjectNode json(String user, String host, PermissionPatterns patterns) {
        return ApiJson.object()
                .put("user", user)
                .put("vhost", host)
                .put("configure", regex(patterns.configure()))
                .put("write", regex(patterns.write()))
                .put("read", regex(patterns.read()));
    }

    private String regex(List<String> patterns) {
        return patterns.isEmpty() ? "" : users.regex(patterns);
    }

    private ApiResponse ofUser(ApiRequest call) {
        return ApiResponse.of(ApiJson.array().addAll(permissionsOf(find(call, users))));
    }

    private ApiResponse permissions(ApiRequest call) {
        ArrayNode all = ApiJson.array();
        users.list().forEach(user -> all.addAll(permissionsOf(user)));
        return ApiResponse.of(all);
    }

    private ApiResponse permission(ApiRequest call) {
        return ApiResponse.of(permissionsOf(find(call, users)).stream()
                .filter(each -> each.path("vhost").asString().equals(call.path("vhost")))
                .findFirst()
                .orElseThrow(() -> ApiException.notFound(
                        "user '" + call.path("name") + "' has no permissions in vhost '" + call.path("vhost") + "'")));
    }

    private ApiResponse permissionsInVirtualHost(ApiRequest call) {
        String host = existingVirtualHost(call);
        return ApiResponse.of(ApiJson.array().addAll(users.list().stream()
                .flatMap(user -> permissionsOf(user).stream())
                .filter(each -> each.path("vhost").asString().equals(host))
                .toList()));
    }

    /** An administrator manages the permissions of a virtual host without needing access to it. */
    private static String existingVirtualHost(ApiRequest call) {
        return call.requireVirtualHost(call.path("vhost"));
    }

    private ApiResponse grant(ApiRequest call) {
        String host = existingVirtualHost(call);
        UserView user = find(call, users);
        boolean exists = user.permissions().map(Map::keySet).map(hosts -> hosts.contains(host)).orElse(true);
        PermissionPatterns patterns = readPermissions(call);
        return change(() -> users.grant(user.name(), host, patterns, by(call)), exists ? 204 : 201);
    }

    static PermissionPatterns readPermissions(ApiRequest call) {
        return new PermissionPatterns(
                patterns(call.text("configure")), patterns(call.text("write")), patterns(call.text("read")));
    }

    /** Converts a RabbitMQ permission expression to patterns; an empty list matches nothing. */
    private static List<String> patterns(String regex) {
        return switch (regex) {
            case "" -> List.of();
            case ".*" -> List.of("#");
            default -> List.of(REGEX + regex);
        };
    }

    private ApiResponse revoke(ApiRequest call) {
        find(call, users);
        return change(() -> users.revoke(call.path("name"), call.path("vhost"), by(call)), 204);
    }
}
