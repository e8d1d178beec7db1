package io.sluicemq.api.users;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A user or group to create or update in an import.
 *
 * @param change null if the user must exist already
 * @param permissions by virtual host; the permissions in other virtual hosts are unchanged
 */
public record UserDefinition(
        AccountKind kind, String name, @Nullable UserChange change, Map<String, PermissionPatterns> permissions) {}
