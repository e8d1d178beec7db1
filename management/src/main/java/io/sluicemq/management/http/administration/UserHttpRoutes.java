package io.sluicemq.management.http.administration;

import io.sluicemq.api.users.AccessDecision;
import io.sluicemq.api.users.AccountDirectory;
import io.sluicemq.api.users.AccountKind;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserDirectory;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserView;
import io.sluicemq.base.Quota;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.CommonJsonFields;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * HTTP routes for either users or groups, and their permissions. Only those in the users file can be modified.
 *
 * @param accounts {@code users} or its groups
 * @param changed called after each modification
 */
public record UserHttpRoutes(Supplier<List<String>> virtualHosts, UserDirectory users, AccountDirectory accounts,
        Runnable changed) {

    private static final Pattern TAGS = Pattern.compile("[\\p{L}\\p{N}_.:/@=, -]{0,1024}");
    private static final String PATTERNS = "_patterns";

    UserHttpRoutes ofGroups() {
        return new UserHttpRoutes(virtualHosts, users, users.groups(), changed);
    }

    /** Returns the routes of users and groups. The paths of groups extend those that RabbitMQ has for users. */
    public List<HttpRoute> routes() {
        return Stream.of(
                Stream.of(HttpRoute.get("/api/users/{name}/can/{permission}", AdminRole.ADMINISTRATOR,
                        "Whether a user has a permission, and the rule that decides", this::explain)
                        .with("resource", "string", "the name of a queue, exchange or address")
                        .with("vhost", "string", "the virtual host (default: /)")
                        .with("key", "string", "a routing key or binding key, if the resource is an exchange")
                        .with("client_id", "string", "the value of {client-id} in patterns")),
                routes("", "`password`, `tags` (monitor, operator or administrator; empty for none), `groups`,"
                        + " `loopback_only`, `link`, `limits`; instead of `password`, RabbitMQ's `password_hash` and"
                        + " `hashing_algorithm`"),
                ofGroups().routes("group-", "`tags` (monitor, operator or administrator; empty for none), `link`,"
                        + " `limits`"))
                .flatMap(Function.identity())
                .toList();
    }

    private Stream<HttpRoute> routes(String prefix, String body) {
        AdminRole role = AdminRole.ADMINISTRATOR;
        String kind = accounts.kind().label();
        String one = "/api/" + kind + "s/{name}";
        String grants = "/api/" + prefix + "permissions";
        String topics = "/api/" + prefix + "topic-permissions";
        String pair = "/{vhost}/{name}";
        return Stream.of(
                HttpRoute.get("/api/" + kind + "s", role, "All " + kind + "s",
                        _ -> ApiResponse.ofEach(accounts.list(), this::json)),
                HttpRoute.get(one, role, "A " + kind, call -> ApiResponse.of(json(find(call, accounts)))),
                HttpRoute.put(one, role, "Creates or updates a " + kind, body, this::put),
                HttpRoute.delete(one, role, "Removes a " + kind, this::delete),
                HttpRoute.get(one + "/permissions", role, "The permissions of a " + kind,
                        call -> array(permissionsOf(find(call, accounts)))),
                HttpRoute.get(grants, role, "The permissions of all " + kind + "s",
                        _ -> array(ofAll(this::permissionsOf))),
                HttpRoute.get("/api/vhosts/{vhost}/" + prefix + "permissions", role,
                        "The permissions of " + kind + "s in a vhost",
                        call -> array(inVirtualHost(call, ofAll(this::permissionsOf)))),
                HttpRoute.get(grants + pair, role, "A " + kind + "'s permissions in a vhost",
                        call -> ApiResponse.of(required(call, this::permissionsOf).getFirst())),
                HttpRoute.put(grants + pair, role, "Sets a " + kind + "'s permissions in a vhost",
                        "`configure`, `write`, `read`: regular expressions that match resource names; or"
                                + " arrays of patterns in `configure_patterns`, `write_patterns`, `read_patterns`",
                        this::grant),
                HttpRoute.delete(grants + pair, role, "Revokes a " + kind + "'s permissions in a vhost", this::revoke),
                HttpRoute.get(one + "/topic-permissions", role, "The topic permissions of a " + kind,
                        call -> array(topicsOf(find(call, accounts)))),
                HttpRoute.get(topics, role, "The topic permissions of all " + kind + "s",
                        _ -> array(ofAll(this::topicsOf))),
                HttpRoute.get("/api/vhosts/{vhost}/" + prefix + "topic-permissions", role,
                        "The topic permissions of " + kind + "s in a vhost",
                        call -> array(inVirtualHost(call, ofAll(this::topicsOf)))),
                HttpRoute.get(topics + pair, role, "A " + kind + "'s topic permissions in a vhost",
                        call -> array(required(call, this::topicsOf))),
                HttpRoute.put(topics + pair, role, "Sets a " + kind + "'s topic permission for an exchange",
                        "`exchange`; `write`, `read`: regular expressions that match keys", this::restrictTopics),
                HttpRoute.delete(topics + pair, role, "Removes a " + kind + "'s topic permissions in a vhost",
                        call -> removeTopics(call, null)),
                HttpRoute.delete(topics + pair + "/{exchange}", role,
                        "Removes a " + kind + "'s topic permission for an exchange",
                        call -> removeTopics(call, call.path("exchange"))));
    }

    static UserView find(ApiRequest call, AccountDirectory accounts) {
        return accounts.find(call.path("name"))
                .orElseThrow(() -> ApiException.notFound("no " + accounts.kind().describe(call.path("name"))));
    }

    private ApiResponse change(Runnable change, int status) {
        try {
            users.keepingGuest(virtualHosts.get(), change);
        } catch (UserChangeException e) {
            throw ApiException.of(e);
        }
        changed.run();
        return ApiResponse.of(status);
    }

    // ---- users

    ObjectNode json(UserView user) {
        ObjectNode json = ApiJson.object().put("name", user.name());
        ArrayNode tags = json.putArray("tags");
        if (role(user.tags()).equals(user.role())) {
            user.tags().forEach(tags::add);
        } else { // the role was not set through tags
            user.role().ifPresent(role -> tags.add(CommonJsonFields.lowerCase(role)));
        }
        json.set("limits", limits(user));
        if (accounts.kind() == AccountKind.USER) {
            json.put("loopback_only", user.loopbackOnly()).put("has_password", user.hasPassword())
                    .set("groups", ApiJson.value(user.groups()));
        }
        return json.put("link", user.link()).put("changeable", user.changeable());
    }

    static ObjectNode limits(UserView user) {
        ObjectNode json = ApiJson.object();
        user.limits().limits().forEach((limit, max) -> json.put(limit.key(), max));
        return json;
    }

    private ApiResponse put(ApiRequest call) {
        boolean exists = accounts.find(call.path("name")).isPresent();
        UserChange change = read(call, readLimits(call));
        return change(() -> accounts.put(call.path("name"), change, call.actor().toString()), exists ? 204 : 201);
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
                optionalFlag(call, "loopback_only"), limits, optionalFlag(call, "link"), imported, tags,
                strings(call, "groups"));
    }

    private static @Nullable List<String> strings(ApiRequest call, String field) {
        JsonNode list = call.json().get(field);
        if (list != null && !(list.isArray() && list.valueStream().allMatch(JsonNode::isString))) {
            throw ApiException.badRequest(field + ": expected an array of strings");
        }
        return list == null ? null : list.valueStream().map(JsonNode::asString).toList();
    }

    static Map<UserLimit, Long> readLimits(ApiRequest call) {
        Map<UserLimit, Long> limits = new HashMap<>();
        DefinitionsImport.numbers(call, "limits").forEach((key, max) -> limits.put(
                LimitHttpRoutes.userLimit(key, max), max < 0 ? Quota.UNLIMITED : max));
        return limits;
    }

    private static @Nullable Boolean optionalFlag(ApiRequest call, String name) {
        return call.json().has(name) ? (Boolean) call.flag(name, false) : null;
    }

    private static String hashingAlgorithm(ApiRequest call) {
        return call.text("hashing_algorithm", "sha256").replace("rabbit_password_hashing_", "");
    }

    /** Reads an array or a comma-separated string. */
    static List<String> tags(JsonNode tags) {
        String text = tags.isArray()
                ? tags.valueStream().map(each -> each.asString("")).collect(Collectors.joining(","))
                : tags.asString("");
        if (!TAGS.matcher(text).matches()) {
            throw ApiException.badRequest("invalid tags: expected at most 1024 letters, digits and _.:/@=-");
        }
        return Stream.of(text.split(",")).map(String::strip).filter(tag -> !tag.isEmpty()).toList();
    }

    /** Returns the highest role among the tags, accepting RabbitMQ's names. Other tags grant nothing. */
    static Optional<AdminRole> role(List<String> names) {
        return names.stream()
                .flatMap(name -> AdminRole.ofTag(name.toLowerCase(Locale.ROOT)).stream())
                .reduce((highest, role) -> role.includes(highest) ? role : highest);
    }

    private ApiResponse delete(ApiRequest call) {
        find(call, accounts);
        return change(() -> accounts.remove(call.path("name"), call.actor().toString()), 204);
    }

    // ---- permissions

    List<ObjectNode> permissionsOf(UserView user) {
        List<ObjectNode> all = new ArrayList<>();
        for (String host : virtualHosts.get()) {
            PermissionPatterns patterns =
                    user.permissions().isEmpty() ? PermissionPatterns.ALL : user.permissions().get().get(host);
            if (patterns != null) {
                all.add(json(user.name(), host, patterns));
            }
        }
        return all;
    }

    private ObjectNode json(String user, String host, PermissionPatterns patterns) {
        ObjectNode json = ApiJson.object().put(accounts.kind().label(), user).put("vhost", host);
        putPatterns(json, "configure", patterns.configure());
        putPatterns(json, "write", patterns.write());
        putPatterns(json, "read", patterns.read());
        return json;
    }

    /** RabbitMQ's expression cannot cover a binding key or confine a variable to one word, so patterns accompany it. */
    private void putPatterns(ObjectNode json, String field, List<String> patterns) {
        String regex = regex(patterns);
        json.put(field, regex);
        if (!patterns(regex).equals(patterns)) {
            json.set(field + PATTERNS, ApiJson.value(patterns));
        }
    }

    /** If a client has edited the expression and left the patterns, the expression takes precedence. */
    private List<String> readPatterns(ApiRequest call, String field) {
        List<String> patterns = strings(call, field + PATTERNS);
        try {
            return patterns != null && (!call.json().has(field) || regex(patterns).equals(call.text(field)))
                    ? patterns
                    : patterns(call.text(field));
        } catch (IllegalArgumentException e) {
            throw ApiException.badRequest(field + PATTERNS + ": " + e.getMessage());
        }
    }

    private String regex(List<String> patterns) {
        return patterns.isEmpty() ? "" : users.regex(patterns);
    }

    List<ObjectNode> topicsOf(UserView user) {
        List<ObjectNode> all = new ArrayList<>();
        user.permissions().orElse(Map.of()).forEach((host, patterns) -> patterns.topics().forEach((exchange,
                keys) -> all.add(json(user.name(), host, keys).put("exchange", exchange).without("configure"))));
        return all;
    }

    private ApiResponse explain(ApiRequest call) {
        String user = find(call, users).name();
        String resource = call.query("resource");
        if (resource == null || !List.of("configure", "write", "read").contains(call.path("permission"))) {
            throw ApiException.badRequest("expected the permission configure, write or read, and a resource");
        }
        AccessDecision decision = users.explain(user, call.path("permission"),
                call.requireVirtualHost(Objects.requireNonNullElse(call.query("vhost"), "/")), resource,
                call.query("key"), Objects.requireNonNullElse(call.query("client_id"), ""));
        return ApiResponse.of(ApiJson.object().put("allowed", decision.allowed()).put("reason", decision.reason()));
    }

    private static ApiResponse array(List<ObjectNode> items) {
        return ApiResponse.of(ApiJson.array().addAll(items));
    }

    private List<ObjectNode> ofAll(Function<UserView, List<ObjectNode>> entries) {
        return accounts.list().stream().map(entries).flatMap(List::stream).toList();
    }

    private static List<ObjectNode> inVirtualHost(ApiRequest call, List<ObjectNode> entries) {
        String host = existingVirtualHost(call);
        return entries.stream().filter(each -> each.path("vhost").asString().equals(host)).toList();
    }

    private List<ObjectNode> required(ApiRequest call, Function<UserView, List<ObjectNode>> entries) {
        List<ObjectNode> found = inVirtualHost(call, entries.apply(find(call, accounts)));
        if (found.isEmpty()) {
            throw ApiException.notFound(accounts.kind().describe(call.path("name"))
                    + " has no such permissions in vhost '" + call.path("vhost") + "'");
        }
        return found;
    }

    private ApiResponse restrictTopics(ApiRequest call) {
        String host = existingVirtualHost(call);
        UserView user = find(call, accounts);
        String exchange = call.text("exchange");
        PermissionPatterns keys = readTopics(call);
        return change(() -> accounts.restrictTopics(user.name(), host, exchange, keys, call.actor().toString()),
                inVirtualHost(call, topicsOf(user)).isEmpty() ? 201 : 204);
    }

    /** @param exchange null for all */
    private ApiResponse removeTopics(ApiRequest call, @Nullable String exchange) {
        List<String> exchanges = exchange != null
                ? List.of(exchange)
                : required(call, this::topicsOf).stream().map(each -> each.path("exchange").asString()).toList();
        return change(() -> exchanges.forEach(
                each -> accounts.restrictTopics(call.path("name"), call.path("vhost"), each, null,
                        call.actor().toString())),
                204);
    }

    PermissionPatterns readTopics(ApiRequest call) {
        return new PermissionPatterns(List.of(), readPatterns(call, "write"), readPatterns(call, "read"));
    }

    /** An administrator manages the permissions of a virtual host without needing access to it. */
    private static String existingVirtualHost(ApiRequest call) {
        return call.requireVirtualHost(call.path("vhost"));
    }

    private ApiResponse grant(ApiRequest call) {
        String host = existingVirtualHost(call);
        UserView user = find(call, accounts);
        boolean exists = user.permissions().map(Map::keySet).map(hosts -> hosts.contains(host)).orElse(true);
        PermissionPatterns patterns = readPermissions(call);
        return change(() -> accounts.grant(user.name(), host, patterns, call.actor().toString()), exists ? 204 : 201);
    }

    PermissionPatterns readPermissions(ApiRequest call) {
        return new PermissionPatterns(
                readPatterns(call, "configure"), readPatterns(call, "write"), readPatterns(call, "read"));
    }

    /** Converts a RabbitMQ permission expression to patterns; an empty list matches nothing. */
    private static List<String> patterns(String regex) {
        return switch (regex) {
            case "" -> List.of();
            case ".*" -> List.of("#");
            default -> List.of(PermissionPatterns.REGEX + regex);
        };
    }

    private ApiResponse revoke(ApiRequest call) {
        find(call, accounts);
        return change(() -> accounts.revoke(call.path("name"), call.path("vhost"), call.actor().toString()), 204);
    }
}
