package io.sluicemq.management.http.route;

import io.sluicemq.api.admin.AdminLogin;
import io.sluicemq.api.users.AdminRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An HTTP endpoint and its OpenAPI description.
 *
 * @param method {@code GET} (which also serves {@code HEAD}), {@code PUT}, {@code POST} or {@code DELETE}
 * @param path a template: {@code {name}} matches one decoded segment
 * @param role the required role; null if no authentication is required
 * @param anonymous whether a request without credentials is served despite {@code role}
 * @param body a description of the request body, which defines the {@link #bodyFields}; null if there is none
 */
public record HttpRoute(
        String method, String path, @Nullable AdminRole role, boolean anonymous, String summary, List<Parameter> query,
        @Nullable String body, Handler handler) {

    private static final Pattern MANAGEMENT_PATHS = Pattern.compile("/api/(overview|whoami|vhosts|vhost-limits|queues"
            + "|exchanges|bindings|policies|connections|channels|consumers|history|operations|trace)(/.*)?");

    private static final Pattern FIELD = Pattern.compile("`([^`]+)`");

    public HttpRoute {
        query = List.copyOf(query);
    }

    /** A query parameter. */
    public record Parameter(String name, String type, String summary) {}

    /** Handles a request; may block. */
    public interface Handler {

        /** @throws ApiException to send an error response */
        ApiResponse handle(ApiRequest call);
    }

    /** Creates a GET route that requires no authentication. */
    public static HttpRoute open(String path, String summary, Handler handler) {
        return new HttpRoute("GET", path, null, true, summary, List.of(), null, handler);
    }

    public static HttpRoute get(String path, AdminRole role, String summary, Handler handler) {
        return new HttpRoute("GET", path, role, false, summary, List.of(), null, handler);
    }

    public static HttpRoute put(String path, AdminRole role, String summary, String body, Handler handler) {
        return new HttpRoute("PUT", path, role, false, summary, List.of(), body, handler);
    }

    public static HttpRoute post(String path, AdminRole role, String summary, String body, Handler handler) {
        return new HttpRoute("POST", path, role, false, summary, List.of(), body, handler);
    }

    public static HttpRoute delete(String path, AdminRole role, String summary, Handler handler) {
        return new HttpRoute("DELETE", path, role, false, summary, List.of(), null, handler);
    }

    /** Returns a copy with an additional query parameter. */
    public HttpRoute with(String name, String type, String description) {
        List<Parameter> more = new ArrayList<>(query);
        more.add(new Parameter(name, type, description));
        return new HttpRoute(method, path, role, anonymous, summary, more, body, handler);
    }

    /** Returns a copy with the standard list parameters. */
    public HttpRoute paged() {
        return with("page", "integer", "page number, from 1; omit to return all items")
                .with("page_size", "integer", "items per page, 1 to 500 (default 100)")
                .with("name", "string", "return only items whose name contains this text")
                .with("use_regex", "boolean", "treat `name` as a regular expression (RE2 syntax)")
                .with("sort", "string", "the column to sort by")
                .with("sort_reverse", "boolean", "sort in descending order")
                .with("columns", "string", "comma-separated columns to return");
    }

    /** Returns a copy with the parameter that shows what the broker creates for itself. */
    public HttpRoute withInternal() {
        return with("internal", "boolean", "include the broker's own queues and arguments");
    }

    /** Returns a copy that also serves requests without credentials. A user who logs in still needs the role. */
    public HttpRoute allowingAnonymous() {
        return new HttpRoute(method, path, role, true, summary, query, body, handler);
    }

    /** Other schemes count as anonymous, because Prometheus often sends one bearer token to all its targets. */
    public boolean authenticates(@Nullable String authorization) {
        return !anonymous || (role != null && authorization != null
                && authorization.regionMatches(true, 0, "Basic ", 0, "Basic ".length()));
    }

    /**
     * Returns the only fields that the body may have: the names in backticks in its description, or none if that is
     * {@code empty}. The result is absent if there is no such name, in which case the handler checks the body.
     */
    public Optional<List<String>> bodyFields() {
        return Optional.ofNullable(body)
                .map(text -> FIELD.matcher(text).results().map(field -> field.group(1)).toList())
                .filter(fields -> !fields.isEmpty() || "empty".equals(body));
    }

    /** The role {@code management} has an operator's rights, but only on routes that show no other user's connections. */
    public boolean isOpenTo(AdminLogin login) {
        return role == null || login.hasRole(role) || login.role().equals(Optional.of(AdminRole.MANAGEMENT))
                && role != AdminRole.ADMINISTRATOR && MANAGEMENT_PATHS.matcher(path).matches();
    }

    List<String> segments() {
        return List.of(path.substring(1).split("/", -1));
    }
}
