package io.sluicemq.security.external;

import io.sluicemq.base.option.HostPort;
import io.sluicemq.security.IdentityProvider;
import java.net.URI;
import java.net.URISyntaxException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The {@code oauth2} section of the configuration, whose reference describes the components. */
public record OAuth2Settings(
        String issuer, String audience, @Nullable String jwksUrl, List<X509Certificate> trusted,
        List<String> nameClaims, List<String> groupClaims, List<String> scopeClaims, String scopePrefix,
        @Nullable String consoleClientId, String consoleScope, Duration timeout, Duration checkInterval)
        implements IdentityProvider.Settings {

    /** Returns whether a URL uses HTTPS, or HTTP to the local host. */
    public static boolean isSecureUrl(String url) {
        try {
            URI uri = new URI(url);
            return uri.getHost() != null && uri.getUserInfo() == null
                    && ("https".equals(uri.getScheme()) || "http".equals(uri.getScheme())
                            && HostPort.isLoopback(uri.getHost()));
        } catch (URISyntaxException e) {
            return false;
        }
    }

    @Override
    public String name() {
        return IdentityProvider.OAUTH2;
    }

    @Override
    public IdentityProvider open(Supplier<List<String>> virtualHosts) {
        return new OAuth2Provider(this, virtualHosts);
    }
}
