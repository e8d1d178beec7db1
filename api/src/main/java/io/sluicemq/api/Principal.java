package io.sluicemq.api;

import io.sluicemq.base.Published;

/**
 * An authenticated user.
 *
 * @param anonymous whether the user gave no name, in which case a message's user-id cannot be validated
 * @param access the user's permissions, which may change while the user is connected
 */
public record Principal(String name, boolean anonymous, Published<Access> access, Usage usage) {

    /** Creates a user without resource limits. */
    public Principal(String name, boolean anonymous, Published<Access> access) {
        this(name, anonymous, access, new Usage());
    }

    /** Creates a named user with fixed permissions. */
    public static Principal named(String name, Access access) {
        return new Principal(name, false, new Published<>(access));
    }

    public boolean mayUse(String virtualHost) {
        return access.get().in(virtualHost) != null;
    }

    @Override
    public String toString() {
        return (anonymous ? "anonymous user '" : "user '") + name + "'";
    }
}
