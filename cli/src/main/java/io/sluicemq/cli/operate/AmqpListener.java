package io.sluicemq.cli.operate;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MalformedFrameException;
import com.rabbitmq.client.PossibleAuthenticationFailureException;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.base.option.HostPort;
import io.sluicemq.base.option.InvalidValue;
import io.sluicemq.cli.http.Access;
import io.sluicemq.cli.http.Api;
import io.sluicemq.cli.http.ApiRefused;
import io.sluicemq.cli.http.ApiUnreachable;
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
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import tools.jackson.databind.JsonNode;

/** The address of a broker's AMQP listener. Opens connections and diagnoses connection failures. */
record AmqpListener(String host, int port, boolean tls) {

    private static final int CONNECT_MILLIS = 5_000;
    private static final int USUAL_PORT = 5672;
    private static final int USUAL_TLS_PORT = 5671;
    private static final String OTHER =
            "set the AMQP endpoint with --amqp HOST:PORT, or --amqp amqps://HOST:PORT for TLS";

    /** Parses {@code HOST:PORT}, {@code amqp://HOST[:PORT]} or {@code amqps://HOST[:PORT]}. */
    static AmqpListener parse(String text) throws InvalidValue {
        boolean tls = text.regionMatches(true, 0, "amqps://", 0, 8);
        boolean scheme = tls || text.regionMatches(true, 0, "amqp://", 0, 7);
        String rest = scheme ? text.substring(text.indexOf("//") + 2) : text;
        if (scheme && rest.endsWith("/")) {
            rest = rest.substring(0, rest.length() - 1);
        }
        if (scheme && !rest.isEmpty() && (rest.endsWith("]") || rest.indexOf(':') < 0)) {
            rest += ":" + (tls ? USUAL_TLS_PORT : USUAL_PORT);
        }
        HostPort at = HostPort.parse(rest);
        if (at.port() == 0 || at.host().indexOf('@') >= 0) {
            throw new InvalidValue("a host and a port");
        }
        return new AmqpListener(at.host(), at.port(), tls);
    }

    /** Queries the broker's listeners, preferring TLS if the API URL uses HTTPS. */
    static AmqpListener of(Api api) {
        boolean secure = "https".equals(api.access().url().getScheme());
        Comparator<JsonNode> byName = Comparator.comparing(each -> each.path("protocol").asString());
        List<JsonNode> all = api.get(Api.path("overview")).path("listeners").valueStream()
                .filter(each -> each.path("protocol").asString().startsWith("amqp"))
                .sorted(secure ? byName.reversed() : byName)
                .toList();
        if (all.isEmpty()) {
            throw new ApiRefused(404, "the broker has no AMQP listener");
        }
        String host = all.getFirst().path("ip_address").asString();
        String url = api.access().url().getHost();
        return new AmqpListener(
                isReachedAs(host, url) ? bare(url) : host, all.getFirst().path("port").asInt(),
                all.getFirst().path("protocol").asString().equals("amqps"));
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

    private static String bare(String host) {
        return host.startsWith("[") ? host.substring(1, host.length() - 1) : host;
    }

    @Override
    public String toString() {
        return new HostPort(host, port).toString();
    }

    /**
     * @throws ApiUnreachable if no AMQP connection can be established
     * @throws ApiRefused if the broker rejects the login
     */
    Connection connect(Access access, String name) {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost(host);
        factory.setPort(port);
        factory.setUsername(access.user());
        factory.setPassword(access.password());
        factory.setVirtualHost(access.virtualHost());
        factory.setConnectionTimeout(CONNECT_MILLIS);
        factory.setAutomaticRecoveryEnabled(false);
        if (tls) {
            try {
                factory.useSslProtocol(access.trust() == null ? SSLContext.getDefault() : access.trust());
                factory.enableHostnameVerification();
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException("TLS is not available in this JVM", e);
            }
        }
        try {
            return factory.newConnection(name);
        } catch (PossibleAuthenticationFailureException e) {
            throw new ApiRefused(
                    401, "authentication failed for user '" + access.user() + "' at " + this + ": " + e.getMessage());
        } catch (IOException | TimeoutException | ShutdownSignalException e) {
            throw failure(access, e);
        }
    }

    /** Translates a failure of a new or established connection into an error for the user. */
    RuntimeException failure(Access access, Throwable failure) {
        String where = "cannot receive from " + this;
        for (Throwable each = failure; each != null; each = each.getCause()) {
            switch (each) {
                case ShutdownSignalException closed when said(closed) != null -> {
                    return new ApiRefused(400, said(closed));
                }
                case CertPathBuilderException _ -> {
                    return untrusted(access, where);
                }
                case CertPathValidatorException wrong when wrong.getCause() == null -> {
                    return untrusted(access, where);
                }
                case CertificateException wrong when wrong.getCause() == null -> {
                    return new ApiUnreachable(
                            where + ": certificate is not valid for this host or date: " + wrong.getMessage(),
                            List.of("use a host name listed in the certificate: --amqp amqps://HOST:PORT"));
                }
                case SSLException wrong when wrong.getCause() == null -> {
                    return new ApiUnreachable(
                            where + ": TLS handshake failed",
                            List.of("if the port does not use TLS, try --amqp amqp://" + this, OTHER));
                }
                case MalformedFrameException _ -> {
                    return new ApiUnreachable(where + ": invalid AMQP response", notAmqp());
                }
                case ConnectException _ -> {
                    return new ApiUnreachable(where + ": connection refused", List.of(OTHER));
                }
                case UnknownHostException _ -> {
                    return new ApiUnreachable(where + ": unknown host " + host, List.of(OTHER));
                }
                case SocketTimeoutException _,TimeoutException _ -> {
                    return new ApiUnreachable(where + ": connection timeout", notAmqp());
                }
                case EOFException _,SocketException _ -> {
                    return new ApiUnreachable(where + ": connection closed by the peer", notAmqp());
                }
                default -> {
                    continue; // inspect the cause
                }
            }
        }
        return new ApiUnreachable(where + ": " + failure.getMessage(), List.of(OTHER));
    }

    private static ApiUnreachable untrusted(Access access, String where) {
        return new ApiUnreachable(
                where + ": the broker's certificate is not trusted: --ca FILE", access.untrusted());
    }

    private List<String> notAmqp() {
        return tls
                ? List.of("use the AMQP TLS port (usually 5671)", OTHER)
                        : List.of("use the AMQP port (default 5672), not the HTTP port (default 15672)",
                "if the port uses TLS, try --amqp amqps://" + this, OTHER);
    }

    /** Returns null unless the broker closed the channel or connection. */
    private static String said(ShutdownSignalException closed) {
        return switch (closed.getReason()) {
            case com.rabbitmq.client.AMQP.Channel.Close close when !closed.isInitiatedByApplication() ->
                close.getReplyText();
            case com.rabbitmq.client.AMQP.Connection.Close close when !closed.isInitiatedByApplication() ->
                close.getReplyText();
            case null, default -> null;
        };
    }
}
