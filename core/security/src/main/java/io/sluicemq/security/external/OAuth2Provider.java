package io.sluicemq.security.external;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JOSEObjectType;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.source.ImmutableJWKSet;
import com.nimbusds.jose.proc.BadJOSEException;
import com.nimbusds.jose.proc.DefaultJOSEObjectTypeVerifier;
import com.nimbusds.jose.proc.JWSVerificationKeySelector;
import com.nimbusds.jose.proc.SecurityContext;
import com.nimbusds.jose.util.JSONObjectUtils;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import com.nimbusds.jwt.proc.DefaultJWTClaimsVerifier;
import com.nimbusds.jwt.proc.DefaultJWTProcessor;
import io.sluicemq.api.users.IdentityProviderStatus.ConsoleLogin;
import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.base.TrustStores;
import io.sluicemq.security.AuthenticationException;
import io.sluicemq.security.IdentityProvider;
import java.io.IOException;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.text.ParseException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * Verifies signed access tokens (RFC 7519, RFC 9068) with the keys of one issuer, which it finds by OpenID Connect
 * Discovery 1.0. A token never says where keys come from. The last keys stay in use while the issuer is unavailable.
 */
final class OAuth2Provider extends IdentityProvider {

    /** Only asymmetric algorithms, so that neither {@code none} nor a public key can sign a token. */
    private static final Set<JWSAlgorithm> ALGORITHMS = Set.of(
            JWSAlgorithm.RS256, JWSAlgorithm.RS384, JWSAlgorithm.RS512, JWSAlgorithm.PS256, JWSAlgorithm.PS384,
            JWSAlgorithm.PS512, JWSAlgorithm.ES256, JWSAlgorithm.ES384, JWSAlgorithm.ES512);

    private static final int MAX_DOCUMENT_BYTES = 1 << 20;

    /** The minimum time between two downloads that tokens with unknown keys cause. */
    private static final Duration DOWNLOAD_INTERVAL = Duration.ofSeconds(10);

    private static final Duration RETRY_INTERVAL = Duration.ofSeconds(1);

    private final OAuth2Settings settings;
    private final Supplier<List<String>> virtualHosts;
    private final SSLContext tls;
    private final ReentrantLock downloading = new ReentrantLock();
    private volatile JWKSet keys = new JWKSet();
    private volatile @Nullable ConsoleLogin console;
    /** Guarded by {@link #downloading}. */
    private long nextDownloadNanos = System.nanoTime();

    OAuth2Provider(OAuth2Settings settings, Supplier<List<String>> virtualHosts) {
        super(settings);
        this.settings = settings;
        this.virtualHosts = virtualHosts;
        this.tls = TrustStores.clientContext(settings.trusted());
    }

    @Override
    protected Identity authenticate(String loginName, String secret) throws IOException, InterruptedException {
        JWTClaimsSet claims;
        try {
            SignedJWT token = SignedJWT.parse(secret);
            if (!ALGORITHMS.contains(token.getHeader().getAlgorithm())) {
                throw new AuthenticationException(loginName, "the token is not signed with RSA or ECDSA");
            }
            requireKey(token.getHeader().getKeyID());
            claims = processor().process(token, null);
        } catch (ParseException e) {
            // The parser's message can quote the token.
            throw new AuthenticationException(loginName, "the token is malformed or not signed");
        } catch (BadJOSEException | JOSEException e) {
            throw new AuthenticationException(loginName, "invalid token: " + loggable(e.getMessage()));
        }
        Map<String, Object> all = claims.getClaims();
        String name = values(all, settings.nameClaims()).findFirst().orElseThrow(
                () -> new AuthenticationException(loginName, "the token has none of " + settings.nameClaims()));
        // The library allows for clock skew, but the broker closes a connection at the exact expiry time.
        if (claims.getExpirationTime() == null || claims.getExpirationTime().getTime() <= System.currentTimeMillis()) {
            throw new AuthenticationException(name, "the token has expired or has no expiry time");
        }
        List<String> scopes = values(all, settings.scopeClaims())
                .flatMap(value -> Stream.of(value.split(" ")))
                .filter(scope -> scope.startsWith(settings.scopePrefix()))
                .map(scope -> scope.substring(settings.scopePrefix().length()))
                .toList();
        return new Identity(Objects.requireNonNullElse(claims.getSubject(), name), name,
                values(all, settings.groupClaims()).collect(ImmutableCopy.toSet()),
                new RabbitMqScopes(all, virtualHosts.get()).toAccess(scopes),
                claims.getExpirationTime().getTime());
    }

    private DefaultJWTProcessor<SecurityContext> processor() {
        DefaultJWTProcessor<SecurityContext> processor = new DefaultJWTProcessor<>();
        processor.setJWSTypeVerifier(new DefaultJOSEObjectTypeVerifier<>(
                JOSEObjectType.JWT, new JOSEObjectType("at+jwt"), new JOSEObjectType("application/at+jwt"), null));
        processor.setJWSKeySelector(new JWSVerificationKeySelector<>(ALGORITHMS, new ImmutableJWKSet<>(keys)));
        processor.setJWTClaimsSetVerifier(new DefaultJWTClaimsVerifier<>(
                settings.audience(), new JWTClaimsSet.Builder().issuer(settings.issuer()).build(), Set.of("exp")));
        return processor;
    }

    private static Stream<String> values(Map<String, Object> claims, List<String> paths) {
        return paths.stream().flatMap(path -> valuesAt(claims, path));
    }

    /** A dot separates the names of nested claims, unless it is part of a claim's name, as in a URL. */
    private static Stream<String> valuesAt(Map<?, ?> claims, String path) {
        Object value = claims.get(path);
        for (int dot = path.indexOf('.'); value == null && dot >= 0; dot = path.indexOf('.', dot + 1)) {
            if (claims.get(path.substring(0, dot)) instanceof Map<?, ?> nested) {
                return valuesAt(nested, path.substring(dot + 1));
            }
        }
        Stream<?> all = value instanceof Collection<?> list ? list.stream() : Stream.ofNullable(value);
        return all.filter(String.class::isInstance).map(String.class::cast);
    }

    // ---- keys

    private boolean hasKey(@Nullable String id) {
        return id == null ? !keys.isEmpty() : keys.getKeyByKeyId(id) != null;
    }

    /** Downloads the keys if the issuer may have added this one. During an outage, no login waits for another. */
    private void requireKey(@Nullable String id) throws IOException, InterruptedException {
        if (!hasKey(id) && downloading.tryLock(isUp() ? settings.timeout().toNanos() : 0, TimeUnit.NANOSECONDS)) {
            try {
                if (!hasKey(id) && System.nanoTime() - nextDownloadNanos >= 0) {
                    download();
                    nextDownloadNanos = System.nanoTime() + (isUp() ? DOWNLOAD_INTERVAL : RETRY_INTERVAL).toNanos();
                }
                if (isUp()) {
                    return;
                }
            } finally {
                downloading.unlock();
            }
        }
        if (!hasKey(id)) {
            throw new IOException("the issuer's signing keys are not available");
        }
    }

    @Override
    protected void check(Set<String> loginNames, BiConsumer<String, Optional<Identity>> current)
            throws InterruptedException {
        downloading.lockInterruptibly();
        try {
            download();
        } finally {
            downloading.unlock();
        }
    }

    private void download() throws InterruptedException {
        HttpClient http = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1).sslContext(tls).proxy(ProxySelector.getDefault()).build();
        try {
            String keysUrl = settings.jwksUrl();
            if (keysUrl == null || settings.consoleClientId() != null) {
                Map<String, Object> metadata = discover(http);
                keysUrl = keysUrl == null ? url(metadata, "jwks_uri") : keysUrl;
                if (settings.consoleClientId() instanceof String clientId) {
                    console = new ConsoleLogin(clientId, settings.consoleScope(),
                            url(metadata, "authorization_endpoint"), url(metadata, "token_endpoint"));
                }
            }
            keys = JWKSet.parse(get(http, keysUrl)).toPublicJWKSet();
            reportUp();
        } catch (IOException e) {
            reportDown(String.valueOf(e.getMessage()));
        } catch (ParseException e) {
            reportDown("the issuer sent an invalid document: " + e.getMessage());
        } finally {
            http.shutdownNow();
        }
    }

    private Map<String, Object> discover(HttpClient http) throws IOException, ParseException, InterruptedException {
        String url = settings.issuer().replaceFirst("/$", "") + "/.well-known/openid-configuration";
        Map<String, Object> metadata = JSONObjectUtils.parse(get(http, url));
        if (!settings.issuer().equals(metadata.get("issuer"))) {
            throw new IOException(url + " names the issuer " + metadata.get("issuer") + ", not " + settings.issuer());
        }
        return metadata;
    }

    private static String url(Map<String, Object> metadata, String key) throws IOException {
        if (metadata.get(key) instanceof String url && OAuth2Settings.isSecureUrl(url)) {
            return url;
        }
        throw new IOException("the issuer's " + key + " is " + metadata.get(key) + ": expected an https URL");
    }

    /** The timeout covers the whole response, which a request's own timeout does not. */
    private String get(HttpClient http, String url) throws IOException, InterruptedException {
        String shown = url.replaceFirst("\\?.*", "?***"); // the query can have a key, and errors are logged
        try {
            HttpResponse<String> response = http
                    .sendAsync(HttpRequest.newBuilder(URI.create(url)).build(),
                            BodyHandlers.limiting(BodyHandlers.ofString(), MAX_DOCUMENT_BYTES))
                    .get(settings.timeout().toMillis(), TimeUnit.MILLISECONDS);
            if (response.statusCode() != 200) {
                throw new IOException(shown + " returned HTTP " + response.statusCode());
            }
            return response.body();
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("cannot read " + shown + ": " + Objects.requireNonNullElse(e.getCause(), e), e);
        }
    }

    @Override
    protected @Nullable ConsoleLogin consoleLogin() {
        return console;
    }
}
