package io.sluicemq.metadata.config.user;

import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.security.PermissionGrant;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Reads a user's permissions and limits from the configuration. */
public final class PermissionsReader {

    private PermissionsReader() {}

    public static UserLimits limits(ConfigValues user) {
        Map<UserLimit, Long> limits = new EnumMap<>(UserLimit.class);
        UserConfigKeys.USER_LIMITS.forEach((limit, option) -> limits.put(limit, user.get(option)));
        return new UserLimits(limits);
    }

    /** Returns the grants by virtual host. The settings must already be validated. */
    public static Map<String, PermissionGrant> read(ConfigValues user) {
        Map<String, PermissionGrant> grants = new LinkedHashMap<>();
        for (ConfigValues section : user.list(UserConfigKeys.USER_PERMISSIONS)) {
            Map<String, PermissionPatterns> topics = new HashMap<>();
            for (ConfigValues topic : section.list(UserConfigKeys.TOPICS)) {
                topic.find(UserConfigKeys.TOPIC_EXCHANGE).ifPresent(exchange -> topics.put(exchange,
                        new PermissionPatterns(List.of(), topic.get(UserConfigKeys.TOPIC_WRITE),
                                topic.get(UserConfigKeys.TOPIC_READ))));
            }
            section.find(UserConfigKeys.PERMISSION_HOST).ifPresent(host -> grants.put(host,
                    PermissionGrant.of(new PermissionPatterns(section.get(UserConfigKeys.CONFIGURE),
                            section.get(UserConfigKeys.WRITE), section.get(UserConfigKeys.READ), topics))));
        }
        return grants;
    }
}
