package io.sluicemq.api.auth;

import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * An immutable snapshot of a user's permissions in all virtual hosts.
 *
 * @param fallback the permissions in unlisted virtual hosts; null denies access to them
 * @param link whether the user may act as a broker: send link policies, message paths and other users' IDs
 * @param monitor whether the user has an admin role, and may therefore learn about other users' consumers
 */
public record UserAccess(
        Map<String, VirtualHostPermissions> byVirtualHost, @Nullable VirtualHostPermissions fallback, boolean link,
        boolean monitor) {

    public static final UserAccess ALL = new UserAccess(Map.of(), VirtualHostPermissions.ALL);

    public static final UserAccess NONE = new UserAccess(Map.of(), null);

    public UserAccess {
        byVirtualHost = Map.copyOf(byVirtualHost);
    }

    public UserAccess(Map<String, VirtualHostPermissions> byVirtualHost, @Nullable VirtualHostPermissions fallback) {
        this(byVirtualHost, fallback, false, false);
    }

    public UserAccess withLink(boolean allowed) {
        return new UserAccess(byVirtualHost, fallback, allowed, monitor);
    }

    public UserAccess withMonitor(boolean allowed) {
        return new UserAccess(byVirtualHost, fallback, link, allowed);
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
