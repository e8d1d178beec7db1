package io.sluicemq.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.auth.Authenticator.Peer;
import io.sluicemq.security.LoginThrottle.Decision;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class LoginThrottleTest {

    private static final Peer ATTACKER = new Peer("192.0.2.7:50123", false);
    private static final Peer OTHER = new Peer("192.0.2.8:50123", false);

    private final LoginThrottle logins = new LoginThrottle(10);
    private long now = -5; // nanoTime may be negative

    private void fail(Peer peer, String user, int times) {
        for (int i = 0; i < times; i++) {
            logins.onFailure(peer, user, now);
        }
    }

    private void advance(Duration time) {
        now += time.toNanos();
    }

    @Test
    void shouldRejectAddressAfterTooManyFailures() {
        fail(ATTACKER, "ann", 9);
        assertThat(logins.decide(ATTACKER, "ann", now)).isEqualTo(Decision.ALLOW);
        fail(new Peer("192.0.2.7:999", false), "ben", 1);
        assertThat(logins.decide(ATTACKER, "ann", now)).isEqualTo(Decision.REJECT);
        assertThat(logins.decide(ATTACKER, "anybody", now)).isEqualTo(Decision.REJECT);
        assertThat(logins.decide(OTHER, "ann", now)).isEqualTo(Decision.ALLOW);
    }

    @Test
    void shouldExpireFailures() {
        fail(ATTACKER, "ann", 10);
        advance(Duration.ofSeconds(7));
        assertThat(logins.decide(ATTACKER, "ann", now)).isEqualTo(Decision.ALLOW);
        fail(ATTACKER, "ann", 1);
        assertThat(logins.decide(ATTACKER, "ann", now)).isEqualTo(Decision.REJECT);
        fail(ATTACKER, "ann", 10_000);
        advance(Duration.ofSeconds(67));
        assertThat(logins.decide(ATTACKER, "ann", now)).isEqualTo(Decision.ALLOW);
    }

    @Test
    void shouldAllowPreviouslySuccessfulAddressAndName() {
        logins.onSuccess(ATTACKER, "ann");
        fail(ATTACKER, "ben", 1_000);
        assertThat(logins.decide(ATTACKER, "ben", now)).isEqualTo(Decision.REJECT);
        assertThat(logins.decide(ATTACKER, "ann", now)).isEqualTo(Decision.ALLOW);
        fail(ATTACKER, "ann", 10);
        assertThat(logins.decide(ATTACKER, "ann", now)).isEqualTo(Decision.REJECT);
    }

    /** One failure from each of a thousand addresses. */
    @Test
    void shouldDelayButNotLockOutAttackedName() {
        logins.onSuccess(OTHER, "ann");
        for (int i = 0; i < 1_000; i++) {
            fail(new Peer("10.0." + i / 250 + "." + i % 250 + ":1", false), "ann", 1);
        }
        assertThat(logins.decide(ATTACKER, "ann", now)).isEqualTo(Decision.DELAY);
        assertThat(logins.decide(OTHER, "ann", now)).isEqualTo(Decision.ALLOW);
        assertThat(logins.decide(ATTACKER, "ben", now)).isEqualTo(Decision.ALLOW);
    }

    @Test
    void shouldTreatIpv6PrefixAsOneAddress() {
        for (int i = 0; i < 10; i++) {
            fail(new Peer("[2001:db8:1:2:0:0:0:" + i + "]:1", false), null, 1);
        }
        assertThat(logins.decide(new Peer("[2001:db8:1:2:9:9:9:9]:1", false), "ann", now)).isEqualTo(Decision.REJECT);
        assertThat(logins.decide(new Peer("[2001:db8:1:3:0:0:0:1]:1", false), "ann", now)).isEqualTo(Decision.ALLOW);
    }
}
