package io.sluicemq.importer;

import io.sluicemq.importer.ImportNote.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Converts the role-based authorization of Artemis, HornetQ and ActiveMQ to permissions per user. SluiceMQ's permissions
 * only allow, so a rule that cannot be expressed without widening access is left out.
 */
final class RolePermissions {

    /**
     * The roles that may use the matching addresses.
     *
     * @param pattern may have the prefix {@link ImportedConfig#QUEUES} or {@link ImportedConfig#TOPICS}
     * @param roles by permission: configure, write or read
     * @param overrides whether the rule replaces less specific ones, as in Artemis, or adds to them, as in ActiveMQ
     */
    record AccessRule(SourceNode source, String pattern, Map<String, Set<String>> roles, boolean overrides) {

        String names() {
            return ImportedConfig.withoutPrefix(pattern);
        }

        boolean hasKind() {
            return !names().equals(pattern);
        }

        boolean allows(String permission, Set<String> userRoles) {
            return !Collections.disjoint(roles.getOrDefault(permission, Set.of()), userRoles);
        }
    }

    private final Map<String, OutputNode> users = new LinkedHashMap<>();
    private final Map<String, Set<String>> rolesByUser = new HashMap<>();
    private final List<AccessRule> rules = new ArrayList<>();
    private final List<SourceNode> logins = new ArrayList<>();
    private boolean unrestricted;
    private @Nullable SourceNode unknownRestriction;

    void user(SourceNode source, String name, SourceNode password, Collection<String> roles) {
        logins.add(source);
        if (users.putIfAbsent(name,
                new OutputNode(source).put("name", name).put("password", password.password())) != null) {
            throw source.unsupported("the user is already defined");
        }
        roles.forEach(role -> assign(name, role));
    }

    void assign(String user, String role) {
        rolesOf(user).add(role);
    }

    /** In ActiveMQ, the role {@code *} stands for every user. */
    private Set<String> rolesOf(String user) {
        return rolesByUser.computeIfAbsent(user, name -> new HashSet<>(Set.of("*")));
    }

    void rule(AccessRule rule) {
        logins.add(rule.source);
        rules.add(rule);
    }

    /** Records an overriding rule whose pattern cannot be translated. Any wildcard might include its addresses. */
    void unknownRestriction(SourceNode rule) {
        unknownRestriction = rule;
    }

    /** Records that the source broker has no authorization. Rules from another file still apply. */
    void allowAll() {
        unrestricted = true;
    }

    void addUsers(ImportedConfig config) {
        logins.forEach(config::expectUsers);
        if (users.isEmpty()) {
            rules.forEach(rule -> rule.source.skip(Kind.UNSUPPORTED,
                    "no users were imported; also pass the files that define the users and their roles"));
        }
        users.forEach((name, user) -> {
            if (!unrestricted || !rules.isEmpty()) {
                OutputNode grant = user.at("permissions")
                        .element("virtual-host", config.virtualHost(ImportedConfig.DEFAULT_HOST));
                for (String permission : List.of("configure", "write", "read")) {
                    grant.put(permission, rules.stream().filter(rule -> grants(rule, permission, name))
                            .map(AccessRule::names).distinct().toList());
                }
                if (grant.children().stream().skip(1).allMatch(list -> list.content().equals(List.of()))) {
                    user.origin().approximated("no imported rule gives the user a permission");
                }
            }
            config.root.at("users").append(name, user);
        });
    }

    private boolean grants(AccessRule rule, String permission, String user) {
        Set<String> roles = rolesOf(user);
        if (!rule.allows(permission, roles)) {
            return false;
        }
        String refusal = "user " + user + " does not get " + permission + " permission, because it would include ";
        if (unknownRestriction != null && rule.names().matches(".*[*#].*")) {
            rule.source.note(Kind.UNSUPPORTED,
                    refusal + "the addresses of the rule on line " + unknownRestriction.location().line());
            return false;
        }
        for (AccessRule other : rules) {
            int order = ImportedConfig.bySpecificity(other.names(), rule.names());
            if (other.overrides && (order < 0 || (order == 0 && (other.hasKind() || !rule.hasKind())))
                    && ImportedConfig.overlap(other.names(), rule.names()) && !other.allows(permission, roles)) {
                rule.source.note(Kind.UNSUPPORTED, refusal + other.pattern + "; grant narrower patterns");
                return false;
            }
        }
        String otherKind = rule.pattern.startsWith(ImportedConfig.QUEUES) ? "topics" : "queues";
        if (rule.hasKind() && rules.stream().noneMatch(other -> other.allows(permission, roles)
                && !other.pattern.startsWith(rule.pattern.substring(0, ImportedConfig.QUEUES.length()))
                && ImportedConfig.covers(other.names(), rule.names()))) {
            if (rule.names().matches("[*#].*")) {
                rule.source.note(Kind.UNSUPPORTED, refusal + otherKind + "; grant narrower patterns");
                return false;
            }
            rule.source.approximated("the permissions also apply to " + otherKind + " with these names");
        }
        return true;
    }
}
