package io.sluicemq.protocol.common.conversion;

import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/** Encodes a list of non-empty strings as one string, a type that every broker accepts in properties and annotations. */
public final class CommaSeparatedList {

    private CommaSeparatedList() {}

    public static String join(List<String> items) {
        return items.stream()
                .map(item -> item.replace("%", "%25").replace(",", "%2C"))
                .collect(Collectors.joining(","));
    }

    public static List<String> split(String text) {
        return Arrays.stream(text.split(",", -1))
                .filter(item -> !item.isEmpty())
                .map(item -> item.replace("%2C", ",").replace("%25", "%"))
                .toList();
    }
}
