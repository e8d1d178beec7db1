package io.sluicemq.importer;

import static io.sluicemq.importer.ImportedConfig.withoutPrefix;

import io.sluicemq.api.auth.ListenerProtocol;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.importer.ImportNote.Kind;
import io.sluicemq.importer.RolePermissions.AccessRule;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Translates Artemis's broker.xml and the files of HornetQ, from which its format descends. */
final class ArtemisTranslator {

    static final String ONLY_CORE = "serves only Core; add any other protocol of its clients to 'protocols'";

    /** Elements that only group settings. */
    private static final List<String> CONTAINERS =
            List.of("configuration", "core", "jms", "jms-destinations", "jms-connection-factories");

    private static final List<SettingMapping> BROKER = List.of(
            SettingMapping.of("global-max-size", "limits.message-memory", SettingMapping::size)
                    .but("at this limit messages are paged out or producers blocked, whatever the address-full-policy"),
            SettingMapping.of("global-max-size-percent-of-jvm-max-memory", "limits.message-memory",
                    SettingMapping::heapPercent),
            SettingMapping.of("min-disk-free", "storage.disk-free-limit", SettingMapping::size),
            SettingMapping.of("max-disk-usage", "storage.max-disk-usage",
                    node -> node.number() > 0 && node.number() < 100 ? node.number() + "%" : null),
            SettingMapping.of("journal-datasync", "storage.sync", node -> node.flag() ? null : "os"),
            SettingMapping.of("transaction-timeout", "limits.transaction-timeout", SettingMapping::millis)
                    .but("limits the idle time of every transaction, not the duration of XA transactions"));

    private static final List<SettingMapping> ACCEPTOR = List.of(
            SettingMapping.of("connectionsAllowed", "limits.max-connections", SettingMapping::count)
                    .but("the limit applies to each listener"));

    private static final List<SettingMapping> QUEUE_ARGUMENTS = List.of(
            SettingMapping.of("last-value-key", "x-last-value-key", SourceNode::text),
            SettingMapping.of("last-value", "x-last-value-key",
                    node -> node.flag() && !node.parent().has("last-value-key") ? "_AMQ_LVQ_NAME" : null),
            SettingMapping.of("non-destructive", "x-non-destructive", SourceNode::flag),
            SettingMapping.of("exclusive", "x-single-active-consumer", node -> node.flag() ? true : null),
            SettingMapping.of("ring-size", "x-max-length", SettingMapping::count),
            SettingMapping.of("max-consumers", "x-single-active-consumer", node -> {
                if (node.number() != 1 && node.number() != -1) {
                    throw node.unsupported("the number of consumers is not limited");
                }
                return node.number() == 1 ? true : null;
            }).but("further consumers stand by instead of being refused"));

    private static final Pattern CORE_IDENTIFIER =
            Pattern.compile("\\b(AMQ|HQ)(Priority|Expiration|Durable|Timestamp|Size|UserID)\\b");

    private static final Pattern REGEX_OPERATOR = Pattern.compile("[+?|^()\\[\\]{}\\\\]");

    private final ImportedConfig config;
    private final List<SourceNode> scopes = new ArrayList<>();
    /** The names of the queues of each address. */
    private final Map<String, List<String>> queuesByAddress = new LinkedHashMap<>();
    private final Set<String> multicastAddresses = new HashSet<>();

    /** The declared addresses, with any prefix. */
    private final Set<String> literalAddresses = new HashSet<>();
    private String delimiter = ".";
    private String anyWords = "#";
    private String singleWord = "*";

    ArtemisTranslator(ImportedConfig config, List<SourceNode> files) {
        this.config = config;
        files.forEach(this::addScope);
    }

    private void addScope(SourceNode scope) {
        scopes.add(scope);
        CONTAINERS.forEach(name -> scope.all(name).forEach(this::addScope));
    }

    /** Translates the elements at {@code list/item}, and those that an excerpt has without their list. */
    void each(String list, String item, Consumer<SourceNode> translator) {
        for (SourceNode scope : scopes) {
            scope.each(list + "/" + item, translator);
            scope.each(item, translator);
        }
    }

    void translate() {
        for (SourceNode scope : scopes) {
            SettingMapping.apply(BROKER, scope, config.root);
            scope.each("wildcard-addresses", syntax -> {
                delimiter = syntax.text("delimiter", delimiter);
                anyWords = syntax.text("any-words", anyWords);
                singleWord = syntax.text("single-word", singleWord);
                syntax.approximated("patterns in this file are translated, but clients must use '.', '*' and '#'");
            });
            scope.each("security-enabled", enabled -> {
                if (!enabled.flag()) {
                    config.access.allowAll();
                    config.access.anonymous(enabled, "anonymous", null);
                }
            });
            Stream.of("user", "defaultuser").forEach(name -> scope.each(name, this::user));
            Stream.of("queues/queue", "queue", "jms-queue").forEach(path -> scope.each(path, this::standaloneQueue));
            Stream.of("topic", "jms-topic").forEach(path -> scope.each(path, topic -> {
                String name = withoutPrefix(topic.get("name").resourceName());
                config.address(name);
                config.clients.destination(topic, "topic", name);
            }));
        }
        each("acceptors", "acceptor", this::acceptor);
        each("addresses", "address", this::address);
        each("diverts", "divert", this::divert);
        each("security-settings", "security-setting", this::securitySetting);
        ArtemisAddressSettings settings = new ArtemisAddressSettings(config, queuesByAddress);
        each("address-settings", "address-setting", setting -> {
            if (!isManagement(setting) && !hasLiteralPrefix(setting, setting.get("match", "name"))) {
                settings.add(setting, patterns(setting.get("match", "name")));
            }
        });
        settings.translate();
        defaultRoutingType();
        new ArtemisLinkTranslator(config, this, settings).translate();
    }

    /** Returns the element {@code core} of Artemis 2. HornetQ and WildFly have none, and Artemis 1 also has {@code jms}. */
    private Optional<SourceNode> version2Core() {
        boolean version1 = scopes.stream().anyMatch(scope -> scope.name().equals("jms"))
                && scopes.stream().noneMatch(scope -> scope.has("addresses"));
        return scopes.stream().filter(scope -> !version1 && scope.name().equals("core")).findFirst();
    }

    /** An excerpt without the root element does not count, because it may come from Artemis. */
    private boolean isHornetQ() {
        return scopes.stream().anyMatch(scope -> scope.name().matches("configuration|hornetq-server"))
                && scopes.stream().noneMatch(scope -> scope.name().equals("core"));
    }

    /** An excerpt does not tell whether the rest of its file changes Artemis's default. */
    private void defaultRoutingType() {
        version2Core().filter(core -> core.has("acceptors") || core.parent().name().equals("configuration"))
                .filter(_ -> !config.addressSettings("#").has("default-routing-type"))
                .ifPresent(core -> config.addressSettings("#").option("default-routing-type", "multicast", core));
    }

    /**
     * Skips a rule of Artemis 2 for {@code jms.queue.X}, which does not apply to {@code X} there. The rule stays if it
     * matches a declared address, because that is imported without its prefix.
     */
    private boolean hasLiteralPrefix(SourceNode rule, SourceNode match) {
        List<String> patterns = patterns(match);
        if (version2Core().isEmpty()) {
            return false;
        }
        String risk = rule.name().equals("security-setting") ? ImportNote.WIDER_ACCESS : "";
        if (withoutPrefix(patterns.getFirst()).equals(patterns.getFirst())) {
            if (!risk.isEmpty() && dependsOnPrefix(patterns.getFirst())) {
                rule.approximated(risk + "SluiceMQ matches it against names without jms.queue. or jms.topic.");
            }
            return false;
        }
        if (patterns.stream()
                .anyMatch(each -> literalAddresses.stream().anyMatch(name -> ImportedConfig.covers(each, name)))) {
            rule.approximated(risk + "also applies to the same names without jms.queue. or jms.topic.");
            return false;
        }
        rule.skip(Kind.UNSUPPORTED,
                risk + "Artemis 2 applies it only to addresses whose names include the prefix, and SluiceMQ"
                        + " removes the prefix from names; if clients use such names, remove it from the rule");
        return true;
    }

    /** Returns whether a pattern names a part of a prefix, or matches only one form of a declared address. */
    private boolean dependsOnPrefix(String pattern) {
        return hasPartialPrefix(pattern) || literalAddresses.stream()
                .anyMatch(name -> ImportedConfig.covers(pattern, name)
                        != ImportedConfig.covers(pattern, withoutPrefix(name)));
    }

    /** Returns whether a wildcard stands for a part of a prefix, as in {@code *.*.secret}. */
    private static boolean hasPartialPrefix(String pattern) {
        return lacksPrefix(pattern) && Stream.of(ImportedConfig.QUEUES, ImportedConfig.TOPICS)
                .anyMatch(prefix -> ImportedConfig.overlap(pattern, prefix + "*.#"));
    }

    /** The pattern {@code #} needs no prefix, because it matches every name with and without one. */
    private static boolean lacksPrefix(String pattern) {
        return !pattern.equals("#") && withoutPrefix(pattern).equals(pattern);
    }

    /** Skips a setting for the management address, which the default broker.xml has. */
    private static boolean isManagement(SourceNode setting) {
        boolean management =
                setting.get("match", "name").text().matches("(activemq|(jms\\.queue\\.)?hornetq)\\.management.*");
        if (management) {
            setting.skip(Kind.NOT_NEEDED, "management requests need a 'role', and permissions for their reply queues");
        }
        return management;
    }

    /** Translates a match. HornetQ's {@code jms.#} becomes one pattern for queues and one for topics. */
    List<String> patterns(SourceNode match) {
        return patterns(match, match.text());
    }

    private List<String> words(String match) {
        return List.of(match.split(Pattern.quote(delimiter), -1));
    }

    private List<String> patterns(SourceNode match, String text) {
        List<String> words = words(text);
        if (literalWords(text).anyMatch(word -> word.contains(anyWords) || word.contains(singleWord))) {
            throw match.unsupported("a wildcard must be a whole word");
        } else if (!delimiter.equals(".") && !text.equals(anyWords)) {
            if (words.contains(anyWords) || words.contains(singleWord)) {
                throw match.unsupported("wildcards match only words that are separated by dots");
            }
            return List.of(ImportedConfig.pattern(match, text));
        }
        String pattern = ImportedConfig.pattern(match, words.stream()
                .map(word -> word.equals(anyWords) ? "#" : word.equals(singleWord) ? "*" : word)
                .collect(Collectors.joining(".")));
        return pattern.equals("jms.#")
                ? List.of(ImportedConfig.QUEUES + "#", ImportedConfig.TOPICS + "#")
                : List.of(pattern);
    }

    /** Reads the URI of an acceptor or connector, or HornetQ's equivalent. Parameters become children of the node. */
    static SourceUri transport(SourceNode node) {
        if (!node.text().isEmpty()) {
            SourceUri uri = SourceUri.parse(node, node.text());
            return new SourceUri(uri.scheme(), null, null, node.text("host", uri.host()),
                    node.find("port").map(SourceNode::port).orElse(uri.portOr(61616)), null);
        }
        node.each("param", param -> {
            String key = param.get("key").text().replaceFirst("^hornetq\\.remoting\\.netty\\.", "");
            String value = param.get("value").text();
            if (!node.has(key)) {
                node.add(key, param.location(), value);
            }
        });
        String factory = node.get("factory-class").text();
        return new SourceUri(factory.contains("InVM") ? "vm" : "tcp", null, null, node.text("host", "localhost"),
                node.find("port").map(SourceNode::port).orElse(factory.contains("hornetq") ? 5445 : 61616),
                null);
    }

    /** Reads a parameter by its Artemis and its HornetQ name. One whose value is unknown counts as set. */
    static boolean isSet(SourceNode transport, String artemisName, String hornetQName) {
        return transport.find(artemisName, hornetQName).map(SourceNode::flag)
                .orElseGet(() -> transport.all("param").stream()
                        .anyMatch(param -> param.get("key").text().endsWith(hornetQName)));
    }

    private void acceptor(SourceNode acceptor) {
        SourceUri uri = transport(acceptor);
        if (!uri.scheme().equals("tcp")) {
            throw acceptor.unsupported("only TCP is supported; an embedded SluiceMQ broker also uses a port");
        }
        Optional<List<String>> named = acceptor.find("protocols", "protocol").map(SourceProtocols::namesIn);
        Set<ListenerProtocol> protocols = SourceProtocols.ofArtemis(named.orElseGet(() -> defaultProtocols(acceptor)));
        if (named.isPresent() && protocols.contains(ListenerProtocol.STOMP)) {
            config.root.at("stomp").put("bare-names", "topic");
        }
        String clientAuth = isSet(acceptor, "sslEnabled", "ssl-enabled")
                ? ImportedConfig.clientAuth(isSet(acceptor, "needClientAuth", "need-client-auth"),
                        isSet(acceptor, "wantClientAuth", "want-client-auth"))
                : null;
        config.listener(acceptor, acceptor.text("name", "port-" + uri.port()), uri.host(), uri.port(), protocols,
                clientAuth);
        SettingMapping.apply(ACCEPTOR, acceptor, config.root);
    }

    /** An acceptor without a URI is HornetQ's, which served only Core by default before version 2.4. */
    private static List<String> defaultProtocols(SourceNode acceptor) {
        if (!acceptor.text().isEmpty()) {
            return SourceProtocols.ARTEMIS_DEFAULT;
        } else if (acceptor.all("param").stream().anyMatch(param -> param.get("key").text().matches("protocols?"))) {
            throw acceptor.unsupported("its protocols are unknown");
        }
        acceptor.approximated(ONLY_CORE);
        return List.of("CORE");
    }

    private void address(SourceNode address) {
        String name = withoutPrefix(address.get("name").resourceName());
        String literal = address.get("name").text();
        literalAddresses.add(literal);
        boolean onlyQueue = address.all("anycast/queue").size() == 1;
        address.each("anycast/queue", queue -> queue(queue, literal, "anycast", onlyQueue));
        address.each("multicast/queue", queue -> queue(queue, literal, "multicast", false));
        // The queues imply their routing types, and an address without any is multicast.
        boolean anycast = address.has("anycast");
        boolean multicast = address.has("multicast");
        if (multicast || !anycast) {
            multicastAddresses.add(name);
        }
        if (anycast && multicast) {
            config.address(name).put("routing-type", "both");
        } else if (anycast && address.all("anycast/queue").isEmpty()) {
            config.address(name).put("routing-type", "anycast");
        } else if (!anycast) {
            config.address(name);
        }
    }

    private void divert(SourceNode source) {
        if (hasLiteralPrefix(source, source.get("address"))) {
            return;
        }
        for (String name : List.of("transformer", "transformer-class-name")) {
            source.find(name).ifPresent(node -> node.skip(Kind.UNSUPPORTED, "messages are diverted unchanged"));
        }
        source.find("routing-name").ifPresent(node -> node.skip(Kind.NOT_NEEDED, "a divert has one name"));
        String match = withoutPrefix(patterns(source.get("address")).getFirst());
        String filter = source.find("filter").map(ArtemisTranslator::filter).orElse(null);
        String routingType = source.find("routing-type")
                .map(node -> node.oneOf("STRIP", "PASS", "OFFSET", "ANYCAST", "MULTICAST")).orElse("STRIP");
        List<String> targets = source.get("forwarding-address").words();
        // Artemis creates a missing target with the routing type of the message, so each type needs a divert.
        boolean split = !routingType.endsWith("CAST") && targets.stream().anyMatch(this::isAutoCreated);
        for (String side : split ? List.of("queue", "topic") : List.of("address")) {
            String suffix = side.equals("topic") ? "-topic" : "";
            OutputNode divert = config.divert(source, source.get("name").text() + suffix, match, split ? side : null,
                    source.flag("exclusive", false)).put("filter", filter);
            for (String target : targets) {
                String name = withoutPrefix(target);
                // The type "queue" creates the queue, which is wrong for an address that has queues with other names.
                boolean queue = (routingType.equals("ANYCAST") || target.startsWith(ImportedConfig.QUEUES)
                        || (side.equals("queue") && isAutoCreated(target)))
                        && queuesByAddress.getOrDefault(name, List.of(name)).equals(List.of(name));
                String type = queue ? "queue" : routingType.equals("MULTICAST") ? "topic" : "address";
                ImportedConfig.target(divert, source, name, type, null);
            }
        }
    }

    private boolean isAutoCreated(String address) {
        return withoutPrefix(address).equals(address) && !queuesByAddress.containsKey(address)
                && !multicastAddresses.contains(address);
    }

    /** A JMS queue, or a core queue that names its address. */
    private void standaloneQueue(SourceNode queue) {
        String name = withoutPrefix(queue.get("name").text());
        String address = queue.find("address").map(SourceNode::resourceName).orElse(queue.get("name").text());
        config.clients.destination(queue, "queue", name);
        literalAddresses.add(address);
        queue(queue, address, withoutPrefix(address).equals(name) ? "anycast" : "multicast", true);
    }

    private void queue(SourceNode source, String literalAddress, String routingType, boolean onlyQueue) {
        String address = withoutPrefix(literalAddress);
        String name = withoutPrefix(source.get("name").text());
        OutputNode queue = new OutputNode(source).put("name", name)
                .put("durable", source.flag("durable", true) ? null : false);
        source.find("filter", "selector").ifPresent(filter -> queue.put("filter", filter(filter)));
        OutputNode arguments = new OutputNode(source);
        SettingMapping.apply(QUEUE_ARGUMENTS, source, arguments);
        queue.put("arguments", arguments.content());
        if (onlyQueue && name.equals(address)) {
            config.queue(queue);
        } else {
            config.address(address).at("queues").append(name, queue.put("routing-type", routingType));
            if (routingType.equals("multicast") && !source.has("address") && name.contains(".")) {
                source.approximated("if this is a JMS durable subscription, declare it under 'subscriptions' instead");
            }
        }
        queuesByAddress.computeIfAbsent(address, key -> new ArrayList<>()).add(name);
        config.access.queue(name, literalAddress);
    }

    private static @Nullable String filter(SourceNode filter) {
        String text = filter.find("string").orElse(filter).text()
                .replaceAll("\\b(AMQ|HQ)(Priority|Expiration|Timestamp)\\b(?=([^']*'[^']*')*[^']*$)", "JMS$2");
        if (CORE_IDENTIFIER.matcher(text.replaceAll("'[^']*'", "")).find()) {
            throw filter.unsupported("the filter uses a Core identifier that JMS selectors do not have");
        }
        return text.isBlank() ? null : text;
    }

    /** An entry of hornetq-users.xml. */
    private void user(SourceNode user) {
        config.access.user(user, user.get("name").text(), user.get("password"),
                user.all("role").stream().map(role -> role.get("name").text()).toList());
        if (user.name().equals("defaultuser")) {
            config.access.anonymous(user, user.get("name").text(), List.of());
        }
    }

    private Stream<String> literalWords(String match) {
        return words(match).stream().filter(word -> !word.equals(anyWords) && !word.equals(singleWord));
    }

    private void addressRule(SourceNode setting, SourceNode match, Map<String, Set<String>> roles) {
        List<String> patterns = patterns(match);
        boolean literal = version2Core().isPresent() && !WildcardPattern.hasWildcardCharacter(patterns.getFirst());
        if (!literal && literalWords(match.text()).anyMatch(REGEX_OPERATOR.asPredicate())) {
            throw match.unsupported("the source broker reads a part of this pattern as a regular expression");
        } else if (match.text().contains("{")) {
            throw match.unsupported("SluiceMQ reads a name in braces as a variable");
        } else if (version2Core().isEmpty() && hasPartialPrefix(patterns.getFirst())) {
            throw match.unsupported(
                    "a wildcard stands for a part of a prefix; write one rule for jms.queue. and one for jms.topic.");
        } else if (version2Core().isEmpty() && lacksPrefix(patterns.getFirst())) {
            setting.approximated(ImportNote.WIDER_ACCESS + "also applies to the JMS queues and topics with these names,"
                    + " which HornetQ, WildFly and Artemis 1 match with jms.queue. or jms.topic.");
        }
        for (String pattern : patterns) {
            // In HornetQ, orders.# does not match orders.
            boolean needsWord = isHornetQ() && withoutPrefix(pattern).endsWith(".#");
            config.access.rule(
                    new AccessRule(setting, needsWord ? pattern.replaceFirst("#$", "*.#") : pattern, pattern, roles,
                            rankOf(match.text())));
        }
    }

    private int rankOf(String match) {
        if (words(match).contains(anyWords)) {
            return match.length();
        }
        return version2Core().isEmpty() && words(match).contains(singleWord)
                ? AccessRule.UNORDERED_WORDS
                : AccessRule.FIXED_WORDS;
    }

    private void securitySetting(SourceNode setting) {
        Map<String, Set<String>> roles = new HashMap<>();
        try {
            SourceNode match = setting.get("match", "name");
            if (isManagement(setting)) {
                return;
            } else if (match.text().contains("::")) {
                List<String> parts = Stream.of(match.text().split("::", 2))
                        .map(part -> withoutPrefix(patterns(match, part).getFirst())).toList();
                config.access.queueRule(setting, parts.getFirst(), parts.getLast(), roles);
                setting.approximated("a rule for one queue grants nothing, so grant queues:" + parts.getLast()
                        + " to its roles; a role that may not consume from the queue cannot read its address either");
            } else if (hasLiteralPrefix(setting, match)) {
                return;
            } else if (literalWords(match.text()).anyMatch(WildcardPattern::hasWildcardCharacter)) {
                setting.skip(Kind.UNSUPPORTED, ImportNote.WIDER_ACCESS
                        + "one of its words is a wildcard only in SluiceMQ, so the source broker applies the rule only to names with that word");
                return;
            } else {
                addressRule(setting, match, roles);
            }
        } catch (RejectedSettingException e) {
            config.access.unknownRestriction(setting);
            throw e;
        }
        setting.each("permission", permission -> {
            String type = permission.get("type").text();
            Set<String> names = new HashSet<>(permission.get("roles").words());
            if (names.remove(RolePermissions.EVERYONE)) {
                permission.approximated("the role * is left out, because it stands for every user only in ActiveMQ");
            }
            switch (type) {
                case "send", "consume", "createDurableQueue", "deleteDurableQueue", "createNonDurableQueue",
                        "createTempQueue" ->
                    roles.computeIfAbsent(type, _ -> new HashSet<>()).addAll(names);
                case "manage", "view", "edit" -> throw permission.unsupported("give the user a 'role' instead");
                case "browse" -> permission.approximated("only the roles that may consume can browse");
                default -> permission.skip(Kind.NOT_NEEDED,
                        "temporary destinations and topics need no permission, and a subscription needs read");
            }
        });
        Set<String> configure = new HashSet<>(roles.getOrDefault("createDurableQueue", Set.of()));
        if (configure.retainAll(roles.getOrDefault("deleteDurableQueue", Set.of()))) {
            setting.approximated("a role that may create but not delete queues can do neither; declare its queues");
        }
        roles.put("configure", configure);
        roles.put("write", roles.getOrDefault("send", Set.of()));
        roles.put("read", roles.getOrDefault("consume", Set.of()));
        roles.put(RolePermissions.SUBSCRIBE,
                Stream.of(RolePermissions.SUBSCRIBE_DURABLY, "createNonDurableQueue", "createTempQueue")
                        .flatMap(type -> roles.getOrDefault(type, Set.of()).stream()).collect(Collectors.toSet()));
    }
}
