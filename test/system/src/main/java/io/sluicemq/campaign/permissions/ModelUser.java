package io.sluicemq.campaign.permissions;

import java.util.List;

/** A user and the wildcard patterns of the three permissions. An operator may use HTTP and list every resource. */
record ModelUser(String name, List<String> configure, List<String> write, List<String> read, boolean operator) {

    static ModelUser unrestricted(String name) {
        return new ModelUser(name, List.of("#"), List.of("#"), List.of("#"), true);
    }

    boolean configures(String resource) {
        return configure.stream().anyMatch(pattern -> matches(pattern, resource));
    }

    boolean writes(String resource) {
        return write.stream().anyMatch(pattern -> matches(pattern, resource));
    }

    boolean reads(String resource) {
        return read.stream().anyMatch(pattern -> matches(pattern, resource));
    }

    /** The campaign uses only literal names and patterns that end with {@code #}. */
    static boolean matches(String pattern, String name) {
        return pattern.equals("#") || pattern.equals(name)
                || pattern.endsWith(".#") && (name + ".").startsWith(pattern.substring(0, pattern.length() - 1));
    }
}
