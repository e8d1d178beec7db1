package io.sluicemq.api.auth;

import io.sluicemq.base.ImmutableCopy;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * How the clients of one listener may log in. It accompanies a client that is relayed to another node.
 *
 * @param anonymousUser the user for clients without credentials, or null
 * @param mechanisms the SASL mechanisms to offer to clients with credentials; empty for all
 * @param ignoresCredentials whether clients with credentials act as the anonymous user too
 * @param anonymousPassword if not null, clients without credentials are accepted only while the anonymous user has it
 * @param protocols the protocols that the listener serves
 */
public record LoginPolicy(
        @Nullable String anonymousUser, List<String> mechanisms, boolean ignoresCredentials,
        @Nullable String anonymousPassword, Set<ListenerProtocol> protocols) {

    public static final LoginPolicy DEFAULT = new LoginPolicy(null, List.of(), false, null, ListenerProtocol.ALL);

    public LoginPolicy {
        mechanisms = List.copyOf(mechanisms);
        protocols = ImmutableCopy.ofSet(protocols);
    }

    /** Returns whether a peer may use a protocol. Those between nodes are exempt, because they prove a secret. */
    public boolean allows(String protocolName) {
        return ListenerProtocol.named(protocolName).map(protocols::contains).orElse(true);
    }

    /** Omits the password. */
    @Override
    public String toString() {
        return "LoginPolicy[anonymousUser=" + anonymousUser + ", mechanisms=" + mechanisms + ", ignoresCredentials="
                + ignoresCredentials + ", protocols=" + ListenerProtocol.labels(protocols) + "]";
    }
}
