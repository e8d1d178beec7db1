package io.sluicemq.protocol.common.address;

import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** ActiveMQ's conventions for destination names: composites and wildcards. */
public final class DestinationSyntax {
    public static final int MAX_PARTS = 256;

    private DestinationSyntax() {}

    /** Splits {@code a,topic://b} into its distinct parts; returns none if there are more than {@link #MAX_PARTS}. */
    public static List<JmsDestination> parts(JmsDestination destination) {
        if (destination.name().indexOf(',') < 0) {
            return List.of(destination);
        }
        String[] names = destination.name().split(",", MAX_PARTS + 1);
        return names.length > MAX_PARTS
                ? List.of()
                : Stream.of(names)
                        .filter(name -> !name.isBlank())
                        .map(name -> part(name.trim(), destination))
                        .distinct()
                        .toList();
    }

    private static JmsDestination part(String name, JmsDestination whole) {
        String[] qualified = name.split("://", 2);
        return switch (qualified.length == 2 ? qualified[0] : "") {
            case "queue" -> new JmsDestination(qualified[1], false, false);
            case "topic" -> new JmsDestination(qualified[1], true, false);
            case "temp-queue" -> new JmsDestination(qualified[1], false, true);
            case "temp-topic" -> new JmsDestination(qualified[1], true, true);
            default -> new JmsDestination(name, whole.topic(), whole.temporary());
        };
    }

    private static List<String> words(String name) {
        return List.of(name.split("\\.", -1));
    }

    public static boolean isWildcard(String name) {
        List<String> words = words(name);
        return words.contains("*") || words.contains(">");
    }

    /** {@code *} matches one word, and {@code >} all remaining words, if any. */
    public static Predicate<String> matcher(String wildcard) {
        List<String> pattern = words(wildcard);
        return name -> {
            List<String> words = words(name);
            for (int i = 0; i < pattern.size(); i++) {
                if (pattern.get(i).equals(">")) {
                    return true;
                }
                if (i == words.size() || !(pattern.get(i).equals("*") || pattern.get(i).equals(words.get(i)))) {
                    return false;
                }
            }
            return words.size() == pattern.size();
        };
    }

    /** Translates a topic's wildcards to those of a topic exchange. */
    public static String toBindingKey(String topic) {
        int rest = ("." + topic + ".").indexOf(".>.");
        return rest < 0 ? topic : topic.substring(0, rest) + "#";
    }
}
