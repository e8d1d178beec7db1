package io.sluicemq.api.operate;

import io.sluicemq.api.Principal;
import io.sluicemq.api.users.Role;
import java.util.Optional;

/** A user authenticated for the admin API. The role is empty for a user who may only use messaging protocols. */
public record Login(Principal user, Optional<Role> role) {

    /** Returns whether the user has the required role or a higher one. */
    public boolean may(Role what) {
        return role.isPresent() && role.get().includes(what);
    }

    public String word() {
        return role.map(Role::word).orElse("none");
    }
}
