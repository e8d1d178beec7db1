package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.link.SaslClientExchange;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The identities of an outbound connection.
 *
 * @param name identifies the connection in the admin API
 * @param virtualHost the local virtual host
 * @param user the user of the local session
 * @param hostname selects the remote virtual host (part 2, §2.7.1)
 * @param sasl starts an exchange with one of the offered mechanisms, or returns null if none is usable
 */
public record OutboundLogin(
        String name,
        String virtualHost,
        UserPrincipal user,
        String hostname,
        Function<List<String>, @Nullable SaslClientExchange> sasl) {

    /** The prefix of the close reason of a connection whose login failed. */
    public static final String FAILURE_PREFIX = "authentication failed: ";
}
