package io.sluicemq.metadata.users;

import io.sluicemq.api.users.AccountKind;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserDefinition;
import io.sluicemq.metadata.config.user.ConfiguredAccounts;
import io.sluicemq.security.HashedPassword;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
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
            List<UserDefinition> definitions, ConfiguredAccounts configured,
            @Nullable UsersFileContents stored, boolean storable) {
        if (!definitions.isEmpty() && !storable) {
            return List.of("cannot store users: the broker has neither a data directory nor a users-file");
        }
        List<String> problems = new ArrayList<>();
        UsersFileContents users = stored == null ? UsersFileContents.empty() : stored;
        for (AccountKind kind : AccountKind.values()) {
            Map<String, StoredUser> accounts = users.byName(kind);
            for (UserDefinition each : ofKind(definitions, kind)) {
                UserChange change = each.change();
                if (change != null && change.password() != null && change.password().isPresent()) {
                    if (!HashedPassword.canHash(change.password().get())) {
                        problems.add(
                                kind.describe(each.name()) + ": the password has characters that SASLprep prohibits");
                    }
                    change = new UserChange(null, change.role(), change.loopbackOnly(), change.limits())
                            .withGroups(change.groups());
                }
                try {
                    toUpdate(new UserDefinition(kind, each.name(), change, each.permissions())).accept(accounts);
                } catch (UserChangeException e) {
                    problems.add(kind.describe(each.name()) + ": " + e.getMessage());
                }
            }
            users = users.with(kind, accounts.values());
        }
        try {
            UserRegistry.requireKnownGroups(configured, stored, requireUnique(configured, users));
        } catch (UserChangeException e) {
            problems.add(e.getMessage());
        }
        return problems;
    }

    /** Hashes the new passwords, and returns a function that applies the definitions. */
    static UnaryOperator<UsersFileContents> toUpdate(List<UserDefinition> definitions) {
        var ofUsers = ofKind(definitions, AccountKind.USER).stream().map(UserImport::toUpdate).toList();
        var ofGroups = ofKind(definitions, AccountKind.GROUP).stream().map(UserImport::toUpdate).toList();
        return before -> {
            Map<String, StoredUser> users = before.byName(AccountKind.USER);
            Map<String, StoredUser> groups = before.byName(AccountKind.GROUP);
            ofUsers.forEach(update -> update.accept(users));
            ofGroups.forEach(update -> update.accept(groups));
            return before.with(AccountKind.USER, users.values()).with(AccountKind.GROUP, groups.values());
        };
    }

    private static List<UserDefinition> ofKind(List<UserDefinition> definitions, AccountKind kind) {
        return definitions.stream().filter(each -> each.kind() == kind).toList();
    }

    private static Consumer<Map<String, StoredUser>> toUpdate(UserDefinition definition) {
        AccountKind kind = definition.kind();
        String name = definition.name();
        UnaryOperator<StoredUser> change =
                definition.change() == null ? null : UserRegistry.toUpdate(kind, definition.change());
        return accounts -> {
            StoredUser account = accounts.get(name);
            if (change != null) {
                account = change.apply(account == null ? UserRegistry.newAccount(kind, name) : account);
            } else if (account == null) {
                throw UserRegistry.notFound(kind, name);
            }
            for (Map.Entry<String, PermissionPatterns> each : definition.permissions().entrySet()) {
                account = account.withPermissions(each.getKey(), UserRegistry.grant(each.getValue()));
            }
            accounts.put(name, account);
        };
    }

    /** A file with a duplicate name would prevent the next start. */
    static UsersFileContents requireUnique(ConfiguredAccounts configured, UsersFileContents users) {
        try {
            UserRegistry.assemble(configured, users);
            return users;
        } catch (IllegalArgumentException e) {
            throw new UserChangeException(UserChangeException.Reason.EXISTS, Objects.requireNonNull(e.getMessage()), e);
        }
    }
}
