package io.sluicemq.harness;

import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;

/** An external broker of any vendor. */
record ExternalBroker(String host, int port, String user, String password, String virtualHost)
        implements BrokerUnderTest {

    /** Parses {@code amqp://user:password@host:port/vhost}; only the host is required. */
    static ExternalBroker at(URI uri) {
        if (!"amqp".equals(uri.getScheme()) || uri.getHost() == null) {
            throw new IllegalArgumentException("Not an address of the form amqp://host:port: " + uri);
        }
        String[] user =
                uri.getRawUserInfo() == null ? new String[] {"guest", "guest"} : uri.getRawUserInfo().split(":", 2);
        String path = uri.getRawPath();
        return new ExternalBroker(uri.getHost(), uri.getPort() < 0 ? 5672 : uri.getPort(), decode(user[0]),
                user.length < 2 ? "" : decode(user[1]),
                path == null || path.isEmpty() ? "/" : decode(path.substring(1)));
    }

    private static String decode(String part) {
        return URLDecoder.decode(part.replace("+", "%2B"), StandardCharsets.UTF_8);
    }

    @Override
    public void close() {
        // not owned by this process
    }

    @Override
    public String toString() {
        return describe();
    }
}
