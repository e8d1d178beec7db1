package io.sluicemq.importer;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The URI of a listener or another broker. {@link java.net.URI} would reject many that brokers accept.
 *
 * @param user null if absent, like {@code password} and {@code path}
 * @param port -1 if absent
 */
record SourceUri(String scheme, @Nullable String user, @Nullable String password, String host, int port,
        @Nullable String path) {

    private static final Pattern URI = Pattern.compile("(?s)([\\w+]+):/{0,2}(?:([^:@/?]*)(?::([^@/?]*))?@)?"
            + "(\\[[^]]*]|[^:/?;]*)(?::(\\d{1,5}))?(?:/([^?]*))?(?:[?;](.*))?");

    /** Parses {@code text} and adds its parameters to {@code node} as children. */
    static SourceUri parse(SourceNode node, String text) {
        Matcher uri = URI.matcher(text.strip());
        if (!uri.matches()) {
            throw node.invalid("a URI such as tcp://host:61616");
        }
        addParameters(node, uri.group(7));
        return new SourceUri(uri.group(1).toLowerCase(Locale.ROOT), decode(uri.group(2)), decode(uri.group(3)),
                uri.group(4), uri.group(5) == null ? -1 : Integer.parseInt(uri.group(5)), decode(uri.group(6)));
    }

    static void addParameters(SourceNode node, @Nullable String query) {
        for (String parameter : query == null ? List.<String>of() : List.of(query.split("[&;]"))) {
            String[] parts = parameter.strip().split("=", 2);
            if (!parts[0].isEmpty() && !node.has(parts[0])) {
                node.add(parts[0], node.location(), parts.length == 2 ? decode(parts[1]) : "");
            }
        }
    }

    private static @Nullable String decode(@Nullable String text) {
        return text == null
                ? null
                : URLDecoder.decode(text.replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B"),
                        StandardCharsets.UTF_8);
    }

    int portOr(int otherwise) {
        return port < 0 ? otherwise : port;
    }

    /** Returns the URL with which a link reaches this host. */
    String linkUrl(boolean tls, int defaultPort) {
        return (tls ? "amqps://" : "amqp://") + host + ":" + portOr(defaultPort);
    }

    @Override
    public String toString() {
        return scheme + "://" + host;
    }
}
