package io.sluicemq.metadata.users;

import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.metadata.config.user.ConfiguredAccounts;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Commits the stored users and groups. Thread-safe. */
public interface UserStore {

    /** A store for a broker that has only its configured users. */
    UserStore NONE = new UserStore() {
        @Override
        public @Nullable Path file() {
            return null;
        }

        @Override
        public void update(String actor, Change change) {
            throw new UserChangeException(UserChangeException.Reason.NOT_CHANGEABLE,
                    "cannot store users: the broker has neither a data directory nor a users-file");
        }
    };

    /** A pure function, which may run several times. It throws {@link UserChangeException} to refuse. */
    interface Change {
        /** @param stored null if no user has ever been stored */
        UsersFileContents apply(ConfiguredAccounts configured, @Nullable UsersFileContents stored);
    }

    /** Returns the users file, or null if users cannot be stored. */
    @Nullable
    Path file();

    /** Blocks until the change is durable and in effect. */
    void update(String actor, Change change);
}
