package io.sluicemq.server.config.declaration;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.LinkParameter;
import io.sluicemq.api.bridge.BridgeConfig;
import io.sluicemq.api.bridge.BridgePeerConfig;
import io.sluicemq.api.bridge.BridgePolicy;
import io.sluicemq.api.bridge.BridgeTlsConfig;
import io.sluicemq.api.bridge.BridgeUrl;
import io.sluicemq.api.bridge.FederatedResources;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.PercentEncoding;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.base.option.NameOptionType;
import io.sluicemq.broker.settings.AddressPolicy;
import io.sluicemq.broker.settings.VirtualHostPolicies;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Validates a RabbitMQ shovel or federation upstream, and maps it to a link over AMQP 0-9-1. */
public final class LinkParameterMapper {

    static final String UPSTREAM_SET = "federation-upstream-set";

    private static final Pattern AMQP_URI =
            Pattern.compile("(amqps?://)(?:([^:@/]*)(?::([^@/]*))?@)?([^@/?]*)(?:/([^/?]*))?");
    private static final int MAX_HOPS = 16;
    private static final int MAX_PREFETCH = 65_535;
    private static final long SHOVEL_WINDOW_BYTES = 1 << 20;

    /** Tools send these values for the options that a user has not set. */
    private static final Set<String> UNSET = Set.of("null", "", "false", "{}", "[]");

    /** @param url null for this broker */
    private record Endpoint(@Nullable BridgeUrl url, String user, String password, String virtualHost) {}

    private record PolicySelection(VirtualHostPolicies policies, String upstream, Map<String, Object> queueArguments,
            String exchange, boolean trustsUserId) implements FederatedResources {

        @Override
        public String upstreamExchange(String local) {
            return exchange.isEmpty() ? local : exchange;
        }

        @Override
        public boolean includesQueue(QueueSpec queue) {
            return namesUpstream(policies.of(queue));
        }

        @Override
        public boolean includesExchange(String name) {
            return namesUpstream(policies.ofExchange(name));
        }

        private boolean namesUpstream(List<AddressPolicy> applied) {
            return applied.stream().map(each -> each.source().definition())
                    .anyMatch(keys -> keys.containsKey(UPSTREAM_SET)
                            || upstream.equals(keys.get(LinkParameter.UPSTREAM)));
        }
    }

    private final LinkParameter parameter;
    private final Map<String, @Nullable Object> unread;

    private LinkParameterMapper(LinkParameter parameter) {
        this.parameter = parameter;
        this.unread = new TreeMap<>(parameter.value());
        unread.values().removeIf(value -> UNSET.contains(String.valueOf(value)));
    }

    /** @throws IllegalArgumentException with the parameter's name and its first error, and without any password */
    public static BridgeConfig map(LinkParameter parameter, VirtualHostPolicies policies) {
        try {
            LinkParameterMapper mapper = new LinkParameterMapper(parameter);
            DeclarationConfigKeys.POLICY_NAME.parseArgument(parameter.name());
            mapper.accept("ack-mode", "on-confirm", "on-publish", "no-ack"); // confirms satisfy all three
            BridgeConfig link =
                    parameter.component().equals(LinkParameter.SHOVEL) ? mapper.shovel() : mapper.upstream(policies);
            require(mapper.unread.isEmpty(), "these keys are not supported here: " + mapper.unread.keySet());
            return link;
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(parameter + ": " + e.getMessage(), e);
        }
    }

    private BridgeConfig shovel() {
        List.of("src-protocol", "dest-protocol").forEach(key -> accept(key, "amqp091"));
        List.of("src-delete-after", "delete-after").forEach(key -> accept(key, "never"));
        List<Endpoint> from = endpoints("src-uri");
        List<Endpoint> to = endpoints("dest-uri");
        boolean pulls = from.getFirst().url != null;
        Endpoint local = (pulls ? to : from).getFirst();
        require(local.url == null && local.virtualHost.equals(parameter.virtualHost()),
                "expected one URI without a host, and with the parameter's virtual host");
        String queue = text(pulls ? "dest-queue" : "src-queue");
        require(!queue.isEmpty() && !WildcardPattern.hasWildcardCharacter(queue)
                && WildcardPattern.validate(queue).isEmpty(),
                "expected a queue at the local end, whose name has no wildcard");
        int prefetch = number("src-prefetch-count", number("prefetch-count", 1000, MAX_PREFETCH), MAX_PREFETCH);
        var policy =
                new BridgePolicy(pulls ? BridgePolicy.Mode.FEDERATION : BridgePolicy.Mode.BRIDGE_ALWAYS, List.of(queue),
                        List.of(), List.of(), BridgePolicy.DispatchType.ALWAYS_SYNC, pulls ? SHOVEL_WINDOW_BYTES : 0,
                        prefetch, false, MAX_HOPS);
        return new BridgeConfig(name(), parameter.virtualHost(),
                peer(pulls ? from : to, address(pulls ? "src" : "dest")), policy, null, pulls, null);
    }

    private String address(String end) {
        if (unread.containsKey(end + "-queue")) {
            return "/queues/" + PercentEncoding.encode(text(end + "-queue"));
        }
        String exchange = text(end + "-exchange");
        String key = text(end + "-exchange-key");
        require(!exchange.isEmpty(), "expected " + end + "-queue or " + end + "-exchange");
        return "/exchanges/" + PercentEncoding.encode(exchange)
                + (key.isEmpty() ? "" : "/" + PercentEncoding.encode(key));
    }

    private BridgeConfig upstream(VirtualHostPolicies policies) {
        String queue = text("queue");
        Map<String, Object> arguments = new HashMap<>();
        for (String key : List.of("expires", "message-ttl")) {
            int millis = number(key, 0, Integer.MAX_VALUE);
            if (millis > 0) {
                arguments.put("x-" + key, millis);
            }
        }
        var policy = new BridgePolicy(BridgePolicy.Mode.FEDERATION, List.of("#"), List.of(), List.of(),
                BridgePolicy.DispatchType.ALWAYS_SYNC, 0, number("prefetch-count", 1000, MAX_PREFETCH), false,
                number("max-hops", 1, MAX_HOPS));
        boolean trustsUserId = unread.containsKey("trust-user-id");
        accept("trust-user-id", "true");
        return new BridgeConfig(name(), parameter.virtualHost(),
                peer(endpoints("uri"), queue.isEmpty() ? null : "/queues/" + PercentEncoding.encode(queue)), policy,
                null, false,
                new PolicySelection(policies, parameter.name(), Map.copyOf(arguments), text("exchange"), trustsUserId));
    }

    private String name() {
        String name = LinkParameter.linkPrefix(parameter.component(), parameter.virtualHost())
                + PercentEncoding.encode(parameter.name());
        require(name.getBytes(UTF_8).length <= NameOptionType.MAX_NAME_BYTES, "the name is too long");
        return name;
    }

    private BridgePeerConfig peer(List<Endpoint> all, @Nullable String address) {
        Endpoint first = all.getFirst();
        for (Endpoint each : all) {
            require(each.url != null, "expected a URI with the host of the other broker");
            require(each.equals(new Endpoint(each.url, first.user, first.password, first.virtualHost)),
                    "expected the same credentials and virtual host in all URIs of a list");
        }
        return new BridgePeerConfig(all.stream().map(each -> requireNonNull(each.url)).toList(), first.user,
                first.password,
                BridgeTlsConfig.DEFAULT, first.virtualHost, address,
                Duration.ofSeconds(number("reconnect-delay", 5, 86_400)), true);
    }

    private List<Endpoint> endpoints(String key) {
        Object value = unread.remove(key);
        List<?> texts = value instanceof List<?> list ? list : List.of(String.valueOf(value));
        String problem = "invalid " + key + ": expected amqp[s]://[user:password@][host[:port]][/vhost]";
        return texts.stream().map(text -> {
            Matcher uri = AMQP_URI.matcher(String.valueOf(text));
            require(uri.matches(), problem);
            require(!LinkParameter.HIDDEN_PASSWORD.equals(uri.group(3)),
                    "invalid " + key + ": replace " + LinkParameter.HIDDEN_PASSWORD + " with the password");
            BridgeUrl url = BridgeUrl.parse(uri.group(1) + uri.group(4)).orElse(null);
            require(url != null || uri.group(4).isEmpty(), problem);
            return new Endpoint(url, decode(uri.group(2), "guest"), decode(uri.group(3), "guest"),
                    decode(uri.group(5), "/"));
        }).toList();
    }

    private static String decode(@Nullable String part, String otherwise) {
        String decoded = part == null || part.isEmpty() ? otherwise : PercentEncoding.decode(part);
        require(decoded != null, "a URI has an invalid percent-encoding");
        return requireNonNull(decoded);
    }

    private String text(String key) {
        return Objects.toString(unread.remove(key), "");
    }

    private void accept(String key, String... choices) {
        String value = text(key);
        require(value.isEmpty() || List.of(choices).contains(value),
                "invalid " + key + ": expected " + String.join(" or ", choices));
    }

    /** Tools send 0 for a number that is not set. */
    private int number(String key, int otherwise, int max) {
        String value = "0" + text(key);
        require(value.matches("\\d{1,18}") && Long.parseLong(value) <= max,
                "invalid " + key + ": expected 0 to " + max);
        return Integer.parseInt(value) == 0 ? otherwise : Integer.parseInt(value);
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalArgumentException(problem);
        }
    }
}
