package io.sluicemq.api.admin;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.users.AdminRole;
import java.util.Optional;

/** A user authenticated for the admin API. The role is empty for a user who may only use messaging protocols. */
public record AdminLogin(UserPrincipal user, Optional<AdminRole> role) {

    /** Returns whether the user has the required role or a higher one. */
    public boolean hasRole(AdminRole required) {
        return role.isPresent() && role.get().includes(required);
    }

    public String roleLabel() {
        return role.map(AdminRole::label).orElse("none");
    }
}
