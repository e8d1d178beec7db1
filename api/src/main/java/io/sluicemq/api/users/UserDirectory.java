package io.sluicemq.api.users;

import io.sluicemq.api.auth.Authenticator.Peer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Manages the users of a running broker. When a method returns, the change is on disk, is in the audit log and applies
 * to new logins; it reaches open connections within a second. Updates block on disk I/O and password hashing, so do not
 * call them on an event loop.
 */
public interface UserDirectory {

    /** Returns all users, sorted by name. May be called on an event loop. */
    List<UserView> list();

    /** Looks up a user. May be called on an event loop. */
    Optional<UserView> find(String name);

    /**
     * Creates or updates a user. Hashing a password takes up to a second.
     *
     * @param name non-empty, at most 255 bytes, without control characters
     * @param changedBy the requester, for the audit log
     * @throws UserChangeException if the change is rejected; nothing is changed
     */
    void put(String name, UserChange change, String changedBy);

    /** Returns the names of the users in the configuration file, which the built-in guest is not. */
    Set<String> configuredNames();

    /**
     * Runs {@code changes} on this thread. The first change normally removes the built-in guest. Here it also stores
     * guest, still restricted to loopback, with all permissions in the given virtual hosts.
     */
    void keepingGuest(Collection<String> virtualHosts, Runnable changes);

    /** Returns whether guest was stored by {@link #keepingGuest}, and has kept its password, role and settings. */
    boolean hasStoredDefaultGuest();

    /** Returns the reasons for which {@link #putAll} would reject the definitions. */
    List<String> check(List<UserDefinition> definitions);

    /**
     * Creates or updates users in one change.
     *
     * @throws UserChangeException if the change is rejected; nothing is changed
     */
    void putAll(List<UserDefinition> definitions, String changedBy);

    /** Returns the password hashes of the stored users by name, in the form of {@link UserChange#importedHash}. */
    Map<String, String> passwordHashes();

    /**
     * Removes a user and closes the user's connections.
     *
     * @throws UserChangeException if the user does not exist or cannot be removed
     */
    void remove(String name, String changedBy);

    /**
     * Replaces a user's permissions in a virtual host.
     *
     * @throws UserChangeException if the user does not exist or a pattern is invalid
     */
    void grant(String name, String virtualHost, PermissionPatterns patterns, String changedBy);

    /**
     * Removes a user's access to a virtual host.
     *
     * @throws UserChangeException if the user does not exist
     */
    void revoke(String name, String virtualHost, String changedBy);

    /**
     * Verifies credentials like a PLAIN login: failures are throttled, and hashing runs on another thread.
     *
     * @param password in UTF-8
     * @return the user, or empty if authentication fails; the reason is logged
     */
    CompletableFuture<Optional<UserView>> login(String name, byte[] password, Peer peer);

    /** Converts patterns to one RabbitMQ-style regular expression, which matches no name if the list is empty. */
    String regex(List<String> patterns);
}
