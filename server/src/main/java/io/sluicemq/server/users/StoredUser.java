package io.sluicemq.server.users;

import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.api.users.UserView;
import io.sluicemq.security.HashedPassword;
import io.sluicemq.security.PermissionGrant;
import io.sluicemq.security.ResourceNamePattern;
import io.sluicemq.security.User;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * An entry of the users file.
 *
 * @param password null for certificate-only login
 * @param permissions grants by virtual host, with no access elsewhere
 * @param tags the labels last set over HTTP; they grant nothing
 */
public record StoredUser(
        String name, @Nullable HashedPassword password, Optional<AdminRole> role, boolean loopbackOnly,
        Map<String, PermissionGrant> permissions, UserLimits limits, boolean link, List<String> tags) {

    public StoredUser {
        permissions = Map.copyOf(permissions);
    }

    StoredUser withPassword(HashedPassword other) {
        return new StoredUser(name, other, role, loopbackOnly, permissions, limits, link, tags);
    }

    /** @param grant null revokes access to the virtual host */
    StoredUser withPermissions(String virtualHost, @Nullable PermissionGrant grant) {
        Map<String, PermissionGrant> all = new LinkedHashMap<>(permissions);
        if (grant == null) {
            all.remove(virtualHost);
        } else {
            all.put(virtualHost, grant);
        }
        return new StoredUser(name, password, role, loopbackOnly, all, limits, link, tags);
    }

    User toUser() {
        return User
                .stored(name, password, loopbackOnly,
                        new UserAccess(Map.copyOf(permissions), null, link, role.isPresent()))
                .withLimits(limits);
    }

    UserView toView() {
        return new UserView(
                name, role, loopbackOnly, password != null, true, Optional.of(patterns(permissions)), limits, link,
                tags);
    }

    static Map<String, PermissionPatterns> patterns(Map<String, PermissionGrant> grants) {
        Map<String, PermissionPatterns> patterns = new TreeMap<>();
        grants.forEach((host, grant) -> patterns.put(host, new PermissionPatterns(
                texts(grant.configure()), texts(grant.write()), texts(grant.read()))));
        return patterns;
    }

    private static List<String> texts(List<ResourceNamePattern> patterns) {
        return patterns.stream().map(ResourceNamePattern::toString).toList();
    }
}
