package io.sluicemq.metadata.users;

import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.api.users.UserView;
import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.security.HashedPassword;
import io.sluicemq.security.PermissionGrant;
import io.sluicemq.security.User;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * An entry of the users file: a user, or a group, which has neither credentials nor groups.
 *
 * @param password null for certificate-only login
 * @param permissions grants by virtual host, with no access elsewhere
 * @param tags the labels last set over HTTP; they grant nothing
 */
public record StoredUser(
        String name, @Nullable HashedPassword password, Optional<AdminRole> role, boolean loopbackOnly,
        Map<String, PermissionGrant> permissions, UserLimits limits, boolean link, List<String> tags,
        List<String> groups) {

    public StoredUser {
        permissions = ImmutableCopy.ofMap(permissions);
    }

    StoredUser withPassword(HashedPassword other) {
        return new StoredUser(name, other, role, loopbackOnly, permissions, limits, link, tags, groups);
    }

    StoredUser restrictedToLoopback() {
        return new StoredUser(name, password, role, true, permissions, limits, link, tags, groups);
    }

    StoredUser withoutGroup(String group) {
        return new StoredUser(name, password, role, loopbackOnly, permissions, limits, link, tags,
                groups.stream().filter(each -> !each.equals(group)).toList());
    }

    /** @param keys null removes the topic permission */
    StoredUser withTopic(String virtualHost, String exchange, @Nullable PermissionGrant keys) {
        PermissionGrant grant = permissions.getOrDefault(virtualHost, keys == null ? null : PermissionGrant.EMPTY);
        if (grant == null) {
            return this;
        }
        PermissionGrant changed = grant.withTopic(exchange, keys);
        // An entry without any permissions would give access to the virtual host.
        return replacing(virtualHost, grant.hasOnlyTopics() && changed.topics().isEmpty() ? null : changed);
    }

    /** Keeps the topic permissions for other exchanges. A null grant revokes the access to the virtual host. */
    StoredUser withPermissions(String virtualHost, @Nullable PermissionGrant grant) {
        Map<String, PermissionGrant> topics =
                new HashMap<>(permissions.getOrDefault(virtualHost, PermissionGrant.EMPTY).topics());
        if (grant == null) {
            return replacing(virtualHost,
                    topics.isEmpty() ? null : new PermissionGrant(List.of(), List.of(), List.of(), topics));
        }
        topics.putAll(grant.topics());
        return replacing(virtualHost, new PermissionGrant(grant.configure(), grant.write(), grant.read(), topics));
    }

    StoredUser withoutVirtualHost(String virtualHost) {
        return replacing(virtualHost, null);
    }

    private StoredUser replacing(String virtualHost, @Nullable PermissionGrant grant) {
        Map<String, PermissionGrant> all = new HashMap<>(permissions);
        all.compute(virtualHost, (_, _) -> grant);
        return new StoredUser(name, password, role, loopbackOnly, all, limits, link, tags, groups);
    }

    UserAccess access() {
        return new UserAccess(PermissionGrant.givingAccess(permissions), null, link, role, limits);
    }

    User toUser() {
        return User.stored(name, password, loopbackOnly, access()).inGroups(groups);
    }

    UserView toView() {
        return new UserView(
                name, role, loopbackOnly, password != null, true, Optional.of(patterns(permissions)), limits, link,
                tags, groups);
    }

    static Map<String, PermissionPatterns> patterns(Map<String, PermissionGrant> grants) {
        Map<String, PermissionPatterns> patterns = new TreeMap<>();
        grants.forEach((host, grant) -> patterns.put(host, grant.patterns()));
        return patterns;
    }
}
