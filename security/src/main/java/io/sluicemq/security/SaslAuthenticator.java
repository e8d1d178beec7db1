package io.sluicemq.security;

import io.sluicemq.api.Access;
import io.sluicemq.api.Authenticator;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Principal;
import io.sluicemq.api.Reply;
import io.sluicemq.api.SaslExchange;
import io.sluicemq.api.SaslStep;
import io.sluicemq.base.Audit;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.Printable;
import io.sluicemq.base.Published;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Authenticates {@link Users users} with SCRAM (RFC 5802, RFC 7677), PLAIN (RFC 4616), AMQPLAIN or EXTERNAL (RFC 4422),
 * and optionally loopback peers with ANONYMOUS (RFC 4505). Slow password hashing runs on the {@link SlowHashes}. May be
 * called from any event loop.
 *
 * <p>Neither the error nor its timing reveals why a login failed. The reason is logged, with a rate limit.
 */
public final class SaslAuthenticator implements Authenticator, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(SaslAuthenticator.class);

    /** Failures go to the audit logger, so that the logging configuration can restrict access to them. */
    private static final Logger AUDIT = LoggerFactory.getLogger(Audit.LOGGER);

    /** The delay for logins with a user name that has too many recent failures. */
    private static final long WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final String NEW_SECRET = "update-secret";
    private static final String CHECK = "password";

    /** More round trips than any supported mechanism needs. */
    private static final int MAX_RESPONSES = 4;

    /** Bounds the cost of a login while allowing tokens of several kilobytes as passwords. */
    private static final int MAX_RESPONSE_BYTES = 32 * 1024;

    private static final Principal ANYONE = new Principal("anonymous", true, new Published<>(Access.ALL));

    private final Published<Users> users;
    private final boolean anonymousAllowed;
    private final SlowHashes hashes;
    private final LogLimit logged = new LogLimit(TimeUnit.SECONDS.toNanos(1));
    private final LogLimit defects = new LogLimit(TimeUnit.SECONDS.toNanos(10));
    private final LongAdder failures = new LongAdder();
    private final LongAdder heldOff = new LongAdder();
    private final FailedLogins failedLogins;

    /**
     * Creates an authenticator that reads the current {@code users} for every login.
     *
     * @param anonymousAllowed whether ANONYMOUS is offered to loopback peers
     * @param failuresAMinute the failure rate above which logins from an address are rejected
     */
    public SaslAuthenticator(Published<Users> users, boolean anonymousAllowed, int failuresAMinute) {
        this(users, anonymousAllowed, failuresAMinute, new SlowHashes());
    }

    SaslAuthenticator(Published<Users> users, boolean anonymousAllowed, int failuresAMinute, SlowHashes hashes) {
        this.users = users;
        this.anonymousAllowed = anonymousAllowed;
        this.hashes = hashes;
        this.failedLogins = new FailedLogins(failuresAMinute);
    }

    @Override
    public List<String> mechanisms(Peer peer) {
        List<String> offered = new ArrayList<>();
        if (peer.certificate() != null) {
            offered.add("EXTERNAL");
        }
        for (ScramHash hash : ScramHash.values()) {
            offered.add(hash.mechanism());
        }
        offered.add("PLAIN");
        offered.add("AMQPLAIN");
        if (mayBeAnonymous(peer)) {
            offered.add("ANONYMOUS");
        }
        return offered;
    }

    @Override
    public SaslExchange begin(String mechanism, Peer peer, Loop loop) {
        return new Exchange(mechanism, mechanism(mechanism, peer), peer, loop);
    }

    private Mechanism mechanism(String name, Peer peer) {
        if (!mechanisms(peer).contains(name)) {
            return response -> {
                throw new Refusal(null, "the SASL mechanism was not offered");
            };
        }
        return switch (name) {
            case "EXTERNAL" -> new ExternalMechanism(users, peer);
            case "PLAIN" -> new PasswordMechanism(PlainResponse::read, users, peer);
            case "AMQPLAIN" -> new PasswordMechanism(AmqplainResponse::read, users, peer);
            case "ANONYMOUS" -> SaslAuthenticator::anonymous;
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

    /** Ignores the trace information in the response (RFC 4505 §2). */
    private static Judgement anonymous(byte[] response) {
        return response == null ? Mechanism.yourTurn() : Judgement.success(ANYONE);
    }

    @Override
    public void renew(Principal user, byte[] secret, Peer peer, Loop loop, Reply<Principal> reply) {
        Judgement judgement;
        try {
            if (user.anonymous()) {
                throw new Refusal(user.name(), "an anonymous user has no secret to update");
            }
            if (secret.length == 0) {
                throw new Refusal(user.name(), "the new secret is empty");
            }
            judgement = users.get().judge(new Credentials(user.name(), secret, 0, secret.length), peer);
        } catch (Refusal e) {
            refuse(e, NEW_SECRET, peer, loop, reply);
            return;
        }
        conclude(judgement, peer, loop, step -> reply.done(((SaslStep.Success) step).user()),
                refusal -> refuse(refusal, NEW_SECRET, peer, loop, reply));
    }

    /** Verifies a name and UTF-8 password. On failure, logs the reason and yields an empty result. Thread-safe. */
    public CompletableFuture<Optional<User>> check(String name, byte[] password, Peer peer, long nowNanos) {
        switch (failedLogins.verdict(peer, name, nowNanos)) {
            case JUDGED -> {
                return judged(name, password, peer, nowNanos);
            }
            case REFUSED -> {
                log(tooManyFailed(name), CHECK, peer, nowNanos);
                return CompletableFuture.completedFuture(Optional.empty());
            }
            case WAITS -> {
                heldOff.increment();
                Executor later = CompletableFuture.delayedExecutor(WAIT_NANOS, TimeUnit.NANOSECONDS);
                return CompletableFuture.runAsync(() -> {}, later)
                        .thenCompose(waited -> judged(name, password, peer, nowNanos));
            }
        }
        throw new IllegalStateException("unhandled login throttle decision");
    }

    private CompletableFuture<Optional<User>> judged(String name, byte[] password, Peer peer, long nowNanos) {
        try {
            Users all = users.get();
            Judgement judgement = all.judge(new Credentials(name, password, 0, password.length), peer);
            if (judgement instanceof Judgement.Now) {
                failedLogins.succeeded(peer, name);
                return CompletableFuture.completedFuture(Optional.ofNullable(all.find(name)));
            }
            CompletableFuture<Optional<User>> answer = new CompletableFuture<>();
            boolean begun = hashes.tryRun(() -> {
                try {
                    ((Judgement.Slowly) judgement).finding().get();
                    failedLogins.succeeded(peer, name);
                    answer.complete(Optional.ofNullable(all.find(name)));
                } catch (Refusal e) {
                    failed(e, CHECK, peer, nowNanos);
                    answer.complete(Optional.empty());
                } catch (RuntimeException | Error e) {
                    answer.completeExceptionally(e);
                }
            });
            if (!begun) {
                log(tooMany(name), CHECK, peer, nowNanos);
                return CompletableFuture.completedFuture(Optional.empty());
            }
            return answer;
        } catch (Refusal e) {
            failed(e, CHECK, peer, nowNanos);
            return CompletableFuture.completedFuture(Optional.empty());
        }
    }

    /** Reports a result on the event loop, subject to login throttling. */
    private void conclude(
            Judgement judgement, Peer peer, Loop loop, Consumer<SaslStep> done, Consumer<Refusal> refused) {
        switch (judgement) {
            case Judgement.Now now when now.step() instanceof SaslStep.Success success -> held(
                    success.user().name(), peer, loop, refused, () -> {
                        failedLogins.succeeded(peer, success.user().name());
                        done.accept(success);
                    });
            case Judgement.Now now -> done.accept(now.step());
            case Judgement.Slowly slowly -> held(
                    slowly.user(), peer, loop, refused, () -> hash(slowly, peer, loop, done, refused));
        }
    }

    /** Continues, delays or rejects a login, depending on recent failures. */
    private void held(String user, Peer peer, Loop loop, Consumer<Refusal> refused, Runnable goOn) {
        switch (failedLogins.verdict(peer, user, loop.nanoTime())) {
            case JUDGED -> goOn.run();
            case WAITS -> {
                heldOff.increment();
                loop.schedule(WAIT_NANOS, goOn);
            }
            case REFUSED -> refused.accept(tooManyFailed(user));
        }
    }

    private void hash(
            Judgement.Slowly slowly, Peer peer, Loop loop, Consumer<SaslStep> done, Consumer<Refusal> refused) {
        boolean begun = hashes.tryRun(() -> {
            Runnable outcome = found(slowly, step -> {
                failedLogins.succeeded(peer, slowly.user());
                done.accept(step);
            }, refused);
            try {
                loop.execute(outcome);
            } catch (RejectedExecutionException e) {
                LOG.debug("Login result discarded because the broker is shutting down", e);
            }
        });
        if (!begun) {
            refused.accept(tooMany(slowly.user()));
        }
    }

    private Runnable found(Judgement.Slowly slowly, Consumer<SaslStep> done, Consumer<Refusal> refused) {
        try {
            SaslStep step = slowly.finding().get();
            return () -> done.accept(step);
        } catch (Refusal e) {
            return () -> refused.accept(e);
        } catch (RuntimeException | Error e) {
            long times = defects.take(System.nanoTime());
            if (times > 0) {
                LogEvent.PASSWORD_CHECK_FAILED.log(LOG,
                        "Password verification failed with an internal error{}",
                        times == 1 ? "" : " (" + (times - 1) + " similar lines suppressed)", e);
            }
            return () -> refused.accept(new Refusal(null, "internal error during password verification"));
        }
    }

    private static Refusal tooMany(String user) {
        return Refusal.unjudged(user, "too many logins are waiting for password verification");
    }

    private static Refusal tooManyFailed(String user) {
        return Refusal.unjudged(user, "too many recent failed logins from this address");
    }

    /** Stops the hashing threads. Queued logins never complete. */
    @Override
    public void close() {
        hashes.close();
    }

    /** One login, with limits on the number and size of responses. Owned by the peer's event loop. */
    private final class Exchange implements SaslExchange {

        private final String name;
        private final Mechanism mechanism;
        private final Peer peer;
        private final Loop loop;
        private int responses;
        private long bytes;
        private boolean over;
        private boolean awaited;
        /** Whether the mechanism uses a password and therefore needs throttling. */
        private final boolean guessable;

        Exchange(String name, Mechanism mechanism, Peer peer, Loop loop) {
            this.name = name;
            this.mechanism = mechanism;
            this.peer = peer;
            this.loop = loop;
            this.guessable = !name.equals("EXTERNAL") && !name.equals("ANONYMOUS");
        }

        @Override
        public void respond(byte[] response, Reply<SaslStep> reply) {
            if (over || awaited) {
                throw new IllegalStateException(
                        over ? "SASL response after the outcome" : "SASL response while another is being evaluated");
            }
            Judgement next;
            awaited = true;
            try {
                next = judge(response);
            } catch (Refusal e) {
                if (e.user() == null) {
                    refused(e, reply);
                } else {
                    // Throttle failures like successes, so that timing does not reveal the outcome.
                    held(e.user(), peer, loop, refusal -> refused(refusal, reply), () -> refused(e, reply));
                }
                return;
            }
            Consumer<SaslStep> done = step -> {
                awaited = false;
                over = step instanceof SaslStep.Success;
                reply.done(step);
            };
            if (next instanceof Judgement.Now now && !guessable) {
                done.accept(now.step());
            } else {
                conclude(next, peer, loop, done, refusal -> refused(refusal, reply));
            }
        }

        private void refused(Refusal refusal, Reply<SaslStep> reply) {
            awaited = false;
            over = true;
            refuse(refusal, name, peer, loop, reply);
        }

        private Judgement judge(byte[] response) {
            responses++;
            bytes += response == null ? 0 : response.length;
            if (responses > MAX_RESPONSES || bytes > MAX_RESPONSE_BYTES) {
                throw new Refusal(null, "too many or too large SASL responses");
            }
            if (response == null && responses > 1) {
                throw new IllegalArgumentException("only the initial SASL response may be null");
            }
            return mechanism.next(response);
        }
    }

    /** Returns the number of logins delayed because of repeated failures for their user name. */
    public long heldOff() {
        return heldOff.sum();
    }

    /** Returns the number of failed logins and secret updates. */
    public long failures() {
        return failures.sum();
    }

    private boolean mayBeAnonymous(Peer peer) {
        return anonymousAllowed && peer.loopback();
    }

    /** Logs the actual reason and sends the peer a generic one. */
    private void refuse(Refusal refusal, String mechanism, Peer peer, Loop loop, Reply<?> reply) {
        failed(refusal, mechanism, peer, loop.nanoTime());
        reply.failed(new BrokerError.LoginRefused("invalid user name or password"));
    }

    private void failed(Refusal refusal, String mechanism, Peer peer, long nowNanos) {
        if (refusal.isJudged()) {
            failedLogins.failed(peer, refusal.user(), nowNanos);
        }
        log(refusal, mechanism, peer, nowNanos);
    }

    private void log(Refusal refusal, String mechanism, Peer peer, long nowNanos) {
        failures.increment();
        long times = logged.take(nowNanos);
        if (times > 0) {
            LogEvent.LOGIN_REFUSED.log(AUDIT, "Login refused for user '{}' from {} using {}: {}{}",
                    Printable.of(refusal.user() == null ? "" : refusal.user()),
                    peer.address(),
                    Printable.of(mechanism),
                    refusal.getMessage(),
                    times == 1 ? "" : " (" + (times - 1) + " similar lines suppressed)");
        }
    }
}
