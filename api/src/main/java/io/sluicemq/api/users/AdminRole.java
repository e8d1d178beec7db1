package io.sluicemq.api.users;

import java.util.Locale;

/** A user's level of access to the admin API. Each role includes the preceding ones. */
public enum AdminRole {
    /** Views resources and statistics, but not messages. */
    MONITOR,
    /** Reads and moves messages, and manages resources and connections, within the user's permissions. */
    OPERATOR,
    /** Changes users, permissions and settings. */
    ADMINISTRATOR;

    public boolean includes(AdminRole other) {
        return compareTo(other) >= 0;
    }

    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
