package io.sluicemq.server.users;

import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserDefinition;
import io.sluicemq.security.HashedPassword;
import io.sluicemq.server.config.user.UserConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Validates and applies many user definitions as one change to the users file. */
final class UserImport {

    private UserImport() {}

    /**
     * Returns the problems. It does not hash passwords, which takes up to a second each.
     *
     * @param stored null if no user has been stored
     */
    static List<String> check(
            List<UserDefinition> definitions, List<UserConfig> configured,
            @Nullable UsersFileContents stored, boolean storable) {
        if (!definitions.isEmpty() && !storable) {
            return List.of("cannot store users: the broker has neither a data directory nor a users-file");
        }
        List<String> problems = new ArrayList<>();
        UsersFileContents users = stored == null ? UsersFileContents.empty() : stored;
        for (UserDefinition each : definitions) {
            UserChange change = each.change();
            if (change != null && change.password() != null && change.password().isPresent()) {
                if (!HashedPassword.canHash(change.password().get())) {
                    problems.add("user '" + each.name() + "': the password has characters that SASLprep prohibits");
                }
                change = new UserChange(null, change.role(), change.loopbackOnly(), change.limits());
            }
            try {
                users = toUpdate(List.of(new UserDefinition(each.name(), change, each.permissions()))).apply(users);
            } catch (UserChangeException e) {
                problems.add("user '" + each.name() + "': " + e.getMessage());
            }
        }
        try {
            requireUnique(configured, users);
        } catch (UserChangeException e) {
            problems.add(e.getMessage());
        }
        return problems;
    }

    /** Hashes the new passwords, and returns a function that applies the definitions. */
    static UsersFile.UsersUpdate toUpdate(List<UserDefinition> definitions) {
        List<UnaryOperator<StoredUser>> changes = definitions.stream()
                .map(each -> each.change() == null ? null : UserRegistry.toUpdate(each.change()))
                .toList();
        return before -> {
            UsersFileContents users = before;
            for (int i = 0; i < changes.size(); i++) {
                String name = definitions.get(i).name();
                StoredUser user = changes.get(i) == null
                        ? UserRegistry.required(users, name)
                        : changes.get(i).apply(users.find(name).orElseGet(() -> UserRegistry.newUser(name)));
                for (Map.Entry<String, PermissionPatterns> each : definitions.get(i).permissions().entrySet()) {
                    user = user.withPermissions(each.getKey(), UserRegistry.grant(each.getValue()));
                }
                users = users.with(user);
            }
            return users;
        };
    }

    /** A file with a duplicate name would prevent the next start. */
    static UsersFileContents requireUnique(List<UserConfig> configured, UsersFileContents users) {
        try {
            UserRegistry.assemble(configured, users);
            return users;
        } catch (IllegalArgumentException e) {
            throw new UserChangeException(UserChangeException.Reason.EXISTS, Objects.requireNonNull(e.getMessage()), e);
        }
    }
}
