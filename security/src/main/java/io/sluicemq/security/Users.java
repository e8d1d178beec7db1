package io.sluicemq.security;

import io.sluicemq.api.Access;
import io.sluicemq.api.Authenticator.Peer;
import io.sluicemq.api.SaslStep;
import io.sluicemq.api.users.Role;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** An immutable snapshot of all user accounts. */
public final class Users {

    private final Map<String, User> byName;
    /** Keyed by the name after SASLprep, for SCRAM. */
    private final Map<String, User> byPreparedName;

    /** Checked for unknown users, so that timing does not reveal whether a user exists. */
    private final Password nobodys = Password.ofNobody();

    private final Decoys decoys;

    private Users(Map<String, User> byName, Map<String, User> byPreparedName, Decoys decoys) {
        this.byName = Map.copyOf(byName);
        this.byPreparedName = Map.copyOf(byPreparedName);
        this.decoys = decoys;
    }

    /** Throws {@link IllegalArgumentException} if two names are equal, before or after SASLprep (RFC 4013). */
    public static Users of(Collection<User> users) {
        return of(users, null);
    }

    /** Like {@link #of(Collection)}, with the users file's secret for decoy keys, or null if there is no file. */
    public static Users of(Collection<User> users, byte[] decoySecret) {
        Map<String, User> byName = new HashMap<>();
        Map<String, User> byPreparedName = new HashMap<>();
        for (User user : users) {
            if (byName.put(user.name(), user) != null) {
                throw new IllegalArgumentException("duplicate user name '" + user.name() + "'");
            }
            if (user.preparedName() != null) {
                User other = byPreparedName.put(user.preparedName(), user);
                if (other != null) {
                    throw new IllegalArgumentException("users '" + other.name() + "' and '" + user.name()
                            + "' have the same name after SASLprep (RFC 4013)");
                }
            }
        }
        boolean slow = users.stream().anyMatch(user -> user.storedPassword() != null);
        return new Users(byName, byPreparedName, slow ? new Decoys(decoySecret, true) : Password.decoys());
    }

    public static byte[] newDecoySecret() {
        return Decoys.random();
    }

    /** Returns the default: user {@code guest} with password {@code guest}, restricted to loopback. */
    public static Users guestOnly() {
        return of(List.of(new User("guest", "guest", Optional.of(Role.ADMINISTRATOR), true, Access.ALL)));
    }

    /** Returns a copy whose users keep their open sessions, and unchanged passwords their caches, across a reload. */
    public Users succeeding(Users before) {
        Map<String, User> all = new HashMap<>();
        Map<String, User> prepared = new HashMap<>();
        byName.forEach((name, user) -> {
            User old = before.find(name);
            User succeeds = old == null ? user : user.succeeding(old);
            all.put(name, succeeds);
            if (user.preparedName() != null) {
                prepared.put(user.preparedName(), succeeds);
            }
        });
        return new Users(all, prepared, decoys);
    }

    /** Applies this snapshot to open sessions, and revokes access for users that exist only in {@code previous}. */
    public void takeEffect(Users before) {
        byName.values().forEach(User::takeEffect);
        before.byName.values().stream().filter(user -> !byName.containsKey(user.name())).forEach(User::end);
    }

    /** Returns the user, or null. */
    public User find(String name) {
        return byName.get(name);
    }

    /** Returns the user with this name after SASLprep, or null. */
    User findPrepared(String preparedName) {
        return byPreparedName.get(preparedName);
    }

    Decoys decoys() {
        return decoys;
    }

    public int size() {
        return byName.size();
    }

    /** Verifies credentials. A failure throws {@link Refusal}, either now or from the deferred verification. */
    Judgement judge(Credentials claimed, Peer peer) {
        User user = find(claimed.name());
        if (user != null && user.storedPassword() != null) {
            return judge(user, user.storedPassword(), claimed, peer);
        }
        Password expected = user == null || user.password() == null ? nobodys : user.password();
        if (expected.matches(claimed.response(), claimed.passwordAt(), claimed.passwordLength()) && user != null) {
            return Judgement.success(user.admit(peer));
        }
        Refusal refusal = user == null
                ? new Refusal(claimed.name(), "unknown user")
                : user.password() == null ? new Refusal(claimed.name(), "the user has no password") : wrong(user);
        if (!decoys.areSlow()) {
            throw refusal;
        }
        return new Judgement.Slowly(claimed.name(), () -> {
            StoredPassword.matchesNobody(decoys, claimed.name());
            throw refusal;
        });
    }

    private static Judgement judge(User user, StoredPassword expected, Credentials claimed, Peer peer) {
        byte[] password = Arrays.copyOfRange(
                claimed.response(), claimed.passwordAt(), claimed.passwordAt() + claimed.passwordLength());
        if (expected.isRemembered(password)) {
            return Judgement.success(user.admit(peer));
        }
        return new Judgement.Slowly(user.name(), () -> {
            if (!expected.matches(password, Preparation.preparedOf(password))) {
                throw wrong(user);
            }
            return new SaslStep.Success(user.admit(peer), null);
        });
    }

    private static Refusal wrong(User user) {
        return new Refusal(user.name(), "wrong password");
    }
}
