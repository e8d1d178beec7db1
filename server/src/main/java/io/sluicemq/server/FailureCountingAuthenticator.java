package io.sluicemq.server;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.base.Loop;
import java.util.List;

/** Wraps an authenticator to count failed logins. Thread-safe. */
final class FailureCountingAuthenticator implements Authenticator {

    private final Authenticator delegate;
    private final ConcurrentCounter failedLogins = new ConcurrentCounter();

    FailureCountingAuthenticator(Authenticator delegate) {
        this.delegate = delegate;
    }

    long failedLogins() {
        return failedLogins.sum();
    }

    @Override
    public boolean isLinkAccessRevoked(String user) {
        return delegate.isLinkAccessRevoked(user);
    }

    @Override
    public List<String> mechanisms(Peer peer) {
        return delegate.mechanisms(peer);
    }

    @Override
    public SaslExchange begin(String mechanism, Peer peer, Loop loop) {
        SaslExchange exchange = delegate.begin(mechanism, peer, loop);
        return (response, callback) -> exchange.respond(response, counted(callback));
    }

    @Override
    public void renew(UserPrincipal user, byte[] secret, Peer peer, Loop loop, Callback<UserPrincipal> callback) {
        delegate.renew(user, secret, peer, loop, counted(callback));
    }

    private <T> Callback<T> counted(Callback<T> callback) {
        return new Callback<>() {
            @Override
            public void onSuccess(T result) {
                callback.onSuccess(result);
            }

            @Override
            public void onFailure(BrokerError error) {
                failedLogins.add(1);
                callback.onFailure(error);
            }
        };
    }
}
