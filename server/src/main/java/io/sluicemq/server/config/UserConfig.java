package io.sluicemq.server.config;

import io.sluicemq.api.UserAccess;
import io.sluicemq.api.VirtualHostPermissions;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.security.PermissionGrant;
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
        String name, String password, Set<String> virtualHosts, boolean loopbackOnly, Optional<AdminRole> role,
        Map<String, PermissionGrant> permissions, UserLimits limits, boolean link) {

    /** Creates a user with all permissions. */
    public UserConfig(String name, String password, Set<String> virtualHosts, boolean loopbackOnly) {
        this(name, password, virtualHosts, loopbackOnly, Optional.empty(), null, UserLimits.NONE, false);
    }

    public UserAccess access() {
        if (permissions != null) {
            Map<String, VirtualHostPermissions> all = new HashMap<>(permissions);
            if (virtualHosts != null) {
                virtualHosts.forEach(host -> all.putIfAbsent(host, VirtualHostPermissions.NONE));
            }
            return new UserAccess(all, null);
        }
        return virtualHosts == null ? UserAccess.ALL : UserAccess.allIn(virtualHosts);
    }

    /** Hashes the password, which takes a few milliseconds. */
    public User toUser() {
        return new User(name, password, role, loopbackOnly, access().withLink(link).withMonitor(role.isPresent()))
                .withLimits(limits);
    }

    /** Omits the password. */
    @Override
    public String toString() {
        return "UserConfig[name=" + name + ", virtualHosts=" + virtualHosts + ", loopbackOnly=" + loopbackOnly
                + ", role=" + role + ", permissions=" + permissions + ", limits=" + limits + ", link=" + link + "]";
    }
}
