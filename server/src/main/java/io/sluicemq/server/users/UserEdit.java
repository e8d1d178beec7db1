package io.sluicemq.server.users;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.security.PermissionGrant;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * A change to one stored user. The HTTP API and {@code sluicemq user} both make their changes in this form, whether
 * a running broker applies them or the command itself.
 *
 * @param change null to keep the user's attributes
 * @param virtualHosts the virtual hosts in which the user's permissions are replaced
 * @param permissions null to revoke the access to {@code virtualHosts}
 */
public record UserEdit(
        Kind kind, String name, @Nullable UserChange change, List<String> virtualHosts,
        @Nullable PermissionPatterns permissions) {

    /** Distinguishes an unchanged value, which is absent, from a removed one, which is null. */
    private static final class Json {
        static final JsonMapper MAPPER = JsonMapper.builder()
                .changeDefaultPropertyInclusion(all -> all.withValueInclusion(JsonInclude.Include.NON_NULL))
                .enable(DeserializationFeature.USE_NULL_FOR_MISSING_REFERENCE_VALUES)
                .build();
    }

    public enum Kind {
        CREATE, CREATE_OR_UPDATE, UPDATE, REMOVE
    }

    static UserEdit of(Kind kind, String name, @Nullable UserChange change) {
        return new UserEdit(kind, name, change, List.of(), null);
    }

    static UserEdit ofPermissions(String name, String virtualHost, @Nullable PermissionPatterns permissions) {
        return new UserEdit(Kind.UPDATE, name, null, List.of(virtualHost), permissions);
    }

    public static UserEdit fromJson(JsonNode json) {
        return Json.MAPPER.treeToValue(json, UserEdit.class);
    }

    /** Hashes the new password, if any, because a follower may forward the result without TLS. */
    JsonNode toJson() {
        UserChange hashed = change == null || change.password() == null || change.password().isEmpty()
                ? change
                : new UserChange(null, change.role(), change.loopbackOnly(), change.limits(), change.link(),
                        Objects.requireNonNull(UserRegistry.passwordOf(change)).exported(), change.tags());
        return Json.MAPPER.valueToTree(new UserEdit(kind, name, hashed, virtualHosts, permissions));
    }

    /** Hashes the new password, if any, and returns a function that applies the edit. */
    UsersFile.UsersUpdate toUpdate() {
        UnaryOperator<StoredUser> update = change == null ? UnaryOperator.identity() : UserRegistry.toUpdate(change);
        PermissionGrant grant = permissions == null ? null : UserRegistry.grant(permissions);
        return users -> {
            StoredUser user = update.apply(subject(users));
            for (String host : virtualHosts) {
                user = user.withPermissions(host, grant);
            }
            return kind == Kind.REMOVE ? users.without(name) : users.with(user);
        };
    }

    private StoredUser subject(UsersFileContents users) {
        if (kind == Kind.UPDATE || kind == Kind.REMOVE) {
            return UserRegistry.required(users, name);
        }
        if (kind == Kind.CREATE && users.find(name).isPresent()) {
            throw new UserChangeException(UserChangeException.Reason.EXISTS,
                    "user '" + name + "' already exists: use 'sluicemq user passwd' or 'sluicemq user grant'");
        }
        return users.find(name).orElseGet(() -> UserRegistry.newUser(name));
    }
}
