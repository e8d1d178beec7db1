package io.sluicemq.api.auth;

import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.base.ImmutableCopy;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An immutable snapshot of what a user or a group may do.
 *
 * @param fallback the permissions in unlisted virtual hosts; null denies access to them
 * @param link whether the user may act as a broker: send link policies, message paths and other users' IDs
 * @param role empty if the user has no admin access
 * @param groups the names of the user's groups
 */
public record UserAccess(
        Map<String, VirtualHostPermissions> byVirtualHost, @Nullable VirtualHostPermissions fallback, boolean link,
        Optional<AdminRole> role, UserLimits limits, Set<String> groups) {

    public static final UserAccess ALL = new UserAccess(Map.of(), VirtualHostPermissions.ALL);

    public static final UserAccess NONE = new UserAccess(Map.of(), null);

    public UserAccess {
        byVirtualHost = ImmutableCopy.ofMap(byVirtualHost);
        groups = ImmutableCopy.ofSet(groups);
    }

    public UserAccess(Map<String, VirtualHostPermissions> byVirtualHost, @Nullable VirtualHostPermissions fallback,
            boolean link, Optional<AdminRole> role, UserLimits limits) {
        this(byVirtualHost, fallback, link, role, limits, Set.of());
    }

    public UserAccess(Map<String, VirtualHostPermissions> byVirtualHost, @Nullable VirtualHostPermissions fallback) {
        this(byVirtualHost, fallback, false, Optional.empty(), UserLimits.NONE);
    }

    public UserAccess withLink(boolean allowed) {
        return new UserAccess(byVirtualHost, fallback, allowed, role, limits, groups);
    }

    public UserAccess withRole(Optional<AdminRole> other) {
        return new UserAccess(byVirtualHost, fallback, link, other, limits, groups);
    }

    public UserAccess withLimits(UserLimits other) {
        return new UserAccess(byVirtualHost, fallback, link, role, other, groups);
    }

    public UserAccess withGroups(Set<String> names) {
        return new UserAccess(byVirtualHost, fallback, link, role, limits, names);
    }

    /** Returns whether the user has a role that allows it to learn about other users' consumers. */
    public boolean monitor() {
        return role.isPresent() && role.get().includes(AdminRole.MONITOR);
    }

    /** Allows what either allows, with the higher role. Of a limit that both set, the higher one applies. */
    public UserAccess union(UserAccess other) {
        Map<String, VirtualHostPermissions> hosts = new HashMap<>();
        Stream.concat(byVirtualHost.keySet().stream(), other.byVirtualHost.keySet().stream()).forEach(
                host -> hosts.computeIfAbsent(
                        host, _ -> PermissionUnion.of(permissionsIn(host), other.permissionsIn(host))));
        Map<UserLimit, Long> highest = new HashMap<>(limits.limits());
        other.limits.limits().forEach((limit, max) -> highest.merge(limit, max, Math::max));
        return new UserAccess(hosts, PermissionUnion.of(fallback, other.fallback), link || other.link,
                Stream.concat(role.stream(), other.role.stream()).max(Comparator.naturalOrder()),
                new UserLimits(highest), groups);
    }

    /** Grants all permissions in the given virtual hosts and denies access to all others. */
    public static UserAccess allIn(Set<String> virtualHosts) {
        return new UserAccess(
                virtualHosts.stream().collect(Collectors.toMap(name -> name, name -> VirtualHostPermissions.ALL)),
                null);
    }

    /** Returns the permissions in a virtual host, or null if the user has no access to it. */
    public @Nullable VirtualHostPermissions permissionsIn(String virtualHost) {
        return byVirtualHost.getOrDefault(virtualHost, fallback);
    }
}
