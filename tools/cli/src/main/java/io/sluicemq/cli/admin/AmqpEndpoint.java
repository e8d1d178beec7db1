package io.sluicemq.cli.admin;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MalformedFrameException;
import com.rabbitmq.client.PossibleAuthenticationFailureException;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.adminapi.administration.OverviewInfo;
import io.sluicemq.api.auth.ListenerProtocol;
import io.sluicemq.base.option.HostPort;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.cli.http.BrokerUnreachableException;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.HttpClientConfig;
import io.sluicemq.cli.http.RequestFailedException;
import java.io.EOFException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.security.NoSuchAlgorithmException;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** The address of a broker's AMQP listener. Opens connections and diagnoses connection failures. */
record AmqpEndpoint(String host, int port, boolean tls) {

    private static final int CONNECT_TIMEOUT_MILLIS = 5_000;
    /** The client allows each step half of this. A login may wait for an election or for other password checks. */
    private static final int HANDSHAKE_TIMEOUT_MILLIS = 30_000;
    private static final int DEFAULT_PORT = 5672;
    private static final int DEFAULT_TLS_PORT = 5671;
    private static final String ENDPOINT_HINT =
            "set the AMQP endpoint with --amqp HOST:PORT, or --amqp amqps://HOST:PORT for TLS";

    /** Parses {@code HOST:PORT}, {@code amqp://HOST[:PORT]} or {@code amqps://HOST[:PORT]}. */
    static AmqpEndpoint parse(String text) throws InvalidOptionValueException {
        boolean tls = text.regionMatches(true, 0, "amqps://", 0, 8);
        boolean scheme = tls || text.regionMatches(true, 0, "amqp://", 0, 7);
        String rest = scheme ? text.substring(text.indexOf("//") + 2) : text;
        if (scheme && rest.endsWith("/")) {
            rest = rest.substring(0, rest.length() - 1);
        }
        if (scheme && !rest.isEmpty() && (rest.endsWith("]") || rest.indexOf(':') < 0)) {
            rest += ":" + (tls ? DEFAULT_TLS_PORT : DEFAULT_PORT);
        }
        HostPort at = HostPort.parse(rest);
        if (at.port() == 0 || at.host().indexOf('@') >= 0) {
            throw new InvalidOptionValueException("a host and a port");
        }
        return new AmqpEndpoint(at.host(), at.port(), tls);
    }

    /** Queries the broker's listeners, preferring TLS if the API URL uses HTTPS. */
    static AmqpEndpoint discover(HttpApiClient api) {
        boolean secure = "https".equals(api.config().url().getScheme());
        Comparator<OverviewInfo.ListenerInfo> byName = Comparator.comparing(OverviewInfo.ListenerInfo::protocol);
        List<OverviewInfo.ListenerInfo> all = api.get(HttpApiClient.path("overview"), OverviewInfo.class).listeners()
                .stream().filter(each -> each.protocols().contains(ListenerProtocol.AMQP_0_9_1.label()))
                .sorted(secure ? byName.reversed() : byName)
                .toList();
        if (all.isEmpty()) {
            throw new RequestFailedException(404, "the broker has no listener with amqp-0-9-1 in its protocols");
        }
        String host = all.getFirst().ipAddress();
        String url = api.config().url().getHost();
        return new AmqpEndpoint(
                isReachedAs(host, url) ? stripBrackets(url) : host, all.getFirst().port(),
                all.getFirst().protocol().equals("amqps"));
    }

    /** Returns whether the API host name also reaches the listener. Certificates usually list the name, not the IP. */
    private static boolean isReachedAs(String host, String url) {
        if (host.isEmpty() || host.equals("0.0.0.0") || host.equals("::") || host.equals("[::]")) {
            return true;
        }
        try {
            return Arrays.stream(InetAddress.getAllByName(url)).anyMatch(each -> each.getHostAddress().equals(host));
        } catch (UnknownHostException e) {
            return false; // fall back to the listener's IP address
        }
    }

    private static String stripBrackets(String host) {
        return host.startsWith("[") ? host.substring(1, host.length() - 1) : host;
    }

    @Override
    public String toString() {
        return new HostPort(host, port).toString();
    }

    /**
     * @throws BrokerUnreachableException if no AMQP connection can be established
     * @throws RequestFailedException if the broker rejects the login
     */
    Connection connect(HttpClientConfig config, String name) {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost(host);
        factory.setPort(port);
        factory.setUsername(config.user());
        factory.setPassword(config.password());
        factory.setVirtualHost(config.virtualHost());
        factory.setConnectionTimeout(CONNECT_TIMEOUT_MILLIS);
        factory.setHandshakeTimeout(HANDSHAKE_TIMEOUT_MILLIS);
        factory.setAutomaticRecoveryEnabled(false);
        if (tls) {
            try {
                factory.useSslProtocol(config.trust() == null ? SSLContext.getDefault() : config.trust());
                factory.enableHostnameVerification();
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException("TLS is not available in this JVM", e);
            }
        }
        try {
            return factory.newConnection(name);
        } catch (PossibleAuthenticationFailureException e) {
            throw new RequestFailedException(
                    401, "authentication failed for user '" + config.user() + "' at " + this + ": " + e.getMessage()
                            + "; check --user and the password (SLUICEMQ_PASSWORD, --password-file)");
        } catch (IOException | TimeoutException | ShutdownSignalException e) {
            throw failure(config, e);
        }
    }

    /** Translates a failure of a new or established connection into an error for the user. */
    RuntimeException failure(HttpClientConfig config, Throwable failure) {
        return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
                .flatMap(cause -> Stream.ofNullable(diagnose(config, cause)))
                .findFirst()
                .orElseGet(() -> unreachable(String.valueOf(failure.getMessage()), List.of(ENDPOINT_HINT)));
    }

    /** Returns null if only the cause of the failure can tell the reason. */
    private @Nullable RuntimeException diagnose(HttpClientConfig config, Throwable failure) {
        return switch (failure) {
            case ShutdownSignalException closed when replyText(closed) instanceof String text ->
                new RequestFailedException(400, text);
            case CertPathBuilderException _ -> untrusted(config);
            case CertPathValidatorException e when e.getCause() == null -> untrusted(config);
            case CertificateException e when e.getCause() == null -> unreachable(
                    "certificate is not valid for this host or date: " + e.getMessage(),
                    List.of("use a host name listed in the certificate: --amqp amqps://HOST:PORT"));
            case SSLException e when e.getCause() == null -> unreachable("TLS handshake failed",
                    List.of("if the port does not use TLS, try --amqp amqp://" + this, ENDPOINT_HINT));
            case MalformedFrameException _ -> unreachable("invalid AMQP response", portHints());
            case ConnectException _ -> unreachable("connection refused", List.of(ENDPOINT_HINT));
            case UnknownHostException _ -> unreachable("unknown host " + host, List.of(ENDPOINT_HINT));
            case SocketTimeoutException _,TimeoutException _ -> unreachable("connection timeout", portHints());
            case EOFException _,SocketException _ -> unreachable("connection closed by the peer", portHints());
            default -> null;
        };
    }

    private BrokerUnreachableException unreachable(String reason, List<String> hints) {
        return new BrokerUnreachableException("cannot receive from " + this + ": " + reason, hints);
    }

    private BrokerUnreachableException untrusted(HttpClientConfig config) {
        return unreachable("the broker's certificate is not trusted: --ca FILE", config.untrustedCertificateHints());
    }

    private List<String> portHints() {
        return tls
                ? List.of("use the AMQP TLS port (usually 5671)", ENDPOINT_HINT)
                : List.of("use the AMQP port (default 5672), not the HTTP port (default 15672)",
                        "if the port uses TLS, try --amqp amqps://" + this, ENDPOINT_HINT);
    }

    /** Returns null unless the broker closed the channel or connection. */
    private static @Nullable String replyText(ShutdownSignalException closed) {
        return switch (closed.isInitiatedByApplication() ? null : closed.getReason()) {
            case com.rabbitmq.client.AMQP.Channel.Close close -> close.getReplyText();
            case com.rabbitmq.client.AMQP.Connection.Close close -> close.getReplyText();
            case null, default -> null;
        };
    }
}
