package io.sluicemq.security;

import io.sluicemq.api.auth.Authenticator.Peer;
import io.sluicemq.base.SnapshotRef;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * SASL PLAIN (RFC 4616) and AMQPLAIN: a single response with a name and password. An empty initial response is treated
 * as absent, because AMQP 0-9-1 cannot express the difference.
 */
final class SaslPasswordMechanism implements SaslMechanism {

    private final Function<byte[], Credentials> reader;
    private final SnapshotRef<UserAccountsSnapshot> users;
    private final Peer peer;
    private boolean challenged;

    SaslPasswordMechanism(Function<byte[], Credentials> reader, SnapshotRef<UserAccountsSnapshot> users, Peer peer) {
        this.reader = reader;
        this.users = users;
        this.peer = peer;
    }

    @Override
    public AuthenticationResult evaluate(byte @Nullable [] response) {
        if (!challenged && (response == null || response.length == 0)) {
            challenged = true;
            return SaslMechanism.emptyChallenge();
        }
        return users.get().authenticate(reader.apply(Objects.requireNonNull(response)), peer);
    }
}
