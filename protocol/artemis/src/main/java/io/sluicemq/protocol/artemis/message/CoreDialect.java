package io.sluicemq.protocol.artemis.message;

import io.sluicemq.protocol.common.address.JmsDestination;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The differences in naming between the two families of clients. Messages are stored with the names of Artemis. */
public enum CoreDialect {
    ARTEMIS("Artemis", "AMQ", "queue://", "topic://", "temp-queue://", "temp-topic://"),
    HORNETQ("HornetQ", "HQ", "jms.queue.", "jms.topic.", "jms.tempqueue.", "jms.temptopic.");

    private final String product;
    private final String tag;

    @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable
    private final List<String> prefixes;

    CoreDialect(String product, String tag, String... prefixes) {
        this.product = product;
        this.tag = tag;
        this.prefixes = List.of(prefixes);
    }

    public String product() {
        return product;
    }

    /** Returns the letters that mark reserved properties and selector identifiers. */
    public String tag() {
        return tag;
    }

    public String prefixed(JmsDestination destination) {
        return prefixes.get(destination.kind()) + destination.name();
    }

    /** Returns null if the address has none of this dialect's prefixes. */
    public @Nullable JmsDestination parse(String address) {
        for (int kind = 0; kind < prefixes.size(); kind++) {
            if (address.startsWith(prefixes.get(kind))) {
                return JmsDestination.ofKind(address.substring(prefixes.get(kind).length()), kind);
            }
        }
        return null;
    }

    /** Parses a reply address. With {@code enable1xPrefixes}, it has the prefix of either dialect or of both. */
    public static JmsDestination parseReplyTo(String address) {
        JmsDestination outer =
                Objects.requireNonNullElse(ARTEMIS.parse(address), new JmsDestination(address, false, false));
        return Objects.requireNonNullElse(HORNETQ.parse(outer.name()), outer);
    }

    /** Renames the reserved properties and the reply address for another dialect. */
    Map<String, @Nullable Object> translate(Map<String, @Nullable Object> properties, CoreDialect to) {
        Map<String, @Nullable Object> translated = new LinkedHashMap<>();
        properties.forEach((name, value) -> translated.put(rename(name, to), value));
        if (properties.get(CoreHeader.REPLY_TO) instanceof String address
                && parse(address) instanceof JmsDestination destination) {
            translated.put(CoreHeader.REPLY_TO, to.prefixed(to == HORNETQ ? parseReplyTo(address) : destination));
        }
        return translated;
    }

    private String rename(String name, CoreDialect to) {
        int at = name.startsWith("__") ? 2 : 1;
        return name.startsWith("_") && name.startsWith(tag + "_", at)
                ? name.substring(0, at) + to.tag + name.substring(at + tag.length())
                : name;
    }
}
