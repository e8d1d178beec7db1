package io.sluicemq.api.auth;

/**
 * A user's permissions in one virtual host. Immutable, so a cached decision is valid while the user has the same
 * instance. The time a check takes is bounded by the lengths of the name and the patterns.
 */
public interface VirtualHostPermissions {

    VirtualHostPermissions ALL = new VirtualHostPermissions() {
        @Override
        public boolean allows(Permission permission, String name) {
            return true;
        }

        @Override
        public boolean allowsAllMatching(Permission permission, String bindingKey) {
            return true;
        }

        @Override
        public String toString() {
            return "all";
        }
    };

    VirtualHostPermissions NONE = new VirtualHostPermissions() {
        @Override
        public boolean allows(Permission permission, String name) {
            return false;
        }

        @Override
        public boolean allowsAllMatching(Permission permission, String bindingKey) {
            return false;
        }

        @Override
        public String toString() {
            return "none";
        }
    };

    boolean allows(Permission permission, String name);

    /**
     * Returns whether the permission covers every name that a topic binding key matches ({@code *} is one word,
     * {@code #} any number of words). Returns false if that cannot be determined.
     */
    boolean allowsAllMatching(Permission permission, String bindingKey);
}
