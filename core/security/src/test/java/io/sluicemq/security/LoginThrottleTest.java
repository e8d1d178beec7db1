package io.sluicemq.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.auth.Authenticator.Peer;
import io.sluicemq.security.LoginThrottle.Decision;
import io.sluicemq.testkit.ExceedsLimit;
import java.time.Duration;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class LoginThrottleTest {

    private static final Peer ATTACKER = new Peer("192.0.2.7:50123", false);
    private static final Peer OTHER = new Peer("192.0.2.8:50123", false);

    private final LoginThrottle logins = new LoginThrottle(10);
    private long now = -5; // nanoTime may be negative
    private int guesses;

    private LoginAttempt guess(Peer peer, String user) {
        return LoginAttempt.of(peer, user, new byte[0], "guess " + guesses++);
    }

    private Decision decide(Peer peer, String user) {
        return logins.decide(guess(peer, user), now);
    }

    /** Tries ten times per second for ten minutes, and returns how many attempts were verified. */
    private int keepFailing(IntFunction<LoginAttempt> attempts, Runnable check) {
        int verified = 0;
        for (int i = 0; i < 6000; i++) {
            LoginAttempt attempt = attempts.apply(i);
            if (logins.decide(attempt, now) == Decision.ALLOW) {
                logins.onFailure(attempt, now);
                verified++;
            }
            check.run();
            advance(Duration.ofMillis(100));
        }
        return verified;
    }

    private void fail(Peer peer, String user, int times) {
        for (int i = 0; i < times; i++) {
            logins.onFailure(guess(peer, user), now);
        }
    }

    private void advance(Duration time) {
        now += time.toNanos();
    }

    @Test
    void shouldRejectOnlyTheFailingUserOfAnAddress() {
        fail(ATTACKER, "ann", 9);
        assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.ALLOW);
        fail(new Peer("192.0.2.7:999", false), "ann", 1);
        assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.REJECT_PAIR);
        assertThat(decide(OTHER, "ann")).isEqualTo(Decision.ALLOW);

        assertThat(keepFailing(_ -> guess(ATTACKER, "ann"),
                () -> assertThat(decide(ATTACKER, "ben")).isEqualTo(Decision.ALLOW))).isBetween(99, 100);
    }

    @Test
    void shouldNotLockOutAUserWhoseOtherClientRepeatsAnOldPassword() {
        LoginAttempt stale = guess(ATTACKER, "ann");
        assertThat(keepFailing(_ -> stale, () -> assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.ALLOW)))
                .isBetween(100, 105);
    }

    /** The upper bound allows for names that share a slot. */
    @Test
    void shouldThrottleAnAddressThatTriesManyNames() {
        assertThat(keepFailing(i -> guess(ATTACKER, "user" + i), () -> {})).isBetween(100, 120);
        assertThat(decide(OTHER, "ann")).isEqualTo(Decision.ALLOW);
    }

    @Test
    void shouldThrottleAnAddressThatGuessesForSeveralNames() {
        assertThat(keepFailing(i -> guess(ATTACKER, "user" + i % 9), () -> {})).isBetween(500, 550);
    }

    @Test
    void shouldExpireFailures() {
        fail(ATTACKER, "ann", 10);
        advance(Duration.ofSeconds(7));
        assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.ALLOW);
        fail(ATTACKER, "ann", 1);
        assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.REJECT_PAIR);
        fail(ATTACKER, "ann", 10_000);
        advance(Duration.ofSeconds(67));
        assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.ALLOW);
    }

    @Test
    void shouldAllowPreviouslySuccessfulAddressAndName() {
        logins.onSuccess(guess(ATTACKER, "ann"));
        fail(ATTACKER, "ben", 1_000);
        assertThat(decide(ATTACKER, "ben")).isEqualTo(Decision.REJECT_PAIR);
        assertThat(decide(ATTACKER, "anybody")).isEqualTo(Decision.REJECT_SOURCE);
        assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.ALLOW);
        fail(ATTACKER, "ann", 10);
        assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.REJECT_PAIR);
    }

    /** One failure from each of a thousand addresses. */
    @Test
    void shouldDelayButNotLockOutAttackedName() {
        logins.onSuccess(guess(OTHER, "ann"));
        for (int i = 0; i < 1_000; i++) {
            fail(new Peer("10.0." + i / 250 + "." + i % 250 + ":1", false), "ann", 1);
        }
        assertThat(decide(ATTACKER, "ann")).isEqualTo(Decision.DELAY);
        assertThat(decide(OTHER, "ann")).isEqualTo(Decision.ALLOW);
        assertThat(decide(ATTACKER, "ben")).isEqualTo(Decision.ALLOW);
    }

    @Test
    void shouldTreatIpv6PrefixAsOneAddress() {
        for (int i = 0; i < 10; i++) {
            fail(new Peer("[2001:db8:1:2:0:0:0:" + i + "]:1", false), "ann", 1);
        }
        assertThat(decide(new Peer("[2001:db8:1:2:9:9:9:9]:1", false), "ann")).isEqualTo(Decision.REJECT_PAIR);
        assertThat(decide(new Peer("[2001:db8:1:3:0:0:0:1]:1", false), "ann")).isEqualTo(Decision.ALLOW);
    }

    @Tag("full")
    @Test
    @ExceedsLimit("Remembered login failures")
    void shouldAllowOthersAfterFailuresForMoreNamesThanCounters() {
        for (int i = 0; i < 20_000; i++) {
            fail(ATTACKER, "user" + i, 1);
        }

        assertThat(decide(ATTACKER, "next")).isNotEqualTo(Decision.ALLOW);
        assertThat(decide(OTHER, "ann")).as("the bystander's login").isEqualTo(Decision.ALLOW);
    }
}
