package io.sluicemq.server.config;

import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.base.option.Settings;
import io.sluicemq.security.Grant;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.Map;

/** Reads a user's permissions and limits from the configuration. */
public final class PermissionsReader {

    private PermissionsReader() {}

    public static UserLimits limits(Settings user) {
        Map<UserLimit, Long> limits = new EnumMap<>(UserLimit.class);
        UsersSection.USER_LIMITS.forEach((limit, option) -> limits.put(limit, user.get(option)));
        return new UserLimits(limits);
    }

    /** Returns the grants by virtual host. The settings must already be validated. */
    public static Map<String, Grant> read(Settings user) {
        Map<String, Grant> grants = new LinkedHashMap<>();
        for (Settings section : user.list(UsersSection.USER_PERMISSIONS)) {
            section.find(UsersSection.PERMISSION_HOST)
                    .ifPresent(host -> grants.put(
                            host,
                            Grant.of(
                                    section.get(UsersSection.CONFIGURE), section.get(UsersSection.WRITE),
                                    section.get(UsersSection.READ))));
        }
        return grants;
    }
}
