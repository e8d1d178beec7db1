package io.sluicemq.server.users;

import io.sluicemq.security.UserAccountsSnapshot;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * The contents of a users file. Immutable.
 *
 * @param decoySecret derives the salts of unknown user names; confidential
 * @param users in file order; names are unique
 */
public record UsersFileContents(byte[] decoySecret, List<StoredUser> users) {

    public UsersFileContents {
        users = List.copyOf(users);
    }

    public static UsersFileContents empty() {
        return new UsersFileContents(UserAccountsSnapshot.newDecoySecret(), List.of());
    }

    Optional<StoredUser> find(String name) {
        return users.stream().filter(user -> user.name().equals(name)).findFirst();
    }

    /** Returns a copy with the user added or replaced. */
    UsersFileContents with(StoredUser user) {
        List<StoredUser> all = new ArrayList<>(users);
        all.replaceAll(each -> each.name().equals(user.name()) ? user : each);
        if (find(user.name()).isEmpty()) {
            all.add(user);
        }
        return new UsersFileContents(decoySecret, all);
    }

    UsersFileContents without(String name) {
        return new UsersFileContents(
                decoySecret, users.stream().filter(user -> !user.name().equals(name)).toList());
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof UsersFileContents stored && users.equals(stored.users)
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
