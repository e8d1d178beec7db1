package io.sluicemq.broker.settings;

import io.sluicemq.api.auth.UserPrincipal;

/**
 * The slow-consumer settings for all subscriptions of a user or of a group's members.
 *
 * @param match {@code user:NAME} or {@code group:NAME}
 */
public record SubscriberRule(String match, SlowConsumerSettings consumer) {

    private static final String USER = "user:";
    private static final String GROUP = "group:";

    static boolean isValid(String match) {
        return match.matches("(" + USER + "|" + GROUP + ").+");
    }

    boolean matches(UserPrincipal user) {
        return match.startsWith(GROUP)
                ? user.access().get().groups().contains(match.substring(GROUP.length()))
                : user.name().equals(match.substring(USER.length()));
    }
}
