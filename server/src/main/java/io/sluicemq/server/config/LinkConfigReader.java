package io.sluicemq.server.config;

import io.sluicemq.api.link.LinkConfig;
import io.sluicemq.api.link.LinkPeerConfig;
import io.sluicemq.api.link.LinkPolicy;
import io.sluicemq.api.link.LinkTlsConfig;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.Option;
import io.sluicemq.transport.PemFiles;
import io.sluicemq.transport.TlsFileException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Validates one entry of {@code bridges} or {@code federations}, and reads the files that it refers to. */
public final class LinkConfigReader {

    private static final int MAX_PASSWORD_BYTES = 64 * 1024;

    private final ConfigValues entry;
    private final boolean bridge;
    private final String path;
    private final List<ConfigProblem> problems;

    private LinkConfigReader(ConfigSectionList list, ConfigValues entry, List<ConfigProblem> problems) {
        this.entry = entry;
        this.bridge = list.equals(LinkConfigKeys.BRIDGES);
        this.path = list.key() + "[" + entry.get(LinkConfigKeys.NAME) + "]";
        this.problems = problems;
    }

    /** Reads both lists from settings whose individual values are valid. */
    public static List<LinkConfig> read(ConfigValues settings) throws ConfigException {
        List<ConfigProblem> problems = new ArrayList<>();
        Map<String, LinkConfig> links = new LinkedHashMap<>();
        for (ConfigSectionList list : List.of(LinkConfigKeys.BRIDGES, LinkConfigKeys.FEDERATIONS)) {
            for (ConfigValues entry : settings.list(list)) {
                LinkConfigReader reader = new LinkConfigReader(list, entry, problems);
                LinkConfig link = reader.link(settings.get(ServerConfigKeys.VIRTUAL_HOSTS));
                if (links.putIfAbsent(link.name(), link) != null) {
                    reader.report(LinkConfigKeys.NAME,
                            "has the name of a bridge: expected a name that is unique across both lists");
                }
            }
        }
        if (!problems.isEmpty()) {
            throw new ConfigException(problems);
        }
        return List.copyOf(links.values());
    }

    private LinkConfig link(List<String> virtualHosts) {
        String virtualHost = entry.get(LinkConfigKeys.VIRTUAL_HOST);
        if (!virtualHosts.contains(virtualHost)) {
            report(LinkConfigKeys.VIRTUAL_HOST, "refers to unknown virtual host '" + virtualHost
                    + "': expected one of virtual-hosts: " + String.join(", ", virtualHosts));
        }
        if (entry.get(LinkConfigKeys.NAME).contains(" ")) {
            // The name of a peer's entry is stored as "NAME from NODE".
            report(LinkConfigKeys.NAME, "has a space in its name: expected a name such as site-b");
        }
        Duration timeout = entry.get(LinkConfigKeys.IN_DOUBT_TIMEOUT);
        return new LinkConfig(
                entry.get(LinkConfigKeys.NAME), virtualHost, peer(), policy(),
                timeout.equals(LinkConfigKeys.NO_TIMEOUT) ? null : timeout);
    }

    private LinkPolicy policy() {
        LinkPolicy policy = new LinkPolicy(
                mode(),
                entry.get(LinkConfigKeys.QUEUES),
                entry.get(LinkConfigKeys.EXCLUDE),
                entry.get(LinkConfigKeys.TOPICS),
                bridge ? entry.get(LinkConfigKeys.DISPATCH_TYPE) : LinkPolicy.DispatchType.ALWAYS_SYNC,
                bridge ? 0 : entry.get(LinkConfigKeys.CONSUMER_WINDOW),
                entry.get(LinkConfigKeys.PREFETCH),
                entry.get(LinkConfigKeys.DUPLEX),
                entry.get(LinkConfigKeys.MAX_HOPS));
        if (policy.queues().isEmpty() && policy.topics().isEmpty()) {
            report(LinkConfigKeys.QUEUES, "links nothing: expected at least one pattern in queues or topics");
        }
        if (policy.duplex() && policy.mode() == LinkPolicy.Mode.BRIDGE_ALWAYS && !policy.queues().isEmpty()) {
            report(LinkConfigKeys.DUPLEX,
                    "combines duplex with forward: always, so both brokers would give their messages away:"
                            + " expected forward: on-demand for queues");
        }
        return policy;
    }

    private LinkPolicy.Mode mode() {
        if (!bridge) {
            return LinkPolicy.Mode.FEDERATION;
        }
        return entry.get(LinkConfigKeys.FORWARD).equals("always")
                ? LinkPolicy.Mode.BRIDGE_ALWAYS
                : LinkPolicy.Mode.BRIDGE_ON_DEMAND;
    }

    private LinkPeerConfig peer() {
        List<LinkUrl> urls =
                entry.get(LinkConfigKeys.URLS).stream().map(url -> LinkUrl.parse(url).orElseThrow()).toList();
        if (urls.isEmpty()) {
            report(LinkConfigKeys.URLS, "has no urls: expected at least one, such as amqp://host:5672");
        }
        if (entry.has(LinkConfigKeys.TLS) && !urls.stream().allMatch(LinkUrl::tls)) {
            report(LinkConfigKeys.TLS, "has tls and an unencrypted URL: expected only amqps URLs");
        }
        String address = entry.find(LinkConfigKeys.REMOTE_ADDRESS).orElse(null);
        if (address != null && address.replace("{name}", "").contains("{")) {
            report(LinkConfigKeys.REMOTE_ADDRESS, "has an unknown placeholder in remote-address: expected only {name}");
        }
        return new LinkPeerConfig(
                urls,
                entry.find(LinkConfigKeys.USER).orElse(null),
                password(),
                tls(entry.section(LinkConfigKeys.TLS)),
                entry.find(LinkConfigKeys.REMOTE_VIRTUAL_HOST).orElse(null),
                address,
                entry.get(LinkConfigKeys.MAX_RETRY_INTERVAL));
    }

    private String password() {
        boolean inline = entry.has(LinkConfigKeys.PASSWORD);
        boolean inFile = entry.has(LinkConfigKeys.PASSWORD_FILE);
        if (inline && inFile) {
            report(LinkConfigKeys.PASSWORD_FILE, "has both password and password-file: expected only one");
        } else if (entry.has(LinkConfigKeys.USER) != (inline || inFile)) {
            report(LinkConfigKeys.USER,
                    "has incomplete credentials: expected user with password or password-file, or none of them");
        } else if (inFile) {
            try (InputStream in = Files.newInputStream(entry.get(LinkConfigKeys.PASSWORD_FILE))) {
                String text = new String(in.readNBytes(MAX_PASSWORD_BYTES), StandardCharsets.UTF_8);
                return LinkConfigKeys.PASSWORD.parse(text.lines().findFirst().orElse(""));
            } catch (IOException e) {
                String reason = e instanceof NoSuchFileException ? "no such file" : e.toString();
                reportFile(entry, "", LinkConfigKeys.PASSWORD_FILE, "a readable file (" + reason + ")");
            } catch (InvalidOptionValueException e) {
                reportFile(entry, "", LinkConfigKeys.PASSWORD_FILE, "a file whose first line is " + e.expected());
            }
        }
        return entry.find(LinkConfigKeys.PASSWORD).orElse(null);
    }

    private LinkTlsConfig tls(ConfigValues tls) {
        if (tls.has(LinkConfigKeys.TLS_CERTIFICATE) != tls.has(LinkConfigKeys.TLS_KEY)) {
            report(LinkConfigKeys.TLS, "has only one of tls.certificate and tls.key: expected both or none");
            return LinkTlsConfig.DEFAULT;
        }
        List<X509Certificate> trusted = certificates(tls, LinkConfigKeys.TLS_CA);
        List<X509Certificate> chain = certificates(tls, LinkConfigKeys.TLS_CERTIFICATE);
        try {
            PrivateKey key =
                    chain.isEmpty()
                            ? null
                            : PemFiles.privateKey(tls.get(LinkConfigKeys.TLS_KEY), chain.getFirst().getPublicKey());
            return new LinkTlsConfig(trusted, chain, key, TlsConfig.minVersion(tls).protocols());
        } catch (TlsFileException e) {
            reportFile(tls, "tls.", LinkConfigKeys.TLS_KEY,
                    "a file with the certificate's private key (" + e.getMessage() + ")");
            return LinkTlsConfig.DEFAULT;
        }
    }

    private List<X509Certificate> certificates(ConfigValues tls, Option<Path> option) {
        try {
            return tls.has(option)
                    ? List.of(PemFiles.certificates(TlsFileException.Part.CERTIFICATE, tls.get(option)))
                    : List.of();
        } catch (TlsFileException e) {
            reportFile(tls, "tls.", option, "a file with certificates (" + e.getMessage() + ")");
            return List.of();
        }
    }

    private void report(ConfigEntry key, String message) {
        problems.add(ConfigProblem.of(entry.location(key), path + "." + key.key(), path + " " + message));
    }

    private void reportFile(ConfigValues section, String prefix, Option<Path> option, String expected) {
        problems.add(ConfigProblem.invalidValue(
                section.location(option), path + "." + prefix + option.key(), option, section.get(option).toString(),
                expected));
    }
}
