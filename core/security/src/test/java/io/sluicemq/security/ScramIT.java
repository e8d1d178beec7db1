package io.sluicemq.security;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator.Peer;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.testkit.ExceedsLimit;
import io.sluicemq.testkit.LogCapture;
import io.sluicemq.testkit.ManualLoop;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** SCRAM: RFC 5802, RFC 7677. */
class ScramIT {

    /** A failure limit high enough to disable throttling. */
    private static final int NO_THROTTLING = 1_000_000;

    private static final Peer REMOTE = new Peer("192.0.2.7:50123", false);
    private static final String NONCE = "fyko+d2lbbFgONRv9qkxdawL";

    private final ManualLoop loop = ManualLoop.single();
    private final SnapshotRef<UserAccountsSnapshot> users = new SnapshotRef<>(UserAccountsSnapshot.of(List.of(
            new User("user", "pencil", false, UserAccess.allIn(Set.of("/"))),
            new User("a,b=c", "x", false, UserAccess.ALL),
            new User("IX", "Ⅳ\u00ad", false, UserAccess.ALL),
            new User("control", "tab\there", false, UserAccess.ALL),
            new User("guest", "guest", true, UserAccess.ALL)), null));
    private final SaslAuthenticator authenticator = new SaslAuthenticator(users, false, NO_THROTTLING);
    private final LogCapture log = new LogCapture();

    @AfterEach
    void closeLog() {
        log.close();
    }

    /** Checks the test client and the server's hashes against RFC 7677 §3. */
    @Test
    @Tag("full")
    void shouldMatchRfcTestVector() {
        var client = new ScramClient("SHA-256", "user", "pencil", "rOprNGfwEbeRWgbNEkqO");
        String challenge = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        assertThat(new String(client.last(challenge.getBytes(UTF_8)), UTF_8))
                .isEqualTo("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                        + "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        assertThat(ScramClient.base64(client.serverSignature))
                .isEqualTo("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    }

    @ParameterizedTest
    @ValueSource(strings = {"SHA-256", "SHA-512"})
    @Tag("full")
    void shouldAuthenticateMutually(String hash) {
        var client = new ScramClient(hash, "user", "pencil", NONCE);
        SaslExchange exchange = authenticator.begin("SCRAM-" + hash, REMOTE, loop);
        LoginResult challenge = respond(exchange, client.first());
        assertThat(new String(challenge.challenge, UTF_8))
                .matches("r=" + java.util.regex.Pattern.quote(NONCE) + "[!-+\\--~]{32},s=[A-Za-z0-9+/]{22}==,i=4096");
        LoginResult outcome = respond(exchange, client.last(challenge.challenge));
        assertThat(outcome.principal.name()).isEqualTo("user");
        assertThat(outcome.additional()).isEqualTo("v=" + ScramClient.base64(client.serverSignature));
    }

    @Test
    @Tag("full")
    void shouldAskForTheFirstMessageIfNoneWasSent() {
        var client = new ScramClient("SHA-256", "user", "pencil", NONCE);
        SaslExchange exchange = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        assertThat(respond(exchange, null).challenge).isEmpty();
        LoginResult challenge = respond(exchange, client.first());
        assertThat(respond(exchange, client.last(challenge.challenge)).principal.name())
                .isEqualTo("user");
    }

    @Test
    @Tag("full")
    void shouldSendOnlyOneEmptyChallenge() {
        SaslExchange exchange = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        assertThat(respond(exchange, new byte[0]).challenge).isEmpty();
        assertRefused(respond(exchange, new byte[0]), "incomplete SCRAM message");
    }

    /** RFC 5802 §5.1, attribute n. */
    @Test
    @Tag("full")
    void shouldUnescapeNames() {
        assertThat(login("a,b=c", "x").principal.name()).isEqualTo("a,b=c");
    }

    /** RFC 4013 §3: compatibility characters are normalized and soft hyphens are removed. */
    @Test
    @Tag("full")
    void shouldPrepareNamesAndPasswords() {
        assertThat(login("\u2168", "IV").principal.name()).isEqualTo("IX");
        assertThat(login("I\u00adX", "IV").principal.name()).isEqualTo("IX");
        assertRefused(login("IX", "VI"), "wrong password");
        assertRefused(login("user\u0007", "pencil"), "user name contains prohibited characters");
        assertThatThrownBy(
                () -> UserAccountsSnapshot.of(List.of(new User("IX", "x", false, UserAccess.ALL),
                        new User("\u2168", "x", false, UserAccess.ALL)), null))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("SASLprep");
    }

    /** RFC 3454 table B.1. */
    @ParameterizedTest
    @ValueSource(strings = {"\u00ad", "\u200b\u200d", "\ufeff"})
    @Tag("full")
    void shouldRefuseTextThatIsEmptyAfterPreparation(String text) {
        assertRefused(login(text, "pencil"), "user name contains prohibited characters");
        assertThatThrownBy(() -> HashedPassword.of(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("SASLprep");
    }

    @Test
    @Tag("full")
    void shouldRefuseWrongPasswordAndUnknownUserIdentically() {
        LoginResult wrong = login("user", "pen");
        assertRefused(wrong, "wrong password");
        LoginResult unknown = login("nobody", "pencil");
        assertThat(((BrokerError.LoginRefused) unknown.refusal).reason())
                .isEqualTo(((BrokerError.LoginRefused) wrong.refusal).reason());
        assertRefused(unknown, "unknown user, imported hash (use PLAIN) or password invalid for SASLprep");
        assertRefused(
                login("control", "tab\there"),
                "unknown user, imported hash (use PLAIN) or password invalid for SASLprep");
        assertRefused(login("guest", "guest"), "the user may only connect via loopback");
    }

    @Test
    @Tag("full")
    void shouldNotRevealUsersThroughSalt() {
        assertThat(salt("SHA-256", "nobody")).isEqualTo(salt("SHA-256", "nobody"))
                .isNotEqualTo(salt("SHA-256", "user"));
        assertThat(salt("SHA-256", "nobody")).isNotEqualTo(salt("SHA-512", "nobody"));
        String before = salt("SHA-256", "user");
        users.publish(
                UserAccountsSnapshot.of(List.of(new User("nobody", "now", false, UserAccess.ALL)), null));
        assertThat(salt("SHA-256", "user")).isEqualTo(before);
        assertThat(login("nobody", "now").principal.name()).isEqualTo("nobody");
    }

    private String salt(String hash, String name) {
        SaslExchange exchange = authenticator.begin("SCRAM-" + hash, REMOTE, loop);
        byte[] first = new ScramClient(hash, name, "", NONCE).first();
        return new String(respond(exchange, first).challenge, UTF_8).split(",")[1];
    }

    @Test
    @Tag("full")
    void shouldUseFreshNoncePerExchange() {
        byte[] first = new ScramClient("SHA-256", "user", "", NONCE).first();
        var one = respond(authenticator.begin("SCRAM-SHA-256", REMOTE, loop), first).challenge;
        var other = respond(authenticator.begin("SCRAM-SHA-256", REMOTE, loop), first).challenge;
        assertThat(one).isNotEqualTo(other);
    }

    /** RFC 5802 §6: a client sends "y" if it supports channel binding but the server does not offer it. */
    @Test
    @Tag("full")
    void shouldAcceptOptionalButRefuseRequiredChannelBinding() {
        var able = new ScramClient("SHA-256", "user", "pencil", NONCE);
        able.gs2Header = "y,,";
        assertThat(login(able).principal).isNotNull();
        var bound = new ScramClient("SHA-256", "user", "pencil", NONCE);
        bound.gs2Header = "p=tls-exporter,,";
        assertRefused(login(bound), "SCRAM channel binding is not supported");
    }

    @Test
    @Tag("full")
    void shouldRefuseChangedGs2Header() {
        var client = new ScramClient("SHA-256", "user", "pencil", NONCE);
        SaslExchange exchange = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        LoginResult challenge = respond(exchange, client.first());
        client.gs2Header = "y,,";
        assertRefused(respond(exchange, client.last(challenge.challenge)), "SCRAM channel binding mismatch");
    }

    @Test
    @Tag("full")
    void shouldRefuseForeignAuthorizationIdentity() {
        var same = new ScramClient("SHA-256", "a,b=c", "x", NONCE);
        same.gs2Header = "n,a=a=2Cb=3Dc,";
        assertThat(login(same).principal.name()).isEqualTo("a,b=c");
        var other = new ScramClient("SHA-256", "user", "pencil", NONCE);
        other.gs2Header = "n,a=guest,";
        assertRefused(login(other), "authorization identity differs from the user name");
    }

    @Test
    @Tag("full")
    void shouldRefuseReplayedProof() {
        var client = new ScramClient("SHA-256", "user", "pencil", NONCE);
        SaslExchange listened = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        byte[] proof = client.last(respond(listened, client.first()).challenge);
        SaslExchange replayed = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        respond(replayed, client.first());
        assertRefused(respond(replayed, proof), "SCRAM nonce mismatch");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "n", "n,", "n,,", "n,,n=user", "n,,n=,r=abc", "n,,n=user,r=", "n,,r=abc,n=user", "n,,m=x,n=user,r=abc",
                "x,,n=user,r=abc", "N,,n=user,r=abc", ",,n=user,r=abc", "n,user,n=user,r=abc", "n,a=,n=user,r=abc",
                "n,,n=us=er,r=abc", "n,,n=us=2cer,r=abc", "n,,n=user=,r=abc", "n,,n=user,r=a bc", "n,,n=user,r=ä",
                "p=tls-unique,,n=user,r=abc", "p=,,n=user,r=abc", "user", "\0user\0pencil"
            })
    @Tag("full")
    void shouldRefuseMalformedFirstMessage(String first) {
        assertRefused(respond(authenticator.begin("SCRAM-SHA-256", REMOTE, loop), first.getBytes(UTF_8)), null);
    }

    /** RFC 5802 §7: extensions after the nonce are optional. */
    @Test
    @Tag("full")
    void shouldIgnoreUnknownExtensions() {
        var client = new ScramClient("SHA-256", "user", "pencil", NONCE);
        client.bare += ",x=something";
        assertThat(login(client).principal).isNotNull();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "", "c=biws", "c=biws,r=NONCE", "c=biws,r=NONCE,", "c=biws,r=NONCE,p=", "c=biws,r=NONCE,p=!",
                "c=biws,r=NONCE,p=AAAA", "r=NONCE,c=biws,p=AAAA", "c=,r=NONCE,p=AAAA", "c=!,r=NONCE,p=AAAA",
                "c=biws,r=,p=AAAA", "c=biws,p=AAAA", ",,", "c=biws,r=NONCEx,p=AAAA", "\0user\0pencil"
            })
    @Tag("full")
    void shouldRefuseMalformedFinalMessage(String last) {
        SaslExchange exchange = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        LoginResult challenge = respond(exchange, new ScramClient("SHA-256", "user", "", NONCE).first());
        String nonce = new String(challenge.challenge, UTF_8).split(",")[0].substring(2);
        assertRefused(respond(exchange, last.replace("NONCE", nonce).getBytes(UTF_8)), null);
    }

    @Property(tries = 100)
    @net.jqwik.api.Tag("full")
    void shouldRefuseFinalMessageWithAnyBitFlipped(@ForAll @IntRange(max = 3000) int bit) {
        var client = new ScramClient("SHA-256", "user", "pencil", NONCE);
        SaslExchange exchange = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        byte[] last = client.last(respond(exchange, client.first()).challenge);
        byte[] spoilt = last.clone();
        spoilt[bit / 8 % spoilt.length] ^= (byte) (1 << bit % 8);
        if (!decodesEqually(last, spoilt)) {
            assertRefused(respond(exchange, spoilt), null);
        }
    }

    /** The last Base64 character has unused bits. */
    private static boolean decodesEqually(byte[] one, byte[] other) {
        String[] ones = new String(one, UTF_8).split(",");
        String[] others = new String(other, UTF_8).split(",");
        try {
            return ones.length == 3 && others.length == 3 && ones[1].equals(others[1]) && sameBytes(ones[0], others[0])
                    && sameBytes(ones[2], others[2]);
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    private static boolean sameBytes(String one, String other) {
        return one.substring(0, 2).equals(other.substring(0, 2))
                && java.util.Arrays.equals(
                        Base64.getDecoder().decode(one.substring(2)), Base64.getDecoder().decode(other.substring(2)));
    }

    @Property(tries = 300)
    @net.jqwik.api.Tag("full")
    void shouldFailExactlyOnceOnGarbage(@ForAll byte[] first, @ForAll byte[] second) {
        SaslExchange exchange = authenticator.begin("SCRAM-SHA-512", REMOTE, loop);
        LoginResult result = respond(exchange, first);
        if (result.challenge != null) {
            result = respond(exchange, second);
            if (result.challenge == null) {
                assertRefused(result, null);
            }
        } else {
            assertRefused(result, null);
        }
    }

    @Test
    @Tag("full")
    void shouldRejectResponseAfterOutcome() {
        SaslExchange exchange = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        assertRefused(respond(exchange, "x".getBytes(UTF_8)), null);
        assertThatThrownBy(() -> exchange.respond(new byte[0], new LoginResult()))
                .isInstanceOf(IllegalStateException.class);
    }

    @Test
    @Tag("full")
    void shouldNeverRevealKeys() {
        assertThat(users.get().find("user").scramKeys(ScramHash.SHA_256)).hasToString("keys");
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    @Tag("full")
    void shouldAdmitAUserWhoseOtherClientsRetryAnOldPassword(int clients) {
        try (var throttled = new SaslAuthenticator(users, false, 20)) {
            LoginResult[] stale = new LoginResult[clients];
            for (int second = 0; second < 90; second++) {
                for (int i = 0; i < clients; i++) {
                    if (stale[i] == null || stale[i].refusal instanceof BrokerError.LoginRefused) {
                        stale[i] = prove(throttled, "old");
                    }
                }
                assertThat(prove(throttled, "pencil").principal).as("second %d", second).isNotNull();
                loop.advance(Duration.ofSeconds(1).toNanos());
            }
            loop.advance(Duration.ofSeconds(9).toNanos());
            assertThat(stale).allMatch(each -> each.refusal instanceof BrokerError.LoginRefused);
        }
    }

    /** A correct proof wins a turn at least once in {@code clients + 1}, so 300 turns cannot all be lost in practice. */
    @ParameterizedTest
    @ValueSource(ints = {4, 10})
    @Tag("full")
    void shouldGiveACorrectLoginItsTurnAmongManyRetryingClients(int clients) {
        try (var throttled = new SaslAuthenticator(users, false, 20)) {
            IntStream.range(0, 19).forEach(_ -> prove(throttled, "old"));
            LoginResult[] stale = new LoginResult[clients];
            LoginResult correct = null;
            int guesses = 0;
            for (int second = 0; correct == null || correct.principal == null || second < 30; second++) {
                assertThat(second).isLessThan(900);
                for (int i = 0; i < clients; i++) {
                    if (stale[i] == null || stale[i].refusal != null) {
                        guesses += stale[i] != null && stale[i].refusal instanceof BrokerError.LoginRefused ? 1 : 0;
                        stale[i] = prove(throttled, "old");
                    }
                }
                assertThat(guesses).isLessThanOrEqualTo(second / 3);
                if (correct == null || correct.refusal != null) {
                    correct = prove(throttled, "pencil");
                }
                loop.advance(Duration.ofMillis(second == 0 ? 1100 : 1000).toNanos()); // no retry arrives during a turn
            }
        }
    }

    @Test
    @ExceedsLimit("SCRAM logins that wait")
    @Tag("full")
    void shouldGiveNoMoreGuessesToAClientThatDoesNotWaitForItsRefusals() {
        try (var throttled = new SaslAuthenticator(users, false, 20)) {
            IntStream.range(0, 19).forEach(i -> prove(throttled, "guess " + i));
            for (int i = 0; i < 256; i++) {
                assertThat(prove(throttled, i % 2 == 0 ? "pencil" : "guess").count).as("outcomes").isZero();
            }

            assertThat(prove(throttled, "pencil").refusal).isInstanceOf(BrokerError.Unavailable.class)
                    .isEqualTo(prove(throttled, "guess").refusal);
            assertThat(respond(throttled.begin("PLAIN", REMOTE, loop), "\0user\0pencil".getBytes(UTF_8)).principal)
                    .as("a bystander with another mechanism").isNotNull();
        }
    }

    // ------------------------------------------------------------------------------------ test support

    /** The outcome may still be pending. */
    private LoginResult prove(SaslAuthenticator asked, String password) {
        var client = new ScramClient("SHA-256", "user", password, NONCE);
        SaslExchange exchange = asked.begin("SCRAM-SHA-256", REMOTE, loop);
        byte[] proof = client.last(respond(exchange, client.first()).challenge);
        var result = new LoginResult();
        loop.run(() -> exchange.respond(proof, result));
        return result;
    }

    private LoginResult login(String name, String password) {
        return login(new ScramClient("SHA-256", name, password, NONCE));
    }

    private LoginResult login(ScramClient client) {
        SaslExchange exchange = authenticator.begin("SCRAM-SHA-256", REMOTE, loop);
        LoginResult result = respond(exchange, client.first());
        return result.challenge == null ? result : respond(exchange, client.last(result.challenge));
    }

    private LoginResult respond(SaslExchange exchange, byte[] response) {
        var result = new LoginResult();
        loop.run(() -> exchange.respond(response, result));
        assertThat(result.count).isOne();
        return result;
    }

    /** {@code logged} is the expected end of the log line, or null to skip that check. */
    private void assertRefused(LoginResult result, String logged) {
        assertThat(result.principal).isNull();
        assertThat(result.refusal).isInstanceOf(BrokerError.LoginRefused.class);
        if (logged != null) {
            assertThat(log.messages(Level.WARN).getLast()).startsWith("Login refused ").endsWith(": " + logged);
        }
        // Get past the log rate limit.
        loop.advance(Duration.ofSeconds(1).toNanos());
    }

    private static final class LoginResult implements Callback<SaslStep> {

        private byte[] challenge;
        private UserPrincipal principal;
        private byte[] additionalData;
        private BrokerError refusal;
        private int count;

        private String additional() {
            return new String(additionalData, UTF_8);
        }

        @Override
        public void onSuccess(SaslStep step) {
            count++;
            switch (step) {
                case SaslStep.Challenge next -> challenge = next.data();
                case SaslStep.Success success -> {
                    principal = success.user();
                    additionalData = success.additionalData();
                }
            }
        }

        @Override
        public void onFailure(BrokerError error) {
            count++;
            refusal = error;
        }
    }
}
