package io.sluicemq.simulation.link;

import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.auth.Authenticator.Peer;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.link.SaslClientExchange;
import io.sluicemq.base.Loop;
import io.sluicemq.simulation.InvariantViolationError;
import java.util.List;

/** Both sides of a SASL exchange that always succeeds. */
final class AnonymousLinkLogin implements Authenticator, SaslClientExchange {

    private final UserPrincipal principal;

    AnonymousLinkLogin(String user) {
        this.principal = UserPrincipal.named(user, UserAccess.ALL.withLink(true));
    }

    @Override
    public List<String> mechanisms(Peer peer) {
        return List.of(mechanism());
    }

    @Override
    public SaslExchange begin(String mechanism, Peer peer, Loop loop) {
        return (response, callback) -> callback.onSuccess(new SaslStep.Success(principal, null));
    }

    @Override
    public void renew(UserPrincipal user, byte[] secret, Peer peer, Loop loop, Callback<UserPrincipal> callback) {
        callback.onSuccess(user);
    }

    @Override
    public String mechanism() {
        return "ANONYMOUS";
    }

    @Override
    public byte[] initialResponse() {
        return new byte[0];
    }

    @Override
    public void challenge(byte[] challenge, Callback<byte[]> callback) {
        throw new InvariantViolationError("unexpected SASL challenge");
    }

    @Override
    public boolean verifySuccess(byte[] additionalData) {
        return true;
    }
}
