package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.base.Loop;
import io.sluicemq.base.SnapshotRef;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Accepts ANONYMOUS and the user guest, whose password may be very long. */
final class Amqp10TestAuthenticator implements Authenticator {

    private final UserPrincipal guest = UserPrincipal.named("guest", UserAccess.ALL);
    private final List<String> mechanisms;

    Amqp10TestAuthenticator(String... mechanisms) {
        this.mechanisms = List.of(mechanisms);
    }

    @Override
    public List<String> mechanisms(Peer peer) {
        return mechanisms;
    }

    @Override
    public SaslExchange begin(String mechanism, Peer peer, Loop on) {
        return (response, reply) -> {
            String text = response == null ? "" : new String(response, StandardCharsets.UTF_8);
            if (!mechanisms.contains(mechanism)) {
                reply.onFailure(new BrokerError.LoginRefused("unknown mechanism"));
            } else if (mechanism.equals("ANONYMOUS")) {
                reply.onSuccess(new SaslStep.Success(
                        new UserPrincipal("anonymous", true, new SnapshotRef<>(UserAccess.ALL)), null));
            } else if (text.startsWith("\0guest\0guest")) {
                reply.onSuccess(new SaslStep.Success(guest, null));
            } else {
                reply.onFailure(new BrokerError.LoginRefused("bad password"));
            }
        };
    }

    @Override
    public void renew(UserPrincipal user, byte[] secret, Peer peer, Loop on, Callback<UserPrincipal> reply) {
        reply.onSuccess(user);
    }
}
