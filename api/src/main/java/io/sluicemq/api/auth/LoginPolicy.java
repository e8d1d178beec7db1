package io.sluicemq.api.auth;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How the clients of one listener may log in.
 *
 * @param anonymousUser the user for clients without credentials, or null
 * @param mechanisms the SASL mechanisms to offer to clients with credentials; empty for all
 */
public record LoginPolicy(@Nullable String anonymousUser, List<String> mechanisms) {

    public static final LoginPolicy DEFAULT = new LoginPolicy(null, List.of());

    public LoginPolicy {
        mechanisms = List.copyOf(mechanisms);
    }
}
