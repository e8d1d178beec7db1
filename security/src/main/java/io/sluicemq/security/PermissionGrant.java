package io.sluicemq.security;

import io.sluicemq.api.auth.Permission;
import io.sluicemq.api.auth.VirtualHostPermissions;
import java.util.List;

/** A user's permissions in a virtual host. A permission applies to names that match any of its patterns. */
public record PermissionGrant(List<ResourceNamePattern> configure, List<ResourceNamePattern> write,
        List<ResourceNamePattern> read)
        implements VirtualHostPermissions {

    public PermissionGrant {
        configure = List.copyOf(configure);
        write = List.copyOf(write);
        read = List.copyOf(read);
    }

    /** Compiles the patterns, or throws {@link IllegalArgumentException} describing the invalid one. */
    public static PermissionGrant of(List<String> configure, List<String> write, List<String> read) {
        return new PermissionGrant(patterns(configure), patterns(write), patterns(read));
    }

    private static List<ResourceNamePattern> patterns(List<String> texts) {
        return texts.stream().map(ResourceNamePattern::of).toList();
    }

    private List<ResourceNamePattern> of(Permission permission) {
        return switch (permission) {
            case CONFIGURE -> configure;
            case WRITE -> write;
            case READ -> read;
        };
    }

    @Override
    public boolean allows(Permission permission, String name) {
        for (ResourceNamePattern pattern : of(permission)) {
            if (pattern.matches(name)) {
                return true;
            }
        }
        return false;
    }

    @Override
    public boolean allowsAllMatching(Permission permission, String bindingKey) {
        for (ResourceNamePattern pattern : of(permission)) {
            if (pattern.matchesAllOf(bindingKey)) {
                return true;
            }
        }
        return false;
    }
}
