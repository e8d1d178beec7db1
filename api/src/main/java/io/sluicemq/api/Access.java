package io.sluicemq.api;

import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * An immutable snapshot of a user's permissions in all virtual hosts.
 *
 * @param elsewhere the permissions in unlisted virtual hosts; null denies access to them
 */
public record Access(Map<String, Permissions> byVirtualHost, Permissions elsewhere) {

    public static final Access ALL = new Access(Map.of(), Permissions.ALL);

    public static final Access NONE = new Access(Map.of(), null);

    public Access {
        byVirtualHost = Map.copyOf(byVirtualHost);
    }

    /** Grants all permissions in the given virtual hosts and denies access to all others. */
    public static Access inside(Set<String> virtualHosts) {
        return new Access(virtualHosts.stream().collect(Collectors.toMap(name -> name, name -> Permissions.ALL)),
                null);
    }

    /** Returns the permissions in a virtual host, or null if the user has no access to it. */
    public Permissions in(String virtualHost) {
        return byVirtualHost.getOrDefault(virtualHost, elsewhere);
    }
}
