package io.sluicemq.security;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.auth.ExternalLogin;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.base.AuditLogger;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.LogSanitizer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.SnapshotRef;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Authenticates {@link UserAccountsSnapshot users} with SCRAM (RFC 5802, RFC 7677), PLAIN (RFC 4616), AMQPLAIN or EXTERNAL (RFC 4422),
 * and optionally loopback peers with ANONYMOUS (RFC 4505). Slow password hashing runs on the {@link PasswordHashExecutor}. May be
 * called from any event loop. Tokens, also by XOAUTH2, and the passwords of other users go to {@link ExternalUsers}.
 *
 * <p>Neither the error nor its timing reveals why a login failed. The reason is logged, with a rate limit.
 */
public final class SaslAuthenticator implements Authenticator, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(SaslAuthenticator.class);

    /** Failures go to the audit logger, so that the logging configuration can restrict access to them. */
    private static final Logger AUDIT = LoggerFactory.getLogger(AuditLogger.LOGGER);

    /** The delay for logins with a user name that has too many recent failures. */
    private static final long DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final String NEW_SECRET = "update-secret";

    /** More round trips than any supported mechanism needs. */
    private static final int MAX_RESPONSES = 4;

    /** Bounds the cost of a login while allowing tokens of several kilobytes as passwords. */
    private static final int MAX_RESPONSE_BYTES = 32 * 1024;

    private static final UserPrincipal ANONYMOUS_USER =
            new UserPrincipal("anonymous", true, new SnapshotRef<>(UserAccess.ALL));

    private final SnapshotRef<UserAccountsSnapshot> users;
    private final boolean anonymousAllowed;
    private final PasswordHashExecutor hashExecutor;
    private final LogRateLimiter refusalLimiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(1));
    private final LogRateLimiter errorLimiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10));
    private final LongAdder failures = new LongAdder();
    private final LoginThrottle throttle;
    private final ExternalUsers external;
    private volatile BiConsumer<String, HashedPassword> rehashListener = (_, _) -> {};

    /**
     * Creates an authenticator that reads the current {@code users} for every login.
     *
     * @param anonymousAllowed whether ANONYMOUS is offered to loopback peers
     * @param failuresPerMinute the failure rate above which logins from an address are rejected
     */
    public SaslAuthenticator(SnapshotRef<UserAccountsSnapshot> users, boolean anonymousAllowed, int failuresPerMinute) {
        this(users, anonymousAllowed, failuresPerMinute, new PasswordHashExecutor());
    }

    SaslAuthenticator(SnapshotRef<UserAccountsSnapshot> users, boolean anonymousAllowed, int failuresPerMinute,
            PasswordHashExecutor hashExecutor) {
        this.users = users;
        this.anonymousAllowed = anonymousAllowed;
        this.hashExecutor = hashExecutor;
        this.throttle = new LoginThrottle(failuresPerMinute);
        this.external = new ExternalUsers(users);
    }

    public ExternalUsers external() {
        return external;
    }

    /**
     * Sets the listener for a user's name and imported password once that is {@linkplain HashedPassword#rehashed
     * rehashed}. It runs on a hashing thread before the login completes, and may block.
     */
    public void onRehashed(BiConsumer<String, HashedPassword> listener) {
        rehashListener = listener;
    }

    /** Throws {@link AuthenticationException} on a mismatch. */
    private SaslStep verifyAndRehash(AuthenticationResult.Deferred deferred) {
        SaslStep step = deferred.verification().get();
        User user = users.get().find(deferred.user());
        if (user != null && user.storedPassword() != null && user.storedPassword().rehashed() != null) {
            rehashListener.accept(user.name(), user.storedPassword());
        }
        return step;
    }

    @Override
    public List<String> mechanisms(Peer peer) {
        List<String> offered = new ArrayList<>();
        if (peer.certificate() != null) {
            offered.add("EXTERNAL");
        }
        // Clients prefer SCRAM, which can verify neither a token nor an LDAP password.
        if (external.isEmpty() || !peer.policy().mechanisms().isEmpty()) {
            for (ScramHash hash : ScramHash.values()) {
                offered.add(hash.mechanism());
            }
        }
        offered.add("PLAIN");
        offered.add("AMQPLAIN");
        if (external.has(IdentityProvider.OAUTH2)) {
            offered.add("XOAUTH2");
        }
        if (!peer.policy().mechanisms().isEmpty()) {
            offered.retainAll(peer.policy().mechanisms());
        }
        if (mayBeAnonymous(peer)) {
            offered.add("ANONYMOUS");
        }
        return offered;
    }

    @Override
    public SaslExchange begin(String mechanism, Peer peer, Loop loop) {
        return new LoginExchange(mechanism, mechanism(mechanism, peer), peer, loop);
    }

    @Override
    public @Nullable UserPrincipal admit(String user, Peer peer) {
        User found = users.get().find(user);
        return found == null || found.isShard() || !found.mayConnectFrom(peer) ? null : found.admit(peer);
    }

    @Override
    public boolean isLinkAccessRevoked(String user) {
        User found = users.get().find(user);
        return found == null || !users.get().accessOf(found).link();
    }

    private SaslMechanism mechanism(String name, Peer peer) {
        if (!mechanisms(peer).contains(name)) {
            return response -> {
                throw name.equals("ANONYMOUS")
                        ? AuthenticationException.missingCredentials()
                        : new AuthenticationException(null, "the SASL mechanism was not offered");
            };
        }
        Function<Credentials, AuthenticationResult> verifier = credentials -> {
            AuthenticationResult remote = external.authenticate(credentials);
            return remote == null ? users.get().authenticate(credentials, peer) : remote;
        };
        return switch (name) {
            case "EXTERNAL" -> new SaslExternalMechanism(users, peer);
            case "PLAIN" -> new SaslPasswordMechanism(SaslPlainResponseParser::read, verifier);
            case "AMQPLAIN" -> new SaslPasswordMechanism(AmqplainResponseParser::read, verifier);
            case "XOAUTH2" -> new SaslPasswordMechanism(SaslXoauth2ResponseParser::read, verifier);
            case "ANONYMOUS" -> response -> response == null ? SaslMechanism.emptyChallenge() : anonymous(peer);
            default -> new ScramMechanism(scramHash(name), users, peer);
        };
    }

    private static ScramHash scramHash(String mechanism) {
        for (ScramHash hash : ScramHash.values()) {
            if (hash.mechanism().equals(mechanism)) {
                return hash;
            }
        }
        throw new IllegalStateException("SASL mechanism " + mechanism + " is offered but not implemented");
    }

    /** Returns the user with this {@link UserPrincipal#id} without a login, or null. An external user has claims. */
    public @Nullable UserPrincipal findUser(String id, ExternalLogin.@Nullable Claims claims) {
        if (claims != null) {
            return external.restore(id, claims);
        } else if (users.get().find(id) instanceof User user) {
            return user.principal();
        }
        return anonymousAllowed && id.equals(ANONYMOUS_USER.id()) ? ANONYMOUS_USER : null;
    }

    /** Ignores the trace information in the response (RFC 4505 §2). */
    private AuthenticationResult anonymous(Peer peer) {
        String name = peer.policy().anonymousUser();
        if (name == null) {
            return AuthenticationResult.success(ANONYMOUS_USER);
        }
        User user = users.get().find(name);
        if (user == null || user.isShard()) {
            throw AuthenticationException.notEvaluated(name, "the listener's anonymous-user does not exist");
        }
        UserPrincipal named = user.admit(peer);
        return AuthenticationResult.success(new UserPrincipal(name, true, named.access(), named.usage()));
    }

    @Override
    public void renew(UserPrincipal user, byte[] secret, Peer peer, Loop loop, Callback<UserPrincipal> callback) {
        AuthenticationResult result;
        try {
            if (user.anonymous()) {
                throw new AuthenticationException(user.name(), "an anonymous user has no secret to update");
            }
            if (secret.length == 0) {
                throw new AuthenticationException(user.name(), "the new secret is empty");
            }
            Credentials credentials = new Credentials(user.name(), secret, 0, secret.length);
            result = user.external() instanceof ExternalLogin login
                    ? external.renew(login, credentials.password())
                    : users.get().authenticate(credentials, peer);
        } catch (AuthenticationException e) {
            refuse(e, NEW_SECRET, peer, loop, callback);
            return;
        }
        complete(result, peer, loop, step -> callback.onSuccess(((SaslStep.Success) step).user()),
                failure -> refuse(failure, NEW_SECRET, peer, loop, callback));
    }

    /** Reports a result on the event loop, subject to login throttling. */
    private void complete(
            AuthenticationResult result, Peer peer, Loop loop, Consumer<SaslStep> done,
            Consumer<AuthenticationException> refused) {
        switch (result) {
            // Nobody may be able to cut the shards off from each other. A wrong secret is throttled like any other,
            // because it costs a slow hash or a request to an identity provider.
            case AuthenticationResult.Immediate now when now.step() instanceof SaslStep.Success success
                    && !success.user().name().equals(ShardNetwork.USER) ->
                applyThrottle(
                        success.user().name(), peer, loop, refused, () -> {
                            throttle.onSuccess(peer, success.user().name());
                            done.accept(success);
                        });
            case AuthenticationResult.Immediate now -> done.accept(now.step());
            case AuthenticationResult.Deferred deferred -> applyThrottle(
                    deferred.user(), peer, loop, refused, () -> hash(deferred, peer, loop, done, refused));
            case AuthenticationResult.Remote remote when remote.guessable() -> applyThrottle(
                    remote.user(), peer, loop, refused, () -> ask(remote, loop, step -> {
                        throttle.onSuccess(peer, remote.user());
                        done.accept(step);
                    }, refused));
            case AuthenticationResult.Remote remote ->
                ask(remote, loop, done, failure -> refused.accept(failure.unthrottled()));
        }
    }

    /** Continues, delays or rejects a login, depending on recent failures. */
    private void applyThrottle(String user, Peer peer, Loop loop, Consumer<AuthenticationException> refused,
            Runnable proceed) {
        switch (throttle.decide(peer, user, loop.nanoTime())) {
            case ALLOW -> proceed.run();
            case DELAY -> loop.schedule(DELAY_NANOS, proceed);
            case REJECT -> refused.accept(
                    AuthenticationException.notEvaluated(user, "too many recent failed logins from this address"));
        }
    }

    private void hash(
            AuthenticationResult.Deferred deferred, Peer peer, Loop loop, Consumer<SaslStep> done,
            Consumer<AuthenticationException> refused) {
        boolean submitted = hashExecutor.tryRun(() -> verifyAndPost(() -> verifyAndRehash(deferred), loop, step -> {
            throttle.onSuccess(peer, deferred.user());
            done.accept(step);
        }, refused));
        if (!submitted) {
            refused.accept(AuthenticationException.notEvaluated(
                    deferred.user(), "too many logins are waiting for password verification"));
        }
    }

    private void ask(AuthenticationResult.Remote remote, Loop loop, Consumer<SaslStep> done,
            Consumer<AuthenticationException> refused) {
        try {
            remote.executor().execute(
                    () -> verifyAndPost(() -> new SaslStep.Success(remote.verification().get(), null), loop, done,
                            refused));
        } catch (RejectedExecutionException e) {
            refused.accept(AuthenticationException.unavailable(remote.user(), String.valueOf(e.getMessage())));
        }
    }

    /** Runs a verification on this thread, and reports its result on the event loop. */
    private void verifyAndPost(Supplier<SaslStep> verification, Loop loop, Consumer<SaslStep> done,
            Consumer<AuthenticationException> refused) {
        Runnable outcome = runVerification(verification, done, refused);
        try {
            loop.execute(outcome);
        } catch (RejectedExecutionException e) {
            LOG.debug("Login result discarded because the broker is shutting down", e);
        }
    }

    private Runnable runVerification(Supplier<SaslStep> verification, Consumer<SaslStep> done,
            Consumer<AuthenticationException> refused) {
        try {
            SaslStep step = verification.get();
            return () -> done.accept(step);
        } catch (AuthenticationException e) {
            return () -> refused.accept(e);
        } catch (RuntimeException | Error e) {
            LogEvent.PASSWORD_CHECK_FAILED.log(LOG, errorLimiter, System.nanoTime(),
                    "Password verification failed with an internal error", e);
            return () -> refused
                    .accept(new AuthenticationException(null, "internal error during password verification"));
        }
    }

    /** Stops the hashing threads. Queued logins never complete. */
    @Override
    public void close() {
        hashExecutor.close();
        external.close();
    }

    /** One login, with limits on the number and size of responses. Owned by the peer's event loop. */
    private final class LoginExchange implements SaslExchange {

        private final String name;
        private final SaslMechanism mechanism;
        private final Peer peer;
        private final Loop loop;
        private int responses;
        private long bytes;
        private boolean finished;
        private boolean inProgress;
        /** Whether the mechanism uses a password and therefore needs throttling. */
        private final boolean guessable;

        LoginExchange(String name, SaslMechanism mechanism, Peer peer, Loop loop) {
            this.name = name;
            this.mechanism = mechanism;
            this.peer = peer;
            this.loop = loop;
            this.guessable = !name.equals("EXTERNAL") && !name.equals("ANONYMOUS");
        }

        @Override
        public void respond(byte @Nullable [] response, Callback<SaslStep> callback) {
            if (finished || inProgress) {
                throw new IllegalStateException(
                        finished
                                ? "SASL response after the outcome"
                                : "SASL response while another is being evaluated");
            }
            AuthenticationResult next;
            inProgress = true;
            try {
                next = evaluate(response);
            } catch (AuthenticationException e) {
                if (e.user() == null) {
                    refused(e, callback);
                } else {
                    // Throttle failures like successes, so that timing does not reveal the outcome.
                    applyThrottle(e.user(), peer, loop, failure -> refused(failure, callback),
                            () -> refused(e, callback));
                }
                return;
            }
            Consumer<SaslStep> done = step -> {
                inProgress = false;
                finished = step instanceof SaslStep.Success;
                callback.onSuccess(step);
            };
            if (next instanceof AuthenticationResult.Immediate now && !guessable) {
                done.accept(now.step());
            } else {
                complete(next, peer, loop, done, failure -> refused(failure, callback));
            }
        }

        private void refused(AuthenticationException failure, Callback<SaslStep> callback) {
            inProgress = false;
            finished = true;
            refuse(failure, name, peer, loop, callback);
        }

        private AuthenticationResult evaluate(byte @Nullable [] response) {
            responses++;
            bytes += response == null ? 0 : response.length;
            if (responses > MAX_RESPONSES || bytes > MAX_RESPONSE_BYTES) {
                throw new AuthenticationException(null, "too many or too large SASL responses");
            }
            if (response == null && responses > 1) {
                throw new IllegalArgumentException("only the initial SASL response may be null");
            }
            try {
                return mechanism.evaluate(response);
            } catch (AuthenticationException e) {
                if (e.isMissingCredentials() && peer.policy().anonymousUser() != null) {
                    return anonymous(peer); // some clients send PLAIN with an empty name and password
                }
                throw e;
            }
        }
    }

    /** Returns the number of failed logins and secret updates. */
    public long failures() {
        return failures.sum();
    }

    private boolean mayBeAnonymous(Peer peer) {
        return peer.policy().anonymousUser() != null || (anonymousAllowed && peer.loopback());
    }

    /** Logs the actual reason and sends the peer a generic one. */
    private void refuse(AuthenticationException failure, String mechanism, Peer peer, Loop loop, Callback<?> callback) {
        if (failure.isClientFault()) {
            throttle.onFailure(peer, failure.user(), loop.nanoTime());
        }
        LogEvent.LOGIN_REFUSED.log(AUDIT, refusalLimiter, loop.nanoTime(),
                "Login refused for user '{}' from {} using {}: {}",
                LogSanitizer.sanitize(failure.user() == null ? "" : failure.user()), peer.address(),
                LogSanitizer.sanitize(mechanism), failure.getMessage());
        if (failure.isProviderFault()) {
            callback.onFailure(new BrokerError.Unavailable("the identity provider is unavailable; try again later"));
            return;
        }
        failures.increment();
        callback.onFailure(failure.isMissingCredentials()
                ? BrokerError.LoginRefused.MISSING_CREDENTIALS
                : new BrokerError.LoginRefused("invalid user name or password"));
    }
}
