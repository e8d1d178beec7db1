package io.sluicemq.api.auth;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How the clients of one listener may log in.
 *
 * @param anonymousUser the user for clients without credentials, or null
 * @param mechanisms the SASL mechanisms to offer to clients with credentials; empty for all
 * @param ignoresCredentials whether clients with credentials act as the anonymous user too
 * @param anonymousPassword if not null, clients without credentials are accepted only while the anonymous user has it
 */
public record LoginPolicy(
        @Nullable String anonymousUser, List<String> mechanisms, boolean ignoresCredentials,
        @Nullable String anonymousPassword) {

    public static final LoginPolicy DEFAULT = new LoginPolicy(null, List.of(), false);

    public LoginPolicy {
        mechanisms = List.copyOf(mechanisms);
    }

    public LoginPolicy(@Nullable String anonymousUser, List<String> mechanisms, boolean ignoresCredentials) {
        this(anonymousUser, mechanisms, ignoresCredentials, null);
    }

    /** Omits the password. */
    @Override
    public String toString() {
        return "LoginPolicy[anonymousUser=" + anonymousUser + ", mechanisms=" + mechanisms + ", ignoresCredentials="
                + ignoresCredentials + "]";
    }
}
