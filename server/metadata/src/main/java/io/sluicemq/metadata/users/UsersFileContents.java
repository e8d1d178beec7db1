package io.sluicemq.metadata.users;

import io.sluicemq.api.users.AccountKind;
import io.sluicemq.security.UserAccountsSnapshot;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The contents of a users file. Immutable.
 *
 * @param decoySecret derives the salts of unknown user names; confidential
 * @param users in file order; names are unique
 */
public record UsersFileContents(byte[] decoySecret, List<StoredUser> users, List<StoredUser> groups) {

    public UsersFileContents {
        users = List.copyOf(users);
        groups = List.copyOf(groups);
    }

    public static UsersFileContents empty() {
        return new UsersFileContents(UserAccountsSnapshot.newDecoySecret(), List.of(), List.of());
    }

    List<StoredUser> of(AccountKind kind) {
        return kind == AccountKind.USER ? users : groups;
    }

    Optional<StoredUser> find(AccountKind kind, String name) {
        return of(kind).stream().filter(each -> each.name().equals(name)).findFirst();
    }

    /** Returns a new map in file order. */
    Map<String, StoredUser> byName(AccountKind kind) {
        Map<String, StoredUser> all = new LinkedHashMap<>();
        of(kind).forEach(each -> all.put(each.name(), each));
        return all;
    }

    /** Returns a copy with the accounts added or replaced. */
    UsersFileContents with(AccountKind kind, Collection<StoredUser> accounts) {
        Map<String, StoredUser> all = byName(kind);
        accounts.forEach(each -> all.put(each.name(), each));
        List<StoredUser> changed = List.copyOf(all.values());
        return kind == AccountKind.USER
                ? new UsersFileContents(decoySecret, changed, groups)
                : new UsersFileContents(decoySecret, users, changed);
    }

    /** Also ends the memberships of a group, which a later group of the same name must not inherit. */
    UsersFileContents without(AccountKind kind, String name) {
        List<StoredUser> rest = of(kind).stream().filter(each -> !each.name().equals(name)).toList();
        return kind == AccountKind.USER
                ? new UsersFileContents(decoySecret, rest, groups)
                : new UsersFileContents(decoySecret, users, rest).map(user -> user.withoutGroup(name));
    }

    /** Changes all users and groups. */
    UsersFileContents map(UnaryOperator<StoredUser> change) {
        return new UsersFileContents(
                decoySecret, users.stream().map(change).toList(), groups.stream().map(change).toList());
    }

    /** Describes each user and group by its kind and name. */
    public List<String> describeAccounts() {
        return Stream.of(AccountKind.values())
                .flatMap(kind -> of(kind).stream().map(each -> kind.describe(each.name()))).toList();
    }

    /** Ignores the secret, which is new at each reading of a file that has none. */
    public boolean hasAccountsOf(UsersFileContents other) {
        return users.equals(other.users) && groups.equals(other.groups);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof UsersFileContents stored && users.equals(stored.users) && groups.equals(stored.groups)
                && Arrays.equals(decoySecret, stored.decoySecret);
    }

    @Override
    public int hashCode() {
        return users.hashCode();
    }

    @Override
    public String toString() {
        return users.size() + " users";
    }
}
