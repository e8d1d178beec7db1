package io.sluicemq.api.users;

import io.sluicemq.base.Quota;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;

/** A user's immutable resource limits, in {@link UserLimit} order. Unlimited resources have no entry. */
public record UserLimits(Map<UserLimit, Long> limits) {

    public static final UserLimits NONE = new UserLimits(Map.of());

    public UserLimits {
        Map<UserLimit, Long> copy = new EnumMap<>(UserLimit.class);
        limits.forEach((limit, max) -> {
            if (max != Quota.UNLIMITED) {
                copy.put(limit, max);
            }
        });
        limits = Collections.unmodifiableMap(copy);
    }

    /** Returns the limit, or {@link Quota#UNLIMITED}. */
    public long max(UserLimit limit) {
        return limits.getOrDefault(limit, Quota.UNLIMITED);
    }

    /** Returns a copy with the changes applied; {@link Quota#UNLIMITED} removes a limit. */
    public UserLimits with(Map<UserLimit, Long> changes) {
        Map<UserLimit, Long> all = new EnumMap<>(UserLimit.class);
        all.putAll(limits);
        all.putAll(changes);
        return new UserLimits(all);
    }
}
