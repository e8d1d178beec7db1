package io.sluicemq.server.config;

import io.sluicemq.api.Access;
import io.sluicemq.api.Permissions;
import io.sluicemq.api.users.Role;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.security.Grant;
import io.sluicemq.security.User;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A user defined in the configuration, with a plain-text password.
 *
 * @param virtualHosts accessible virtual hosts; null for all, or for those named in {@code permissions}
 * @param permissions grants by virtual host, with no access elsewhere; null for unrestricted access
 */
public record UserConfig(
        String name, String password, Set<String> virtualHosts, boolean loopbackOnly, Optional<Role> role,
        Map<String, Grant> permissions, UserLimits limits) {

    /** Creates a user with all permissions. */
    public UserConfig(String name, String password, Set<String> virtualHosts, boolean loopbackOnly) {
        this(name, password, virtualHosts, loopbackOnly, Optional.empty(), null, UserLimits.NONE);
    }

    public Access access() {
        if (permissions != null) {
            Map<String, Permissions> all = new HashMap<>(permissions);
            if (virtualHosts != null) {
                virtualHosts.forEach(host -> all.putIfAbsent(host, Permissions.NONE));
            }
            return new Access(all, null);
        }
        return virtualHosts == null ? Access.ALL : Access.inside(virtualHosts);
    }

    /** Hashes the password, which takes a few milliseconds. */
    public User toUser() {
        return new User(name, password, role, loopbackOnly, access()).withLimits(limits);
    }

    /** Omits the password. */
    @Override
    public String toString() {
        return "UserConfig[name=" + name + ", virtualHosts=" + virtualHosts + ", loopbackOnly=" + loopbackOnly
                + ", role=" + role + ", permissions=" + permissions + ", limits=" + limits + "]";
    }
}
