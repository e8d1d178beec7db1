package io.sluicemq.security;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator.Peer;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.testkit.ManualLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Logins of users with hashed passwords. */
class HashedPasswordTest {

    /** A failure limit high enough to disable throttling. */
    private static final int NO_THROTTLING = 1_000_000;

    private static final Peer REMOTE = new Peer("192.0.2.7:50123", false);
    private static final int FEW_ITERATIONS = ScramKeys.MIN_ITERATIONS;

    private final Queue<Runnable> slow = new ArrayDeque<>();
    private boolean full;
    private final SnapshotRef<UserAccountsSnapshot> users =
            new SnapshotRef<>(UserAccountsSnapshot.of(List.of(ann("pencil", UserAccess.ALL)), secret()));
    private final SaslAuthenticator authenticator =
            new SaslAuthenticator(users, false, NO_THROTTLING, new PasswordHashExecutor(task -> {
                if (full) {
                    throw new RejectedExecutionException("full");
                }
                slow.add(task);
            }, () -> {}));
    private final ManualLoop loop = ManualLoop.single();

    private static byte[] secret() {
        return new byte[] {1, 2, 3};
    }

    private static User ann(String password, UserAccess access) {
        return User.stored("ann", HashedPassword.of(password, FEW_ITERATIONS, FEW_ITERATIONS), false,
                access);
    }

    private static final class Outcome implements Callback<SaslStep> {
        private final List<SaslStep> steps = new ArrayList<>();
        private BrokerError refusal;

        @Override
        public void onSuccess(SaslStep step) {
            steps.add(step);
        }

        @Override
        public void onFailure(BrokerError error) {
            refusal = error;
        }

        UserPrincipal principal() {
            return ((SaslStep.Success) steps.getLast()).user();
        }

        boolean isOpen() {
            return steps.isEmpty() && refusal == null;
        }
    }

    private Outcome plain(String name, String password) {
        var outcome = new Outcome();
        SaslExchange exchange = authenticator.begin("PLAIN", REMOTE, loop);
        loop.run(() -> exchange.respond(("\0" + name + "\0" + password).getBytes(UTF_8), outcome));
        return outcome;
    }

    /** Runs the queued hashing tasks, then the event loop. */
    private int hash() {
        int count = slow.size();
        while (!slow.isEmpty()) {
            slow.poll().run();
        }
        loop.runAll();
        return count;
    }

    @Test
    void shouldVerifyOffEventLoopAndCacheResult() {
        Outcome first = plain("ann", "pencil");
        assertThat(first.isOpen()).isTrue();
        assertThat(hash()).isOne();
        assertThat(first.principal().name()).isEqualTo("ann");
        assertThat(plain("ann", "pencil").principal().name()).isEqualTo("ann");
        assertThat(slow).isEmpty();
    }

    @Test
    void shouldNotCacheWrongPasswords() {
        plain("ann", "pencil");
        hash();
        for (String wrong : List.of("pencil2", "Pencil", "pencil\u0007")) {
            Outcome outcome = plain("ann", wrong);
            assertThat(hash()).isOne();
            assertThat(outcome.refusal).isInstanceOf(BrokerError.LoginRefused.class);
        }
    }

    @Test
    void shouldHashForUnknownUser() {
        Outcome outcome = plain("nobody", "pencil");
        assertThat(outcome.isOpen()).isTrue();
        assertThat(slow).hasSize(1);
        // The decoy uses the default iteration count of stored passwords.
        assertThat(users.get().decoys().keys(ScramHash.SHA_256, "nobody").iterations())
                .isEqualTo(ScramHash.SHA_256.iterations());
    }

    @Test
    void shouldInvalidateCacheOnlyOnPasswordChange() {
        plain("ann", "pencil");
        hash();
        succeed(UserAccountsSnapshot.of(List.of(User.stored("ann", HashedPassword.parse(
                users.get().find("ann").storedPassword().sha256(), users.get().find("ann").storedPassword().sha512()),
                false, UserAccess.NONE)), secret()));
        assertThat(plain("ann", "pencil").principal().canAccess("/")).isFalse();
        assertThat(slow).isEmpty();
        succeed(UserAccountsSnapshot.of(List.of(ann("pencil", UserAccess.ALL)), secret()));
        assertThat(plain("ann", "pencil").isOpen()).isTrue();
    }

    @Test
    void shouldUpdatePermissionsOfLoggedInUsers() {
        Outcome login = plain("ann", "pencil");
        hash();
        UserPrincipal ann = login.principal();
        succeed(UserAccountsSnapshot.of(List.of(ann("other", UserAccess.allIn(Set.of("shop")))), secret()));
        assertThat(ann.canAccess("/")).isFalse();
        assertThat(ann.canAccess("shop")).isTrue();
        succeed(UserAccountsSnapshot.of(List.of(), secret()));
        assertThat(ann.canAccess("shop")).isFalse();
        succeed(UserAccountsSnapshot.of(List.of(ann("pencil", UserAccess.ALL)), secret()));
        assertThat(ann.canAccess("/")).as("another user with the same name").isFalse();
    }

    private void succeed(UserAccountsSnapshot next) {
        UserAccountsSnapshot before = users.get();
        UserAccountsSnapshot all = next.inheritingFrom(before);
        users.publish(all);
        all.apply(before);
    }

    @Test
    void shouldRefuseWhenHashQueueIsFull() {
        full = true;
        assertThat(plain("ann", "pencil").refusal).isInstanceOf(BrokerError.LoginRefused.class);
    }

    @ParameterizedTest
    @ValueSource(strings = {"SHA-256", "SHA-512"})
    void shouldAuthenticateScramWithoutSlowHash(String hash) {
        var client = new ScramClient(hash, "ann", "pencil", "nonce");
        SaslExchange exchange = authenticator.begin("SCRAM-" + hash, REMOTE, loop);
        var outcome = new Outcome();
        loop.run(() -> exchange.respond(client.first(), outcome));
        byte[] challenge = ((SaslStep.Challenge) outcome.steps.getLast()).data();
        loop.run(() -> exchange.respond(client.last(challenge), outcome));
        assertThat(outcome.principal().name()).isEqualTo("ann");
        assertThat(slow).isEmpty();
    }

    @Test
    void shouldRoundTripKeysWithoutRevealingThem() {
        HashedPassword password = HashedPassword.of("pencil", FEW_ITERATIONS, FEW_ITERATIONS);
        assertThat(HashedPassword.parse(password.sha256(), password.sha512())).isEqualTo(password);
        assertThat(password.toString()).doesNotContain(password.sha256()).doesNotContain("pencil");
        assertThat(HashedPassword.of("pencil", FEW_ITERATIONS, FEW_ITERATIONS)).isNotEqualTo(password);
    }

    @Test
    void shouldRejectMalformedKeys() {
        HashedPassword good = HashedPassword.of("pencil", FEW_ITERATIONS, FEW_ITERATIONS);
        for (String bad : List.of(
                "", "1:2:3:4", good.sha512(), good.sha256() + "x", "100:" + good.sha256().substring(5),
                "99999999:" + good.sha256().substring(5))) {
            assertThatThrownBy(() -> HashedPassword.parse(bad, good.sha512()))
                    .isInstanceOf(IllegalArgumentException.class);
        }
        assertThatThrownBy(() -> HashedPassword.of("bell\u0007")).isInstanceOf(IllegalArgumentException.class)
                .hasMessageNotContaining("bell");
    }
}
