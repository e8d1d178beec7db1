package io.sluicemq.api.operate;

import io.sluicemq.api.Principal;

/** The user who requests an admin operation, and the human-readable address that the request came from. */
public record Actor(Principal user, String peer) {

    @Override
    public String toString() {
        return user.name() + " (" + peer + ")";
    }
}
