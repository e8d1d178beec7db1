package io.sluicemq.cli.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URI;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * The URL and credentials of a broker's HTTP API.
 *
 * @param url the base URL, without a trailing slash
 * @param user empty if the password is an access token
 * @param virtualHost the default virtual host for commands
 * @param trust the TLS context; null to use the JVM trust store
 */
public record HttpClientConfig(URI url, String user, String password, String virtualHost, @Nullable SSLContext trust) {

    String authorization() {
        return user.isEmpty()
                ? "Bearer " + password
                : "Basic " + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(UTF_8));
    }

    /** Omits the password. */
    @Override
    public String toString() {
        return user + " at " + url;
    }

    public List<String> untrustedCertificateHints() {
        return trust == null
                ? List.of(
                        "for a self-signed certificate or a private CA, pass its PEM file with --ca FILE"
                                + " (or SLUICEMQ_CA, or ca in the context file)",
                        "obtain the certificate from the broker's administrator, not from this connection")
                : List.of(
                        "the issuer is not in the --ca file (SLUICEMQ_CA, or ca in the context file): check that"
                                + " the file is current and belongs to this broker");
    }
}
