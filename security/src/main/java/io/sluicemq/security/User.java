package io.sluicemq.security;

import io.sluicemq.api.Access;
import io.sluicemq.api.Authenticator.Peer;
import io.sluicemq.api.Principal;
import io.sluicemq.api.Usage;
import io.sluicemq.api.users.Role;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.base.Published;
import java.util.Optional;

/** A user account. Immutable except for its live permissions and quotas. No method reveals the password. */
public final class User {

    private final String name;
    private final String preparedName;
    /** Null unless the configuration file sets a password. */
    private final Password password;
    /** Null unless the users file has a password hash. */
    private final StoredPassword stored;
    private final Optional<Role> role;
    private final boolean loopbackOnly;
    private final Access access;
    /** The permissions seen by open sessions; carried over on reload. */
    private final Published<Access> published;
    /** Also carried over on reload. {@link #takeEffect} copies {@link #limits} into it. */
    private final Usage usage;
    private final UserLimits limits;

    private User(
            String name, Password password, StoredPassword stored, Optional<Role> role, boolean loopbackOnly,
            Access access, Published<Access> published, Usage usage, UserLimits limits) {
        this.usage = usage;
        this.limits = limits;
        this.name = name;
        this.preparedName = Preparation.prepared(name);
        this.password = password;
        this.stored = stored;
        this.role = role;
        this.loopbackOnly = loopbackOnly;
        this.access = access;
        this.published = published;
    }

    /**
     * Creates a user with a plaintext password. Derives SCRAM keys; do not call on an event loop.
     *
     * @throws IllegalArgumentException if the name or password is empty or contains NUL (RFC 4616 §2)
     */
    public User(String name, String password, Optional<Role> role, boolean loopbackOnly, Access access) {
        this(name, passwordOf(name, password), null, role, loopbackOnly, access, new Published<>(access), new Usage(),
                UserLimits.NONE);
    }

    private static Password passwordOf(String name, String password) {
        checkName(name);
        if (password.isEmpty() || password.indexOf(0) >= 0) {
            throw new IllegalArgumentException(
                    "the password of user '" + name + "' must not be empty or contain NUL");
        }
        return new Password(Preparation.prepared(name), password);
    }

    /** Throws {@link IllegalArgumentException} if the name is invalid. */
    public static void checkName(String name) {
        if (name.isEmpty() || name.indexOf(0) >= 0) {
            throw new IllegalArgumentException("a user name must not be empty or contain NUL");
        }
    }

    /** Creates a user with a hashed password, or with null for certificate login only. */
    public static User stored(
            String name, StoredPassword password, Optional<Role> role, boolean loopbackOnly, Access access) {
        checkName(name);
        return new User(name, null, password, role, loopbackOnly, access, new Published<>(access), new Usage(),
                UserLimits.NONE);
    }

    /** Returns a copy with new limits, which are enforced after {@link Users#takeEffect}. */
    public User withLimits(UserLimits others) {
        return new User(name, password, stored, role, loopbackOnly, access, published, usage, others);
    }

    /** Returns a copy that shares the live state of the user's previous version. */
    User succeeding(User before) {
        boolean samePassword = stored != null && stored.equals(before.stored);
        return new User(name, password, samePassword ? before.stored : stored, role, loopbackOnly, access,
                before.published, before.usage, limits);
    }

    /** Applies the limits and permissions to open sessions. */
    void takeEffect() {
        usage.connections().limit(limits.most(UserLimit.CONNECTIONS));
        usage.channels().limit(limits.most(UserLimit.CHANNELS));
        usage.queues().limit(limits.most(UserLimit.QUEUES));
        usage.messageBytes().set(limits.most(UserLimit.MESSAGE_BYTES));
        usage.keptLinks().set(limits.most(UserLimit.KEPT_LINKS));
        if (!access.equals(published.get())) {
            published.publish(access);
        }
    }

    /** Revokes all access from the open sessions of a removed user. */
    void end() {
        published.publish(Access.NONE);
    }

    public String name() {
        return name;
    }

    public boolean isLoopbackOnly() {
        return loopbackOnly;
    }

    public Optional<Role> role() {
        return role;
    }

    public Access access() {
        return access;
    }

    Published<Access> published() {
        return published;
    }

    Password password() {
        return password;
    }

    StoredPassword storedPassword() {
        return stored;
    }

    /** Returns the name after SASLprep, or null if SASLprep rejects it. */
    String preparedName() {
        return preparedName;
    }

    /** Returns null if the user cannot log in with SCRAM. */
    ScramKeys scramKeys(ScramHash hash) {
        return stored != null ? stored.keys(hash) : password == null ? null : password.keys(hash);
    }

    /** Returns the principal after authentication, or throws {@link Refusal} if the peer's address is not allowed. */
    Principal admit(Peer peer) {
        if (loopbackOnly && !peer.loopback()) {
            throw new Refusal(name, "the user may only connect via loopback");
        }
        return new Principal(name, false, published, usage);
    }

    @Override
    public String toString() {
        return "user '" + name + "'";
    }
}
